package datadir

import (
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

func TestANodeExpectsThePeersThatWereLive(t *testing.T) {
	live, dead, left := Peer{Name: "live", State: member.Suspect}, Peer{Name: "dead", State: member.Dead}, Peer{Name: "left", State: member.Left}
	for _, tt := range []struct {
		kept State
		want []string
	}{
		{State{Peers: []Peer{live, dead, left}}, []string{"live"}},
		{State{Peers: []Peer{dead, left}}, []string{"dead"}},
		{State{Peers: []Peer{left}}, nil},
		{State{Peers: []Peer{live}, Left: true}, nil},
	} {
		if got := tt.kept.Names(); !slices.Equal(got, tt.want) {
			t.Errorf("%+v: %v", tt.kept, got)
		}
	}
}

func TestAPeerThatHasLeftIsRememberedForADay(t *testing.T) {
	left := Peer{ID: member.NodeID{1}, State: member.Left, Epoch: member.NextEpoch(0, 1e18, 0)}
	kept, met := State{Peers: []Peer{left}}, []Peer{{ID: member.NodeID{2}, State: member.Alive}}
	for after, want := range map[time.Duration]bool{LeftFor: true, LeftFor + time.Second: false} {
		if got := kept.Remember(slices.Clone(met), nil, time.Unix(1e9, 0).Add(after)); slices.Contains(got, left) != want {
			t.Errorf("after %v: %+v", after, got)
		}
	}
}
