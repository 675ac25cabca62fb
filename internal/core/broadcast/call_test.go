package broadcast

import (
	"errors"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// A reply has the limit of an answer, which its sender checks.
func TestTheLimitOfMessagesBindsARequestButNotAReply(t *testing.T) {
	w := newWorld(t, 2, 1, func(c *Config) { c.Limits.MessageSize = 1024 })
	for kind, want := range map[wire.CallKind]error{wire.CallRequest: ErrSize, wire.CallAnswered: nil} {
		call := wire.Call{Kind: kind, Epoch: 1, Number: 1, Timeout: time.Second}
		if _, _, err := w.nodes[0].SendCall(w.now, w.nodes[1].id, call, "job", make([]byte, 2000)); !errors.Is(err, want) {
			t.Errorf("a call of the kind %d: %v, want %v", kind, err, want)
		}
	}
}

func TestADirectMessageIsNeverAQuery(t *testing.T) {
	w := newWorld(t, 2, 1)
	n := w.nodes[0]
	query := wire.Content{Query: true, Timeout: time.Second}
	query.SetFilter(new(wire.Filter))
	n.directs.deliver(w.nodes[1].id, 1, wire.DirectSeq+1, 1, n.directs.encode(&query, "job", nil))
	if len(n.out.Events) > 0 {
		t.Errorf("got %+v", n.out.Events)
	}
}

func TestOnlyAMessageFromBeforeTheFirstMemberIsInDoubt(t *testing.T) {
	for _, hasMet := range []bool{false, true} {
		w := newWorld(t, 1, 1)
		n, other := w.nodes[0], member.NodeID{9}
		if hasMet {
			n.Arrived(w.now, other, 1, true)
		}
		w.publish(0, "message", false)
		n.Arrived(w.now, other, 1, true)
		if _, isTested := n.rollback.Suspect(); isTested == hasMet || n.Fetching(w.now) == hasMet {
			t.Errorf("after meeting a member: %t; its number is tested: %t; a goodbye waits for it: %t", hasMet, isTested, n.Fetching(w.now))
		}
	}
}
