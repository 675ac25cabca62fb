package seeding

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// Kubernetes lists a pod in DNS about a second after its start. So pods that start together ask for their Service too
// early, and CoreDNS repeats that answer for 30 s: no such name, or the pods that are gone. Its cache has one entry for
// each name and type, and SRV records list the same pods. A pod that has not joined therefore asks for these, too, but
// not before they are likely to be right.
//
// Delaying the first lookup would slow down every new node, and would not help if the cache has pods that are gone. The
// SRV records do not help if the server applies a negative answer to all types. If DNS lists no other pod, an empty pod
// is its own only seed after the first of these questions, and waits for a second node.
var freshQuestions = []struct {
	after  time.Duration // since the start of the node
	prefix string
}{
	{2 * time.Second, ""},
	{5 * time.Second, "_gossip._tcp."}, // for a slow control plane; this is the name of the chart's port
}

// cacheMax is when the answer to the first round has left all caches.
const cacheMax = time.Minute

// podSearch says which of the freshQuestions a pod asks.
type podSearch struct {
	answered  bool     // a node has let this one join
	resolving bool     // the lookups of a round are under way
	prefixes  []string // of the questions that have become due
}

// due returns when to ask another question; member.Never if none is left or needed. A pod that has joined needs
// one only if it waits for silent seeds, which may be pods that are gone.
func (p *podSearch) due(waits bool) member.Time {
	if (p.answered && !waits) || len(p.prefixes) == len(freshQuestions) {
		return member.Never
	}
	return member.Time(0).Add(freshQuestions[len(p.prefixes)].after)
}

// next returns when a round begins that is planned for some time. A new question does not wait for the joins of the
// last round, since those at pods that are gone take ten seconds. Lookups never overlap.
func (p *podSearch) next(planned member.Time, waits bool) member.Time {
	if p.resolving {
		return member.Never
	}
	return min(planned, p.due(waits))
}

// begin returns the prefixes for a round. It repeats earlier questions, so that the node keeps their addresses.
func (p *podSearch) begin(now member.Time, waits bool) []string {
	p.resolving = true
	if due := p.due(waits); due != member.Never && now >= due {
		p.prefixes = append(p.prefixes, freshQuestions[len(p.prefixes)].prefix)
	}
	if now.Sub(0) > cacheMax {
		return nil
	}
	return p.prefixes
}
