package seeding

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// Kubernetes lists a pod in DNS about a second after its start. So pods that start together ask for their Service too
// early, and CoreDNS repeats that answer for 30 s: no such name, or the pods that are gone. Its cache has one entry for
// each name and type, and SRV records list the same pods. A pod that has not joined therefore asks for these, too, but
// not before they are likely to be right. See ADR 39.
var freshQuestions = []struct {
	after  time.Duration // since the first round
	prefix string
}{
	{2 * time.Second, ""},
	{5 * time.Second, "_gossip._tcp."}, // for a slow control plane; this is the name of the chart's port
}

// cacheMax is when the answer to the first round has left all caches.
const cacheMax = time.Minute

// podSearch says which of the freshQuestions a pod asks.
type podSearch struct {
	began    member.Time // when the first round ended; member.Never before that, and outside of pods
	prefixes []string    // of the questions that have become due
}

// next returns when another question is due; member.Never if none is left.
func (p *podSearch) next() member.Time {
	if p.began == member.Never || len(p.prefixes) == len(freshQuestions) {
		return member.Never
	}
	return p.began.Add(freshQuestions[len(p.prefixes)].after)
}

// ask returns the prefixes for a round. A node that has joined repeats its questions, so that it keeps
// their addresses, and adds none.
func (p *podSearch) ask(now member.Time, joined bool) []string {
	if !joined && now >= p.next() && p.next() != member.Never {
		p.prefixes = append(p.prefixes, freshQuestions[len(p.prefixes)].prefix)
	}
	if len(p.prefixes) == 0 || now.Sub(p.began) > cacheMax {
		return nil
	}
	return p.prefixes
}
