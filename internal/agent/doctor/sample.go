package doctor

import (
	"slices"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/member"
)

// sampleMax is how many members take part in a diagnosis. Each tries all others, which makes 240
// TLS handshakes in all. The request and the answers then still fit into datagrams, so they also
// arrive where TCP is blocked.
const sampleMax = 16

// listed returns the members that should be running, this node first. It leaves out those that have
// left, or were replaced.
func listed(members []hearsay.Member) []hearsay.Member {
	return slices.DeleteFunc(slices.Clone(members), func(m hearsay.Member) bool {
		return !m.Self && (m.State == member.Left || m.Standing == member.Replaced)
	})
}

// drawSample returns the first member, which is this node, and others at random. Members that show
// signs of trouble get half of the places, so that they are tried against healthy ones.
func drawSample(members []hearsay.Member, problems []api.AgentProblem, shuffle func(n int, swap func(i, j int))) []hearsay.Member {
	hasProblem := make(map[string]bool)
	for _, p := range problems {
		hasProblem[p.NodeID] = true
	}
	others := slices.Clone(members[1:])
	shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	var troubled, dead, healthy []hearsay.Member
	for _, m := range others {
		switch {
		case !m.Live():
			dead = append(dead, m)
		case m.State != member.Alive || m.Degraded != "" || m.Flapping || hasProblem[m.ID.String()]:
			troubled = append(troubled, m)
		default:
			healthy = append(healthy, m)
		}
	}
	troubled = append(troubled, dead...)
	half := min(len(troubled), sampleMax/2)
	ranked := slices.Concat(members[:1], troubled[:half], healthy, troubled[half:])
	return ranked[:min(len(ranked), sampleMax)]
}
