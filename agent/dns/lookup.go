package dns

import (
	"encoding/hex"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"weak"

	miekg "github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/acl"
)

// item is a part of an answer that is kept or cut as a whole.
type item struct {
	answer  miekg.RR
	glue    []miekg.RR // addresses of its target
	ranking string     // identifies the item; decides whether a truncated answer includes it
}

// found is the result of a lookup.
type found struct {
	exists bool
	items  []item
	from   origin
}

// origin is the answer of the catalogue from which records were made.
type origin struct {
	service string // in lower case; empty if the records are not about a service
	answers []weak.Pointer[catalog.Answer]
}

// records makes the records of the domain from the catalogue.
type records struct {
	cfg   *Config
	names names
}

// lookup returns the records of a type that a name in the domain has.
func (r *records) lookup(v *viewer, q question, domain string, kind uint16) found {
	if q.zone != "" && !r.hasZone(q.zone) {
		return found{}
	}
	switch q.kind {
	case kindApex:
		return r.apex(v, domain, kind)
	case kindServers:
		return r.serversAddresses(v, kind)
	case kindBetween:
		return found{exists: true}
	case kindNode:
		return r.node(v, q, domain, kind)
	case kindService, kindQuery:
		return r.service(v, q, domain, kind)
	case kindAddress:
		return address(q.name, kind, 0)
	}
	return found{}
}

func (r *records) hasZone(zone string) bool {
	nodes, _ := r.cfg.Catalog.Nodes()
	return slices.ContainsFunc(nodes, func(n *catalog.Node) bool { return strings.EqualFold(n.Datacenter, zone) })
}

// apex returns the records of the domain itself, which name this agent and others as its servers.
func (r *records) apex(v *viewer, domain string, kind uint16) found {
	out := found{exists: true}
	if kind == miekg.TypeSOA || kind == miekg.TypeANY {
		out.items = append(out.items, item{answer: soa(domain)})
	}
	if kind == miekg.TypeNS || kind == miekg.TypeANY {
		for _, n := range r.servers(v) {
			if target, ok := targetOf(n, domain); ok {
				out.items = append(out.items, item{
					answer: &miekg.NS{Hdr: header("", miekg.TypeNS, 0), Ns: target}, glue: addresses(target, n.Address, miekg.TypeANY, 0),
				})
			}
		}
	}
	return out
}

// serversMax is how many agents an answer names. With their addresses they fit into a small packet.
const serversMax = 6

// servers returns agents that answer for the domain: this one, and those that follow it in the
// order of names. So in a large cluster different agents name different servers, and none is left
// out.
func (r *records) servers(v *viewer) []*catalog.Node {
	all := r.cfg.Catalog.NameServers()
	if i := slices.IndexFunc(all, func(n *catalog.Node) bool { return n.Name == r.cfg.Name }); i >= 0 {
		all = slices.Concat(all[i:], all[:i])
	} else if own, _ := r.cfg.Catalog.Node(r.cfg.Name); own != nil { // its server is only for this host
		all = slices.Concat([]*catalog.Node{own.Node}, all)
	}
	all = slices.DeleteFunc(slices.Clone(all), func(n *catalog.Node) bool { return !v.sees(acl.Node, n.Name) })
	return all[:min(len(all), serversMax)]
}

// serversAddresses returns the addresses of the name in the SOA record.
func (r *records) serversAddresses(v *viewer, kind uint16) found {
	out := found{exists: true}
	for _, n := range r.servers(v) {
		for _, rr := range addresses("", n.Address, kind, 0) {
			if !slices.ContainsFunc(out.items, func(i item) bool { return miekg.IsDuplicate(i.answer, rr) }) {
				out.items = append(out.items, item{answer: rr, ranking: n.ID})
			}
		}
	}
	return out
}

