package effect

import (
	"bytes"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

var (
	alice = member.NodeID{0xa1}
	bob   = member.NodeID{0xb0}
	addr  = netip.MustParseAddrPort("10.0.0.1:7946")
)

func TestASendIsOnePiece(t *testing.T) {
	var o Out
	o.Open(alice, addr, Datagram)
	o.Add(&wire.Nack{Seq: 1})
	o.Spread(RumorKey{Subject: bob}, &wire.Nack{Seq: 2})
	if o.Reopen(alice, addr, Datagram) {
		t.Error("a send was reopened although a rumor follows it in the buffer")
	}
	func() {
		defer func() {
			if recover() == nil {
				t.Error("Add did not panic after a rumor was written")
			}
		}()
		o.Add(&wire.Nack{Seq: 3})
	}()
	o.Open(bob, addr, Stream)
	o.AddBody(wire.TypeNack, []byte{0, 0, 0, 4})
	for _, wrong := range []bool{o.Reopen(alice, addr, Stream), o.Reopen(bob, netip.AddrPort{}, Stream), o.Reopen(bob, addr, Datagram)} {
		if wrong {
			t.Error("a send was reopened for another peer, address or lane")
		}
	}
	if !o.Reopen(bob, addr, Stream) {
		t.Error("the last send was not reopened")
	}
	o.Add(&wire.Nack{Seq: 5})
	want := []string{"\x04\x04\x00\x00\x00\x01", "\x04\x04\x00\x00\x00\x04\x04\x04\x00\x00\x00\x05"}
	for i := range o.Sends {
		if got := string(o.Payload(&o.Sends[i])); got != want[i] || o.Sends[i].Size() != len(got) {
			t.Errorf("send %d is % x, want % x", i, got, want[i])
		}
	}
	if got := string(o.Body(&o.Rumors[0])); got != "\x04\x04\x00\x00\x00\x02" {
		t.Errorf("rumor % x", got)
	}
	o.Reset()
	if len(o.Sends)+len(o.Rumors)+len(o.Events) != 0 || o.Reopen(bob, addr, Stream) {
		t.Error("sends, rumors or events remain after Reset")
	}
}

func TestSuspicionsAreNotInTheRoot(t *testing.T) {
	for kind, want := range map[RumorKind]bool{Membership: true, Suspicion: false, MetaWrite: true} {
		if kind.InRoot() != want {
			t.Errorf("kind %d: %v", kind, kind.InRoot())
		}
	}
}

func TestEveryKindHasItsOwnName(t *testing.T) {
	seen := map[string]Kind{"unknown": 0}
	for k := Kind(1); k < kindEnd; k++ {
		if other, taken := seen[k.String()]; taken || k.String() == "" {
			t.Errorf("kinds %d and %d are both %q", k, other, k)
		}
		seen[k.String()] = k
	}
	if Kind(0).String() != "unknown" || kindEnd.String() != "unknown" {
		t.Error("an invalid kind is not named unknown")
	}
}

func TestEventsFitOnALine(t *testing.T) {
	for want, e := range map[string]Event{
		"member-died a1000000 dead 1.2 by b0000000": {Kind: MemberDied, ID: alice, Claim: member.Claim{Epoch: 1, Incarnation: 2, State: member.Dead}, By: bob},
		"fact-set a1000000 k=\"v\\n\" hops=3":       {Kind: MetaSet, ID: alice, Key: "k", Value: []byte("v\n"), Hops: 3},
		"join-failed at 10.0.0.1:7946":              {Kind: JoinFailed, Addr: addr},
		"probe-acked a1000000 after 2ms":            {Kind: ProbeAcked, ID: alice, Elapsed: 2 * time.Millisecond},
		"health-changed count=4":                    {Kind: HealthChanged, Count: 4},
	} {
		if got := e.Describe(); got != want || strings.Contains(got, "\n") {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

// AddShared produces the same payload as Add, even if more messages follow.
func TestSharedTailIsPartOfThePayload(t *testing.T) {
	body := bytes.Repeat([]byte{7}, 5000)
	id := wire.Dot{Seq: 1}
	for more := range 2 {
		var copied, shared Out
		copied.Open(alice, addr, Stream)
		copied.Add(&wire.Relay{Dot: id, Chunked: true, Size: len(body), Body: body})
		shared.Open(alice, addr, Stream)
		shared.AddShared(&wire.Relay{Dot: id, Chunked: true, Size: len(body)}, body)
		for range more {
			copied.Add(&wire.HeardRoot{Root: 1})
			shared.Add(&wire.HeardRoot{Root: 1})
		}
		want := copied.Payload(copied.Last())
		if got := shared.Payload(shared.Last()); !bytes.Equal(got, want) || shared.Last().Size() != len(want) {
			t.Errorf("%d messages follow: %d bytes of size %d, want %d", more, len(got), shared.Last().Size(), len(want))
		}
	}
}
