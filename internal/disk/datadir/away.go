package datadir

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// A peer that has left may only be restarting, and may then go on without this node. It counts until an operator retires it, or until
// the node has run for long enough to have seen it return. Time in which the node is down proves nothing.

// AwayMax is how long a node must run after a peer has left, until that peer no longer counts.
const AwayMax = time.Hour

// Is reports whether the peer has a name or an ID.
func (p Peer) Is(nameOrID string) bool {
	return string(p.Name) == nameOrID || p.ID.String() == nameOrID
}

// Counts reports whether the peer may go on without this node.
func (p Peer) Counts() bool { return p.State != member.Left || p.Away < AwayMax }

// After returns the peer with its Away as of now. The present run has lasted for uptime, and p.Away is from before that run.
func (p Peer) After(now time.Time, uptime time.Duration) Peer {
	if p.State == member.Left {
		ran := max(min(now.Sub(p.Since), uptime), 0)
		p.Away = min(p.Away+ran, AwayMax)
	}
	return p
}

// Witnesses returns the peers that can tell a restarted node what its cluster has done meanwhile. It returns nil if no peer counts,
// so that the data on the disk is the cluster's latest.
func (s *State) Witnesses() (ids []member.NodeID) {
	if !slices.ContainsFunc(s.Peers, Peer.Counts) {
		return nil
	}
	for _, p := range s.Peers {
		ids = append(ids, p.ID)
	}
	return ids
}
