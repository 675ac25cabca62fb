package datadir

import (
	"slices"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// Retired notes which peers an operator has retired in this run, where the member table does not show that. The table may
// not list a peer of an earlier run, and does not change for a peer that has left already. Safe for concurrent use.
type Retired struct {
	mu sync.Mutex
	of map[member.NodeID]retirement
}

// retirement does not hold for a later epoch of its peer.
type retirement struct {
	at    time.Time
	epoch member.Epoch
}

// Add notes the retirement of those peers that have a name or an ID, and reports whether any of them still counted.
func (r *Retired) Add(peers []Peer, nameOrID string, now time.Time) (isNews bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.of == nil {
		r.of = make(map[member.NodeID]retirement)
	}
	for _, p := range peers {
		if p.Is(nameOrID) && p.Counts() && !r.covers(p) {
			r.of[p.ID], isNews = retirement{now, p.Epoch}, true
		}
	}
	return isNews
}

func (r *Retired) covers(p Peer) bool {
	known, isRetired := r.of[p.ID]
	return isRetired && p.Epoch <= known.epoch
}

// Apply returns a copy of a state in which the retired peers have left, and no longer count.
func (r *Retired) Apply(s State) *State {
	s.Peers = slices.Clone(s.Peers)
	for i, p := range s.Peers {
		s.Peers[i] = r.ApplyTo(p)
	}
	return &s
}

// ApplyTo is [Retired.Apply] for one peer.
func (r *Retired) ApplyTo(p Peer) Peer {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.covers(p) {
		return p
	}
	if p.State != member.Left {
		p.State, p.Since = member.Left, r.of[p.ID].at
	}
	p.Away, p.Missed = AwayMax, time.Time{}
	return p
}
