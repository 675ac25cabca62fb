package dns

import (
	"math"
	"slices"
	"strings"

	miekg "github.com/miekg/dns"
)

// Stub resolvers, such as getaddrinfo, do not follow a CNAME, and HAProxy reads the addresses of SRV
// targets from the same answer. So where a service or node has a host name for an address, the answer
// has the addresses of that name as well: from the catalogue, or from the recursors. If they cannot be
// had, it has the name alone.

// chainMax bounds the CNAMEs that are followed within the domain.
const chainMax = 8

// path leads from a host name to its addresses.
type path struct {
	chain     []miekg.RR // CNAMEs
	addresses []miekg.RR
	outside   string // the name at which the chain leaves the domain, if it does
}

// followAlias chooses one of the CNAMEs that were found, and replaces them with the records that it
// leads to. It returns the turn for those.
func (s *Server) followAlias(q *query, f *found, turn uint64) uint64 {
	alias, turn := choose(f.items, turn)
	f.chain, f.items = []miekg.RR{named(alias, q.Question[0].Name)}, nil
	kind := q.Question[0].Qtype
	if kind != miekg.TypeA && kind != miekg.TypeAAAA && kind != miekg.TypeANY || !s.canFollow(alias.Target) {
		return turn
	}
	p := s.follow(q, []string{alias.Target}, kind, turn, s.ttlOf(f))[0]
	f.from = origin{}
	f.chain = append(f.chain, p.chain...)
	for _, rr := range p.addresses {
		f.items = append(f.items, item{answer: rr, ranking: addressIn(rr)})
	}
	return turn
}

// followTargets adds the addresses of the SRV targets that are host names.
func (s *Server) followTargets(q *query, f *found) {
	var hosts []string
	for _, of := range f.items {
		if of.host != "" && s.canFollow(of.host) {
			hosts = append(hosts, of.host)
		}
	}
	if len(hosts) == 0 {
		return
	}
	slices.Sort(hosts)
	hosts = slices.Compact(hosts)
	paths := s.follow(q, hosts, miekg.TypeANY, q.turn, s.ttlOf(f))
	f.from = origin{}
	for i := range f.items {
		if at, there := slices.BinarySearch(hosts, f.items[i].host); there && len(paths[at].addresses) > 0 {
			f.items[i].glue = slices.Concat(paths[at].chain, paths[at].addresses)
		}
	}
}

func (s *Server) canFollow(host string) bool {
	return len(s.cfg.Recursors) > 0 || s.domainOf(host) != ""
}

// ttlOf returns the longest TTL for the records that follow what was found. As in Consul, the TTL of a
// service holds for all of its answer.
func (s *Server) ttlOf(f *found) uint32 {
	if f.from.service == "" {
		return math.MaxUint32
	}
	return s.cfg.serviceTTL(f.from.service)
}

// follow returns the path of each host name. The kind ANY stands for A and AAAA.
func (s *Server) follow(q *query, hosts []string, kind uint16, turn uint64, ttl uint32) []path {
	kinds := []uint16{kind}
	if kind == miekg.TypeANY {
		kinds = []uint16{miekg.TypeA, miekg.TypeAAAA}
	}
	paths := make([]path, len(hosts))
	var questions []miekg.Question
	var askers []*path
	for i, host := range hosts {
		if paths[i] = s.followInside(q, host, kind, turn); paths[i].outside != "" && len(s.cfg.Recursors) > 0 {
			for _, k := range kinds {
				questions = append(questions, miekg.Question{Name: paths[i].outside, Qtype: k, Qclass: miekg.ClassINET})
				askers = append(askers, &paths[i])
			}
		}
	}
	for i, records := range s.recursors.resolve(questions) {
		p := askers[i]
		for _, rr := range records {
			switch {
			case !isAlias(rr):
				p.addresses = append(p.addresses, miekg.Copy(rr))
			case !p.passes(rr.Header().Name): // the answers for A and AAAA both have the chain
				p.chain = append(p.chain, miekg.Copy(rr))
			}
		}
	}
	for _, p := range paths {
		for _, rr := range slices.Concat(p.chain, p.addresses) {
			rr.Header().Ttl = min(rr.Header().Ttl, ttl)
		}
	}
	return paths
}

// followInside follows a host name as far as it stays in the domains of this server.
func (s *Server) followInside(q *query, host string, kind uint16, turn uint64) (p path) {
	for len(p.chain) < chainMax && !p.passes(host) && !(kind == q.Question[0].Qtype && strings.EqualFold(host, q.Question[0].Name)) {
		domain := s.domainOf(host)
		if domain == "" {
			p.outside = host
			break
		}
		f := s.records.lookup(q, strings.ToLower(host), domain, kind)
		if !f.isAlias() {
			for _, of := range f.items {
				if addressIn(of.answer) != "" {
					p.addresses = append(p.addresses, named(of.answer, host))
				}
			}
			break
		}
		var alias *miekg.CNAME
		alias, turn = choose(f.items, turn)
		p.chain, host = append(p.chain, named(alias, host)), alias.Target
	}
	return p
}

// passes reports whether the chain has a CNAME with a name.
func (p *path) passes(name string) bool {
	return slices.ContainsFunc(p.chain, func(rr miekg.RR) bool { return strings.EqualFold(rr.Header().Name, name) })
}

// choose returns the CNAME whose turn it is, and what is left of the turn for further choices.
func choose(aliases []item, turn uint64) (*miekg.CNAME, uint64) {
	n := uint64(len(aliases))
	return aliases[turn%n].answer.(*miekg.CNAME), turn / n
}

// addressIn returns the bytes of the address in an A or AAAA record, and "" for other records.
func addressIn(rr miekg.RR) string {
	switch rr := rr.(type) {
	case *miekg.A:
		return string(rr.A)
	case *miekg.AAAA:
		return string(rr.AAAA)
	}
	return ""
}
