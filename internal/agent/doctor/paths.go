package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/node/trial"
)

// end is one end of a path.
type end struct {
	name string
	addr string // empty if the name is an address, or none is known
}

// at returns the name with the address.
func (e end) at() string {
	if e.addr == "" {
		return e.name
	}
	return e.name + " (" + e.addr + ")"
}

// link is a path with its ends.
type link struct {
	from, to end
	path
}

// linksOf returns the paths that the reports of a sample tell of.
func linksOf(sample []hearsay.Member, reports []*report) (links []link) {
	endOf := func(i int) end { return end{sample[i].Name, sample[i].Addr.String()} }
	for from, r := range reports {
		if r == nil {
			continue
		}
		for to, p := range r.Paths {
			links = append(links, link{endOf(from), endOf(to), p})
		}
	}
	return links
}

// symptom is a finding without its members. The cause has a %s for the ends, such as "from a to b".
type symptom struct {
	code          api.ProblemCode
	cause, remedy string
}

const (
	openTCP = "Allow TCP to the gossip port in the firewalls between them."
	mendMTU = "Lower the MTU of the hosts to what the path carries, or let ICMP report the limit."
)

// answerers are the symptoms of an address at which the wrong thing answers.
var answerers = map[trial.Fault]symptom{
	trial.OtherCluster: {
		api.FindingWrongPeer, "connections %s reach a node of another cluster",
		"Check the address, and that both hosts have ring.key of the same hearsay init.",
	},
	trial.OtherKey: {
		api.FindingKeysDiffer, "connections %s fail, since the two share no ring key",
		"Give a new host the current ring.key. For a former member that was not expelled, run hearsay keys install --to on a member.",
	},
	trial.OtherNode: {
		api.FindingWrongPeer, "packets %s reach another node",
		"Set --advertise to an address that leads to that member alone, or run hearsay force-leave if it was replaced.",
	},
	trial.OtherProtocol: {
		api.FindingWrongPeer, "connections %s are answered in another protocol",
		"Use the address of the gossip port, and give all agents the same --insecure and --stream-only.",
	},
}

var ofUDP = map[trial.Fault]symptom{
	trial.Dropped: {
		api.ProblemUDPBlocked, "UDP %s gets no answer",
		"Allow UDP to the gossip port, and its answers, in the firewalls between them.",
	},
	trial.TooLarge: {api.ProblemLargePacketsLost, "UDP datagrams of 1,232 bytes are lost %s, while small ones arrive", mendMTU},
}

var ofTCP = map[trial.Fault]symptom{
	trial.Dropped: {api.ProblemTCPBlocked, "TCP %s is dropped", openTCP},
	trial.Refused: {
		api.ProblemTCPBlocked, "TCP %s is refused",
		"Allow TCP to the gossip port, or forward it to the agent. With --stream-only, first check that the agent runs.",
	},
	trial.NoRoute: {api.ProblemTCPBlocked, "TCP %s is rejected as unreachable", openTCP},
	trial.Closed: {
		api.ProblemTCPBlocked, "TCP %s is accepted and then closed",
		"Check the target of any proxy in between, and give all agents the same --insecure and --stream-only.",
	},
	trial.Stalled: {
		api.ProblemTCPBlocked, "TCP %s is accepted and then gets no answer",
		"Check the target of any proxy in between, that the agent is not frozen, and the MTU of the path.",
	},
}

// symptoms returns what is wrong with a path.
func (p path) symptoms() (all []symptom) {
	for _, fault := range []trial.Fault{p.TCP, p.UDP} {
		if s, wrong := answerers[fault]; wrong {
			return []symptom{s}
		}
	}
	noUDP := p.UDP == trial.Dropped
	switch {
	case noUDP && p.TCP == trial.Refused:
		return []symptom{{
			api.FindingUnreachable, "UDP %s gets no answer, and TCP is refused",
			"Start the agent there, or correct the address; run hearsay force-leave if a member is gone for good.",
		}}
	case noUDP && (p.TCP == trial.Dropped || p.TCP == trial.NoRoute):
		return []symptom{{
			api.FindingUnreachable, "neither UDP nor TCP gets through %s",
			"Check that the host is up, and allow both to the gossip port; behind NAT, forward the port and set --advertise.",
		}}
	}
	untried := symptom{api.FindingNotTried, "the path %s could not be tried", "Run hearsay doctor again; if this stays, check that the agent can open sockets."}
	if p.UDP != "" {
		all = append(all, cmp.Or(ofUDP[p.UDP], untried))
	}
	switch {
	case p.TCP == trial.TooLarge:
		cause := fmt.Sprintf("large TCP packets are lost %%s, while those of %d bytes arrive", p.Passes)
		all = append(all, symptom{api.ProblemLargePacketsLost, cause, mendMTU})
	case p.TCP != "":
		all = append(all, cmp.Or(ofTCP[p.TCP], untried))
	}
	return slices.Compact(all)
}

// pair is the two ends of a path, in its direction.
type pair struct{ from, to end }

// pathFindings returns few findings for many paths: one bad host makes one, and not one for each peer.
func pathFindings(links []link) (findings []api.Finding) {
	broken := make(map[symptom]map[pair]bool)
	for _, l := range links {
		for _, s := range l.symptoms() {
			if broken[s] == nil {
				broken[s] = make(map[pair]bool)
			}
			broken[s][pair{l.from, l.to}] = true
		}
	}
	byCause := func(a, b symptom) int { return cmp.Compare(a.cause, b.cause) }
	for _, s := range slices.SortedFunc(maps.Keys(broken), byCause) {
		for pairs := broken[s]; len(pairs) > 0; {
			findings = append(findings, s.around(busiest(pairs), pairs)...)
		}
	}
	return findings
}

// busiest returns the end that most of the pairs have. Among equals it prefers a target, whose
// address is then shown.
func busiest(pairs map[pair]bool) end {
	all, inbound := make(map[end]int), make(map[end]int)
	for p := range pairs {
		all[p.from]++
		all[p.to]++
		inbound[p.to]++
	}
	return slices.MaxFunc(slices.Collect(maps.Keys(all)), func(a, b end) int {
		return cmp.Or(cmp.Compare(all[a], all[b]), cmp.Compare(inbound[a], inbound[b]), cmp.Compare(b.at(), a.at()))
	})
}

// around returns the findings for the pairs that have an end, and removes these pairs.
func (s symptom) around(center end, pairs map[pair]bool) (findings []api.Finding) {
	var both, from, to []string
	for p := range pairs {
		back := pairs[pair{p.to, p.from}]
		switch {
		case p.to == center && back:
			both = append(both, p.from.name)
		case p.to == center:
			from = append(from, p.from.name)
		case p.from == center && !back:
			to = append(to, p.to.name)
		}
	}
	maps.DeleteFunc(pairs, func(p pair, _ bool) bool { return p.from == center || p.to == center })
	add := func(others []string, ends string) {
		if len(others) > 0 {
			members := append([]string{center.name}, sorted(others)...)
			findings = append(findings, api.Finding{Code: s.code, Members: members, Cause: fmt.Sprintf(s.cause, ends), Remedy: s.remedy})
		}
	}
	add(both, "between "+center.at()+" and "+list(both))
	add(from, "from "+list(from)+" to "+center.at())
	add(to, "from "+center.name+" to "+list(to))
	return findings
}
