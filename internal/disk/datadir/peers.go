package datadir

import (
	"cmp"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/member"
)

// rejoinMax is how many remembered peers serve as seeds after a restart, and again as many lapsed ones.
const rejoinMax = 15

// Expired reports whether a peer has left so long ago that no member table would list it, by default. Tables
// lose it sooner if all members restart, and it may still return for a key that it has missed.
func (p Peer) Expired(now time.Time) bool {
	if p.Lapsed {
		return now.Sub(p.Since) > 72*time.Hour
	}
	return p.State == member.Left && now.Sub(p.Since) > 24*time.Hour
}

// Seeds returns the addresses of the best remembered peers, and of lapsed ones, which may be behind a partition. A
// node that was made to leave does not return to them by itself.
func (s *State) Seeds() []string {
	if s.Left {
		return nil
	}
	var members, lapsed []string
	for _, p := range slices.SortedStableFunc(slices.Values(s.Peers), bestFirst) {
		switch {
		case !p.Addr.IsValid() || p.Addr.Port() == 0:
		case p.Lapsed:
			lapsed = append(lapsed, p.Addr.String())
		case p.State != member.Left:
			members = append(members, p.Addr.String())
		}
	}
	return slices.Concat(members[:min(len(members), rejoinMax)], lapsed[:min(len(lapsed), rejoinMax)])
}

// bestFirst orders peers by state, and those that have left from the last to the first.
func bestFirst(a, b Peer) int {
	if a.State == member.Left && b.State == member.Left {
		return b.Since.Compare(a.Since)
	}
	return cmp.Compare(a.State, b.State)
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

// mayRun reports whether a peer has not left, or has only lapsed, so that it may be running behind a partition.
func mayRun(p Peer) bool { return p.State != member.Left || p.Lapsed }

// AllLeft reports whether none of the peers may still be running.
func AllLeft(peers []Peer) bool { return !slices.ContainsFunc(peers, mayRun) }

// WasLast reports whether the node was the last member of its cluster: it had synced, and all of its peers had left.
func (s *State) WasLast() bool {
	hadSynced := s.CatchUp != nil && s.CatchUp.State == catchup.Loaded
	return hadSynced && len(s.Peers) > 0 && AllLeft(s.Peers)
}

// WasLastWithout reports whether [State.WasLast] will hold once the peers with a name are retired.
func (s *State) WasLastWithout(name member.Name) bool {
	var r Retired
	r.Add(s.Peers, string(name), time.Time{})
	return r.Apply(*s).WasLast()
}

// DropReplaced drops each peer whose name a later member of met has taken, so that the node does not wait for that peer.
// met has no replaced members.
func (s *State) DropReplaced(met []Peer) {
	latest := make(map[member.Name]Peer, len(met))
	for _, p := range met {
		if p.Epoch >= latest[p.Name].Epoch {
			latest[p.Name] = p
		}
	}
	s.Peers = slices.DeleteFunc(s.Peers, func(p Peer) bool {
		heir := latest[p.Name]
		return mayRun(p) && heir.ID != p.ID && heir.Epoch > p.Epoch
	})
}

// Update brings the peers up to date with met, the other members that the node knows now. If no member is live, it also adds
// those that have left. The member table forgets them after a day, but [State.WasLast] has to hold for as long as the node is alone.
func (s *State) Update(met []Peer) {
	places := make(map[member.NodeID]int, len(s.Peers))
	for i, p := range s.Peers {
		places[p.ID] = i
	}
	isAlone := !slices.ContainsFunc(met, func(p Peer) bool { return !p.State.Gone() })
	for _, p := range met {
		if i, known := places[p.ID]; known {
			s.Peers[i] = p
		} else if isAlone && p.State == member.Left && len(s.Peers) < PeersMax {
			s.Peers = append(s.Peers, p)
		}
	}
}

// Remember returns the peers to be saved, the best contacts first. met are the other members that the
// node knows now, and s has the peers that it knew earlier. Of those it keeps the peers with the
// names in unmet, which may be behind a partition, and those that have left lately.
func (s *State) Remember(met []Peer, unmet []member.Name, now time.Time) []Peer {
	slices.SortStableFunc(met, bestFirst)
	// Keep all of the earlier run until the node has joined, in case it crashes before.
	joined := len(met) > 0 && met[0].State <= member.Suspect
	return append(met, slices.DeleteFunc(slices.Clone(s.Peers), func(p Peer) bool {
		expected := slices.Contains(unmet, p.Name) || p.State == member.Left && !p.Expired(now)
		return joined && !expected || slices.ContainsFunc(met, func(m Peer) bool { return m.ID == p.ID })
	})...)
}