// header returns the header of a record. An empty name is replaced later by the one that was asked
// for.
func header(name string, kind uint16, ttl uint32) miekg.RR_Header {
	return miekg.RR_Header{Name: name, Rrtype: kind, Class: miekg.ClassINET, Ttl: ttl}
}

// addresses returns at most one record for addr: an A or AAAA record if addr is an IP address that
// matches kind, or a CNAME if it is a host name.
func addresses(name, addr string, kind uint16, ttl uint32) []miekg.RR {
	ip, err := netip.ParseAddr(addr)
	if err != nil {
		if !isHost(addr) {
			return nil
		}
		return []miekg.RR{&miekg.CNAME{Hdr: header(name, miekg.TypeCNAME, ttl), Target: miekg.Fqdn(addr)}}
	}
	ip = ip.Unmap()
	any := kind == miekg.TypeANY
	switch {
	case ip.Is4() && (any || kind == miekg.TypeA):
		return []miekg.RR{&miekg.A{Hdr: header(name, miekg.TypeA, ttl), A: ip.AsSlice()}}
	case ip.Is6() && (any || kind == miekg.TypeAAAA):
		return []miekg.RR{&miekg.AAAA{Hdr: header(name, miekg.TypeAAAA, ttl), AAAA: ip.AsSlice()}}
	}
	return nil
}

// isHost reports whether an address is a valid name of a host, without a port.
func isHost(addr string) bool {
	_, valid := miekg.IsDomainName(addr)
	return valid && addr != "" && !strings.ContainsFunc(addr, func(r rune) bool {
		return r != '.' && r != '-' && r != '_' && (r < '0' || r > '9') && (r < 'a' || r > 'z') && (r < 'A' || r > 'Z')
	})
}

// address returns the record for an IP address that is written in hexadecimal digits.
func address(digits string, kind uint16, ttl uint32) found {
	text, err := hex.DecodeString(digits)
	ip, ok := netip.AddrFromSlice(text)
	if err != nil || !ok {
		return found{}
	}
	out := found{exists: true}
	for _, rr := range addresses("", ip.String(), kind, ttl) {
		out.items = append(out.items, item{answer: rr})
	}
	return out
}

// node returns the addresses of a node, and its metadata as texts.
func (r *records) node(v *viewer, q question, domain string, kind uint16) found {
	n := r.names.node(r.cfg.Catalog, q.name)
	if n == nil || q.zone != "" && !strings.EqualFold(n.Datacenter, q.zone) || !v.sees(acl.Node, n.Name) {
		return found{}
	}
	ttl := r.cfg.nodeTTL()
	out := found{exists: true}
	for _, addr := range addressesOf(n) {
		for _, rr := range addresses("", addr, kind, ttl) {
			out.items = append(out.items, item{answer: rr})
		}
	}
	if kind == miekg.TypeTXT || kind == miekg.TypeANY {
		for _, key := range slices.Sorted(maps.Keys(n.Meta)) {
			out.items = append(out.items, item{answer: &miekg.TXT{Hdr: header("", miekg.TypeTXT, ttl), Txt: texts(key + "=" + n.Meta[key])}})
		}
	}
	return out
}

// addressesOf returns the address of a node, and the one of the other family if it has one.
func addressesOf(n *catalog.Node) []string {
	all := []string{n.Address}
	for _, family := range []string{"lan_ipv4", "lan_ipv6"} {
		if a := n.Tagged[family]; a != "" && !slices.Contains(all, a) {
			all = append(all, a)
		}
	}
	return all
}

// texts splits a text into the strings of a TXT record, and escapes unusual characters.
func texts(text string) (parts []string) {
	const most = 255
	for len(text) > 0 {
		part := text[:min(most, len(text))]
		text = text[len(part):]
		parts = append(parts, strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(part))
	}
	return parts
}

