package datadir

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestANodeWasLastOnlyIfItHadSyncedAndAllPeersHadLeft(t *testing.T) {
	left, loaded := Peer{State: member.Left}, &catchup.Saved{State: catchup.Loaded}
	for name, s := range map[string]State{
		"last":           {CatchUp: loaded, Peers: []Peer{left, left}},
		"no peers":       {CatchUp: loaded},
		"a live peer":    {CatchUp: loaded, Peers: []Peer{left, {State: member.Alive}}},
		"a dead peer":    {CatchUp: loaded, Peers: []Peer{left, {State: member.Dead}}},
		"a lapsed peer":  {CatchUp: loaded, Peers: []Peer{left, {State: member.Left, Lapsed: true}}},
		"half a sync":    {CatchUp: &catchup.Saved{State: catchup.Syncing}, Peers: []Peer{left}},
		"no saved state": {Peers: []Peer{left}},
	} {
		if got := s.WasLast(); got != (name == "last") {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestAForgottenPeerIsSavedInItsLastState(t *testing.T) {
	for _, lapsed := range []bool{false, true} {
		s := State{CatchUp: &catchup.Saved{State: catchup.Loaded}, Peers: []Peer{{ID: member.NodeID{1}, State: member.Alive}}}
		s.Update([]Peer{{ID: member.NodeID{1}, State: member.Left}, {ID: member.NodeID{2}, State: member.Left, Lapsed: lapsed}})
		s.Peers = s.Remember(nil, nil, time.Now())
		if s.WasLast() == lapsed {
			t.Errorf("lapsed: %v; peers: %+v", lapsed, s.Peers)
		}
	}
}

func TestOnlyALaterNamesakeReplacesASavedPeer(t *testing.T) {
	for _, saved := range []Peer{{State: member.Alive}, {State: member.Dead}, {State: member.Left, Lapsed: true}} {
		saved.ID, saved.Name, saved.Epoch = member.NodeID{1}, "n", 5
		for epoch, want := range map[member.Epoch]bool{4: false, 6: true} {
			s := State{CatchUp: &catchup.Saved{State: catchup.Loaded}, Peers: []Peer{saved}}
			met := []Peer{{ID: member.NodeID{2}, Name: "n", Epoch: epoch, State: member.Left}}
			s.DropReplaced(met)
			s.Update(met)
			if s.WasLast() != want {
				t.Errorf("after a namesake of epoch %d has left: %+v", epoch, s.Peers)
			}
		}
	}
}
