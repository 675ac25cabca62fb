package link

import (
	"bytes"
	"testing"

	"github.com/hearsay-gossip/hearsay/member"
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

func FuzzRelayed(f *testing.F) {
	whole := relayed{1, 2, member.NodeID{3}, []byte("payload")}.encode()
	for n := range len(whole) + 1 {
		f.Add(whole[:n])
	}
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