// targetOf returns the domain name of a node, and false if its name does not fit into one.
func targetOf(n *catalog.Node, domain string) (string, bool) {
	name, ok := escape(n.Name)
	zone, valid := escape(n.Datacenter)
	if !ok || !valid || len(name)+len(zone)+len(domain) > 240 {
		return "", false
	}
	return name + "node." + zone + domain, true
}

// service returns the instances of a service that are not critical.
func (r *records) service(v *viewer, q question, domain string, kind uint16) found {
	out := found{from: origin{service: q.name}}
	ttl := r.cfg.serviceTTL(q.name)
	seen := make(map[string]bool)
	for _, name := range r.names.service(r.cfg.Catalog, q.name) {
		answer := r.cfg.Catalog.Service(name)
		out.from.answers = append(out.from.answers, weak.Make(answer))
		for i := range answer.Instances {
			in := &answer.Instances[i]
			if !r.serves(in, &q) || !v.seesInstance(in) {
				continue
			}
			out.exists = true
			if kind == miekg.TypeSRV {
				if of, ok := srvOf(in, domain, ttl); ok && !seen[of.ranking] {
					seen[of.ranking] = true
					out.items = append(out.items, of)
				}
				continue
			}
			for _, rr := range addresses("", in.Address(), kind, ttl) {
				if ranking := in.Address(); !seen[ranking] {
					seen[ranking] = true
					out.items = append(out.items, item{answer: rr, ranking: ranking})
				}
			}
		}
	}
	out.items = withoutAliases(out.items)
	return out
}

// isCurrent reports whether the catalogue has not changed since an answer was made.
func (r *records) isCurrent(o *origin) bool {
	names := r.names.service(r.cfg.Catalog, o.service)
	if len(names) != len(o.answers) {
		return false
	}
	for i, name := range names {
		if r.cfg.Catalog.Service(name) != o.answers[i].Value() {
			return false
		}
	}
	return true
}

// serves reports whether an instance may be chosen, and matches the question.
func (r *records) serves(in *catalog.Instance, q *question) bool {
	if in.Status == catalog.Critical || in.Status == catalog.Maintenance || r.cfg.OnlyPassing && in.Status != catalog.Passing {
		return false
	}
	return (q.zone == "" || strings.EqualFold(in.Node.Datacenter, q.zone)) &&
		(q.tag == "" || slices.ContainsFunc(in.Service.Tags, func(t string) bool { return strings.EqualFold(t, q.tag) }))
}

// withoutAliases leaves out all CNAMEs if there are addresses, and else all but one: a name with a
// CNAME can have no other record.
func withoutAliases(items []item) []item {
	isAlias := func(i item) bool { return i.answer.Header().Rrtype == miekg.TypeCNAME }
	if aliases := slices.IndexFunc(items, isAlias); aliases < 0 {
		return items
	}
	if plain := slices.DeleteFunc(slices.Clone(items), isAlias); len(plain) > 0 {
		return plain
	}
	return items[:1]
}

// srvOf returns the SRV record of an instance, with the addresses of its target. The target is the
// node's name if the instance has the node's address. Otherwise it is the instance's host name, or
// a name that encodes its IP address.
func srvOf(in *catalog.Instance, domain string, ttl uint32) (item, bool) {
	weight := in.Service.Weights.Passing
	if in.Status == catalog.Warning {
		weight = in.Service.Weights.Warning
	}
	addr := in.Address()
	target, ok := targetOf(in.Node, domain)
	if addr != in.Node.Address || !ok {
		ip, err := netip.ParseAddr(addr)
		if err != nil {
			if !isHost(addr) {
				return item{}, false
			}
			target = miekg.Fqdn(addr)
		} else {
			zone, _ := escape(in.Node.Datacenter)
			target = hex.EncodeToString(ip.Unmap().AsSlice()) + ".addr." + zone + domain
		}
	}
	record := &miekg.SRV{Hdr: header("", miekg.TypeSRV, ttl), Priority: 1, Weight: uint16(weight), Port: uint16(in.Service.Port), Target: target}
	out := item{answer: record, ranking: in.Node.ID + "\x00" + target + "\x00" + strconv.Itoa(in.Service.Port)}
	if _, err := netip.ParseAddr(addr); err == nil {
		out.glue = addresses(target, addr, miekg.TypeANY, ttl)
	}
	return out, true
}

