package datadir

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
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

func TestAPeerThatHasLeftIsRememberedForADayAndALapsedOneForThree(t *testing.T) {
	for lapsed, limit := range map[bool]time.Duration{false: 24 * time.Hour, true: 72 * time.Hour} {
		left := Peer{ID: member.NodeID{1}, State: member.Left, Since: time.Unix(1e9, 0), Lapsed: lapsed}
		kept, met := State{Peers: []Peer{left}}, []Peer{{ID: member.NodeID{2}, State: member.Alive}}
		for after, want := range map[time.Duration]bool{limit: true, limit + time.Second: false} {
			if got := kept.Remember(slices.Clone(met), nil, left.Since.Add(after)); slices.Contains(got, left) != want {
				t.Errorf("after %v: %+v", after, got)
			}
		}
	}
}

func TestALapsedPeerIsASeedAfterARestart(t *testing.T) {
	var saved State
	for i := range byte(2 * rejoinMax) {
		addr := netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, i}), 1)
		saved.Peers = append(saved.Peers, Peer{ID: member.NodeID{i}, Name: "n", Epoch: 7, State: member.Alive, Addr: addr})
	}
	left, lapsed := &saved.Peers[0], &saved.Peers[1]
	left.State, left.Since = member.Left, time.Unix(1e9, 0)
	lapsed.State, lapsed.Since, lapsed.Lapsed = member.Left, time.Unix(2e9, 0), true
	var records []snapshot.Record
	for r := range saved.records() {
		records = append(records, snapshot.Record{Type: r.Type, Payload: slices.Clone(r.Payload)})
	}
	read, err := decode(records)
	if err != nil || !slices.Equal(read.Peers, saved.Peers) {
		t.Fatalf("%+v, %v", read.Peers, err)
	}
	if seeds := read.Seeds(); !slices.Contains(seeds, lapsed.Addr.String()) || slices.Contains(seeds, left.Addr.String()) {
		t.Errorf("seeds: %v", seeds)
	}
}
