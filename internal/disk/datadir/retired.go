package datadir

import (
	"slices"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// Retired notes which peers of an earlier run an operator has retired in this one. The member table may
// not list them, and a node that is alone would save them as it has found them. Safe for concurrent use.
type Retired struct {
	mu sync.Mutex
	at map[member.NodeID]time.Time
}

// Add notes the retirement of those peers that have a name or an ID.
func (r *Retired) Add(peers []Peer, nameOrID string, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.at == nil {
		r.at = make(map[member.NodeID]time.Time)
	}
	for _, p := range peers {
		named := string(p.Name) == nameOrID || p.ID.String() == nameOrID
		if named && p.State != member.Left {
			r.at[p.ID] = now
		}
	}
}

// Apply returns a copy of a state in which the retired peers have left.
func (r *Retired) Apply(s State) *State {
	r.mu.Lock()
	defer r.mu.Unlock()
	s.Peers = slices.Clone(s.Peers)
	for i := range s.Peers {
		if at, retired := r.at[s.Peers[i].ID]; retired {
			s.Peers[i].State, s.Peers[i].Since = member.Left, at
		}
	}
	return &s
}
