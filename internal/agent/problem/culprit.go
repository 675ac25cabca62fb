package problem

import (
	"cmp"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// Many agents notice one host that is down or behind a firewall. They all name the same culprit, so
// that monitoring can raise one alert. A broken path has two ends, and its culprit is the end that
// has more broken paths. Agents publish their broken paths for that count. So a host also learns that
// others cannot connect to it, which it cannot notice itself while its own connections work.

// Path is a broken path, as the member From has found it.
type Path struct {
	From, To member.NodeID
	Fault    view.PathFault
}

// Culprit is a member that causes a problem. It may be this node.
type Culprit struct {
	Member string
	Code   api.ProblemCode
}

// culpritsMax bounds the culprits of each sort, since each is a time series on each agent.
const culpritsMax = 20

var pathCodes = map[view.PathFault]api.ProblemCode{
	view.PathNoUDP:          api.ProblemUDPBlocked,
	view.PathNoTCP:          api.ProblemTCPBlocked,
	view.PathNoLargePackets: api.ProblemLargePacketsLost,
}

// OwnPaths returns the paths that this node has found broken for long enough to report them, the oldest first.
func (s *Sight) OwnPaths() (paths []Path) {
	oldest := slices.SortedStableFunc(slices.Values(s.Broken), func(a, b view.BrokenPath) int { return a.Since.Compare(b.Since) })
	for _, b := range oldest {
		if s.Now.Sub(b.Since) >= brief {
			paths = append(paths, Path{s.Self.ID, b.Peer, b.Fault})
		}
	}
	return paths
}

// blame returns a function that gives the culprit of a known path.
func (s *Sight) blame() func(Path) member.NodeID {
	type pair [2]member.NodeID
	found := make(map[pair]bool)
	peers := make(map[member.NodeID]int) // with how many members each has a broken path
	for _, p := range slices.Concat(s.OwnPaths(), s.Reported) {
		if !found[pair{p.From, p.To}] && !found[pair{p.To, p.From}] {
			peers[p.From]++
			peers[p.To]++
		}
		found[pair{p.From, p.To}] = true
	}
	return func(p Path) member.NodeID {
		lead := cmp.Compare(peers[p.From], peers[p.To])
		if lead == 0 && found[pair{p.To, p.From}] { // either may be at fault, and both must name the same
			lead = p.From.Compare(p.To)
		}
		if lead > 0 {
			return p.From
		}
		return p.To
	}
}

// accusations returns the paths that other members have reported, and whose culprit is this node.
func (s *Sight) accusations() (paths []Path) {
	culpritOf := s.blame()
	for _, p := range s.Reported {
		if culpritOf(p) == s.Self.ID {
			paths = append(paths, p)
		}
	}
	return paths
}

// Culprits returns the members that are down, and the culprits of this node's broken paths. Each is there once.
func (s *Sight) Culprits() []Culprit {
	var down, blocked []Culprit
	add := func(to *[]Culprit, name string, id member.NodeID, code api.ProblemCode) {
		c := Culprit{strings.ToValidUTF8(cmp.Or(name, s.NameOf(id), id.Short()), "?"), code}
		if len(*to) < culpritsMax && !slices.Contains(*to, c) {
			*to = append(*to, c)
		}
	}
	// The latest come first, so that old losses cannot hide a new one.
	latest := slices.SortedFunc(slices.Values(s.Down), func(a, b view.Member) int { return cmp.Or(b.Since.Compare(a.Since), a.ID.Compare(b.ID)) })
	for i := range latest {
		if m := &latest[i]; m.Standing == member.Silent {
			add(&down, m.Name, m.ID, api.ProblemMembersMissing)
		} else {
			add(&down, m.Name, m.ID, api.ProblemMembersDead)
		}
	}
	culpritOf := s.blame()
	for _, p := range slices.Concat(s.OwnPaths(), s.accusations()) {
		add(&blocked, "", culpritOf(p), pathCodes[p.Fault])
	}
	return append(down, blocked...)
}
