package datadir

import (
	"cmp"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// rejoinMax is how many remembered peers serve as seeds after a restart. A node tries five random
// seeds at a time. With this limit it tries the configured seeds within the first few attempts,
// even if all peers are gone.
const rejoinMax = 15

// LeftFor is how long a peer that has left is remembered, as long as member tables keep it by default. They lose
// it sooner if all members restart, and it may still return for a key that it has missed.
const LeftFor = 24 * time.Hour

// LeftAt returns when a peer has left.
func (p Peer) LeftAt() time.Time {
	return time.Unix(0, int64(p.Epoch)*int64(member.EpochResolution))
}

// Seeds returns the addresses of the best remembered peers. A node that was
// made to leave does not return to them by itself.
func (s *State) Seeds() []string {
	if s.Left {
		return nil
	}
	peers := slices.Clone(s.Peers)
	slices.SortStableFunc(peers, func(a, b Peer) int { return cmp.Compare(a.State, b.State) })
	var seeds []string
	for _, p := range peers[:min(len(peers), rejoinMax)] {
		if p.State != member.Left && p.Addr.IsValid() && p.Addr.Port() != 0 {
			seeds = append(seeds, p.Addr.String())
		}
	}
	return seeds
}

// Names returns the names of the peers that a node expects after a restart: those that were live
// or, if it was cut off from all, the dead ones.
func (s *State) Names() []string {
	if s.Left {
		return nil
	}
	var live, dead []string
	for _, p := range s.Peers {
		switch p.State {
		case member.Alive, member.Suspect:
			live = append(live, string(p.Name))
		case member.Dead:
			dead = append(dead, string(p.Name))
		}
	}
	if len(live) == 0 {
		return dead
	}
	return live
}

// Remember returns the peers to be saved, the best contacts first. met are the other members that the
// node knows now, and s is the state with which it has started. Of that it keeps the peers with the
// names in unmet, which may be behind a partition, and those that have left lately.
func (s *State) Remember(met []Peer, unmet []member.Name, now time.Time) []Peer {
	slices.SortStableFunc(met, func(a, b Peer) int { return cmp.Compare(a.State, b.State) })
	// Keep all of the earlier run until the node has joined, in case it crashes before.
	joined := len(met) > 0 && met[0].State <= member.Suspect
	return append(met, slices.DeleteFunc(slices.Clone(s.Peers), func(p Peer) bool {
		expected := slices.Contains(unmet, p.Name) || p.State == member.Left && now.Sub(p.LeftAt()) <= LeftFor
		return joined && !expected || slices.ContainsFunc(met, func(m Peer) bool { return m.ID == p.ID })
	})...)
}