// reverse returns the names of an address.
func (r *records) reverse(v *viewer, name, domain string) found {
	ip, ok := reversed(name)
	if !ok {
		return found{}
	}
	var out found
	nodes, _ := r.cfg.Catalog.Nodes()
	for _, n := range nodes {
		if slices.Contains(addressesOf(n), ip.String()) && v.sees(acl.Node, n.Name) {
			if target, ok := targetOf(n, domain); ok {
				out.items = append(out.items, item{answer: &miekg.PTR{Hdr: header("", miekg.TypePTR, r.cfg.nodeTTL()), Ptr: target}})
			}
		}
	}
	if len(out.items) == 0 {
		for in := range r.cfg.Catalog.Instances() {
			service, valid := escape(in.Service.Name)
			zone, _ := escape(in.Node.Datacenter)
			if in.Service.Address == ip.String() && valid && v.seesInstance(&in) {
				out.items = append(out.items, item{answer: &miekg.PTR{Hdr: header("", miekg.TypePTR, 0), Ptr: service + "service." + zone + domain}})
				break
			}
		}
	}
	out.exists = len(out.items) > 0
	return out
}

// reversed reads the address in a name below in-addr.arpa or ip6.arpa.
func reversed(name string) (netip.Addr, bool) {
	labels := labelsOf(name)
	slices.Reverse(labels)
	if len(labels) < 3 {
		return netip.Addr{}, false
	}
	text := strings.Join(labels[2:], ".")
	if labels[1] == "ip6" {
		digits := strings.Join(labels[2:], "")
		if len(labels) != 34 || len(digits) != 32 {
			return netip.Addr{}, false
		}
		b, err := hex.DecodeString(digits)
		ip, ok := netip.AddrFromSlice(b)
		return ip, err == nil && ok
	}
	ip, err := netip.ParseAddr(text)
	return ip, err == nil
}

// soa returns the record of the domain.
func soa(domain string) miekg.RR {
	return &miekg.SOA{
		Hdr: header(domain, miekg.TypeSOA, 0), Ns: string(kindServers) + "." + domain, Mbox: "hostmaster." + domain,
		Serial: uint32(time.Now().Unix()), Refresh: 3600, Retry: 600, Expire: 86400, Minttl: 0,
	}
}

// names finds nodes and services by name, ignoring case. It is safe for concurrent use.
type names struct {
	mu                  sync.Mutex
	nodesAt, servicesAt uint64 // catalogue indexes at which the two maps were built
	nodes               map[string]*catalog.Node
	services            map[string][]string
}

func (n *names) node(c *catalog.Reader, lower string) *catalog.Node {
	n.mu.Lock()
	defer n.mu.Unlock()
	if index := c.Index(catalog.TopicNodes); index != n.nodesAt || n.nodes == nil {
		all, index := c.Nodes()
		n.nodes, n.nodesAt = make(map[string]*catalog.Node, len(all)), index
		for _, node := range all {
			if name := strings.ToLower(node.Name); n.nodes[name] == nil { // the first node with a name wins
				n.nodes[name] = node
			}
		}
	}
	return n.nodes[lower]
}

func (n *names) service(c *catalog.Reader, lower string) []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	if index := c.Index(catalog.TopicNames); index != n.servicesAt || n.services == nil {
		all, index := c.Names()
		n.services, n.servicesAt = make(map[string][]string, len(all)), index
		for _, name := range slices.Sorted(maps.Keys(all)) {
			n.services[strings.ToLower(name)] = append(n.services[strings.ToLower(name)], name)
		}
	}
	return n.services[lower]
}
