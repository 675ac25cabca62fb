package doctor

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/node/trial"
	"github.com/hearsay-gossip/hearsay/member"
)

// Seed is a configured seed with its addresses.
type Seed struct {
	Addrs []netip.AddrPort
	Err   error // why it has none
}

// addressesOf returns the addresses of seeds that are to be tried, and a finding for each seed that
// has no address.
func addressesOf(seeds []Seed, skip func(netip.AddrPort) bool) (addrs []netip.AddrPort, findings []api.Finding, notes []string) {
	for _, s := range seeds {
		if s.Err != nil {
			findings = append(findings, api.Finding{Code: api.FindingSeedUnusable, Cause: s.Err.Error(), Remedy: "Correct --join, or the DNS records that it names."})
		}
		for _, addr := range s.Addrs {
			if !skip(addr) && !slices.Contains(addrs, addr) {
				addrs = append(addrs, addr)
			}
		}
	}
	if len(addrs) > sampleMax {
		notes = append(notes, fmt.Sprintf("Only %d of the %d addresses of the seeds were tried.", sampleMax, len(addrs)))
		addrs = addrs[:sampleMax]
	}
	return addrs, findings, notes
}

// each calls try with all addresses at once, and returns the results in their order.
func each[T any](addrs []netip.AddrPort, try func(netip.AddrPort) T) []T {
	results := make([]T, len(addrs))
	var all sync.WaitGroup
	for i, addr := range addrs {
		all.Go(func() { results[i] = try(addr) })
	}
	all.Wait()
	return results
}

// seedPath returns the path to a seed as far as a join needs it. That takes only TCP, so a load
// balancer without UDP is a good seed.
func seedPath(r *trial.Result) path {
	if r.TCP == "" {
		return path{}
	}
	return pathOf(r)
}

// trySeeds tries the seeds of a running agent that are not the address of a member.
func (d *Doctor) trySeeds(ctx context.Context, members []hearsay.Member) (findings []api.Finding, tried, notes []string) {
	addrs, findings, notes := addressesOf(d.Seeds(ctx), func(addr netip.AddrPort) bool {
		return slices.ContainsFunc(members, func(m hearsay.Member) bool { return m.Addr == addr })
	})
	self := end{name: members[0].Name}
	var links []link
	var strangers []string
	for i, r := range each(addrs, func(addr netip.AddrPort) trial.Result { return d.Try(ctx, addr, member.NodeID{}) }) {
		seed := "seed " + addrs[i].String()
		tried = append(tried, seed)
		links = append(links, link{self, end{name: seed}, seedPath(&r)})
		isMember := slices.ContainsFunc(members, func(m hearsay.Member) bool { return m.ID == r.Peer.ID })
		if r.TCP == "" && !isMember {
			strangers = append(strangers, seed)
		}
	}
	namesOldRelease := func(p api.AgentProblem) bool {
		return p.Code == api.ProblemOldRelease || p.Code == api.ProblemReleaseSkipped
	}
	if slices.ContainsFunc(d.Problems(), namesOldRelease) { // that explains why a seed is no member, and a join would fail
		strangers = nil
	}
	apart := about(strangers, api.FindingSeedUnusable, "a node with the key of this cluster answers at %s, but is no member", "Run hearsay join with that address.")
	return slices.Concat(findings, pathFindings(links), apart), tried, notes
}

// Joiner is a host that wants to join a cluster.
type Joiner struct {
	Name  string
	Try   Try
	Seeds []Seed
	Own   func(netip.AddrPort) bool // reports whether an address is that of this host's agent
}

// contact is what was found at a seed.
type contact struct {
	seed       trial.Result
	advertised *trial.Result // of the address that the node at the seed advertises, if that is another one
}

// Diagnose tries the seeds, and the members behind them at the addresses that these advertise.
func (j *Joiner) Diagnose(ctx context.Context) api.Diagnosis {
	addrs, findings, notes := addressesOf(j.Seeds, j.Own)
	if len(addrs) == 0 && len(findings) == 0 {
		findings = append(findings, api.Finding{Code: api.FindingNotTried, Cause: "no seed leads to another host", Remedy: "Give --join the address of a member."})
	}
	self := end{name: j.Name}
	clocks := map[string]time.Duration{j.Name: 0}
	var links []link
	var tried []string
	for i, c := range each(addrs, func(addr netip.AddrPort) contact { return j.contact(ctx, addr) }) {
		seed, direct := "seed "+addrs[i].String(), &c.seed
		tried = append(tried, seed)
		to := end{name: seed}
		if c.advertised != nil {
			links = append(links, link{self, to, seedPath(&c.seed)})
			to, direct = end{c.seed.Peer.Name, c.seed.Peer.Addr.String()}, c.advertised
			tried = append(tried, to.at())
		}
		links = append(links, link{self, to, pathOf(direct)})
		if direct.HasClock {
			clocks[to.name] = direct.ClockAhead
		}
	}
	if len(clocks) == 1 {
		notes = append(notes, "The clock was not compared, since that needs an answer on UDP.")
	}
	notes = append(notes, "Paths were tried only from this host. Once its agent has joined, hearsay doctor also tries the way back.")
	return NewDiagnosis(slices.Concat(findings, pathFindings(links), clockFindings(clocks)), tried, notes)
}

func (j *Joiner) contact(ctx context.Context, addr netip.AddrPort) (c contact) {
	c.seed = j.Try(ctx, addr, member.NodeID{})
	if peer := c.seed.Peer; peer.Addr.IsValid() && peer.Addr != addr {
		c.advertised = new(j.Try(ctx, peer.Addr, peer.ID))
	}
	return c
}
