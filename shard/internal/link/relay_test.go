package link

import (
	"bytes"
	"errors"
	"testing"

	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/shard/internal/field"
)

func TestRelayPassesOnOnlyWhatIsForItsOwnDirectPeers(t *testing.T) {
	e := endpointOf(t.Context(), 1, new(echo))
	direct, distant, dropped := e.Add(member.NodeID{2}, 2), e.Add(member.NodeID{3}, 3), e.Add(member.NodeID{4}, 4)
	distant.setRoute(direct)
	dropped.Drop()
	for name, c := range map[string]struct {
		topic string
		relayed
		want bool
	}{
		"a call for a peer":          {callsTopic, relayed{1, 2, direct.ID, nil}, true},
		"a greeting for a stranger":  {Greeting, relayed{1, 0, member.NodeID{9}, nil}, true},
		"a call for a stranger":      {callsTopic, relayed{1, 0, member.NodeID{9}, nil}, false},
		"a stranger with a peer run": {callsTopic, relayed{1, 2, member.NodeID{9}, nil}, false},
		"another run of the relay":   {callsTopic, relayed{9, 2, direct.ID, nil}, false},
		"a peer behind a relay":      {callsTopic, relayed{1, 3, distant.ID, nil}, false},
		"a peer that was dropped":    {callsTopic, relayed{1, 4, dropped.ID, nil}, false},
	} {
		if _, got := e.wayTo(c.topic, c.relayed); got != c.want {
			t.Errorf("%s is passed on: %t", name, got)
		}
	}
}

func TestRequestForAnEarlierRunOfTheRelayIsNotPassedOn(t *testing.T) {
	withEnds(t, func(t *testing.T, _ *hearsaytest.Cluster, ends [3]*end, p *Peer) {
		earlier := ends[0].Add(ends[2].self.ID, 9)
		_, err := p.send(t.Context(), earlier, echoRPC.Name, enclose(p.endpoint, p.Run, echoRequest{}))
		if !errors.Is(err, errNotRelayed) || ends[1].echoed.Load() != 0 {
			t.Errorf("the request gives %v, and has run %d times", err, ends[1].echoed.Load())
		}
	})
}

func FuzzRelayed(f *testing.F) {
	whole := relayed{1, 2, member.NodeID{3}, []byte("payload")}.encode()
	for n := range len(whole) + 1 {
		f.Add(whole[:n])
	}
	f.Add(field.AppendText(make([]byte, 8+8), "short ID"))
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := decodeRelayed(b)
		if err != nil {
			return
		}
		again, err := decodeRelayed(r.encode())
		if err != nil || !bytes.Equal(again.encode(), r.encode()) || !bytes.HasSuffix(b, again.payload) {
			t.Errorf("%+v has become %+v, %v", r, again, err)
		}
	})
}
