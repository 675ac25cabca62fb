package dns

import (
	"encoding/hex"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
	"weak"

	miekg "github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
)

// item is a part of an answer that is kept or dropped as a whole.
type item struct {
	answer  miekg.RR
	glue    []miekg.RR // addresses of its target
	host    string     // the target of an SRV record, if it is a host name that has to be resolved
	ranking string     // identifies the item; decides whether a truncated answer includes it
}

// found is the result of a lookup. Its items are either all CNAMEs, of which an answer takes one, or
// none is.
type found struct {
	exists   bool
	failed   bool       // the records are unknown, for example because a datacenter is unreachable
	byClient bool       // the order depends on the subnet of the client
	sorted   bool       // the nearest item is first, and stays so
	chain    []miekg.RR // the CNAMEs that lead to the items
	items    []item
	from     origin
	topic    catalog.Topic // the part of this datacenter's catalog that was searched, if any
	stale    bool          // the result relies on a stale KV store
}

// origin is the answer of the catalogue from which records were made.
type origin struct {
	service  string // in lower case; empty if the records depend on more than one service
	answer   weak.Pointer[catalog.Answer]
	own      bool // it is no answer of a recursor
	sampled  bool // the answer is a random sample, and must not be cached
	variants int  // how many answers take turns
	// current reports whether the records are still right; nil: they are while answer is.
	current func() bool
}

// records makes the records of the domain from the catalogue.
type records struct {
	cfg   *Config
	names names
}

// lookup returns the records of a type that a name in the domain has. The name is in lower case.
func (r *records) lookup(of *query, name, domain string, kind uint16) found {
	labels := labelsOf(name)
	labels, port := cutPort(labels[:len(labels)-miekg.CountLabel(domain)])
	if len(labels) == 0 && port != "" {
		return found{exists: true}
	}
	q := parse(labels)
	q.port = port
	q.full, q.client = name, of.subnet()
	v := of.viewer
	var out found
	switch {
	case r.isRemote(&q):
		return r.remote(q, domain, kind)
	case !r.isHere(q.datacenter):
	case q.kind == kindApex:
		out = r.apex(v, domain, kind)
	case q.kind == kindServers:
		out = r.serversAddresses(v, kind)
	case q.kind == kindBetween:
		out.exists = true
	case q.kind == kindNode:
		out = r.node(v, q, kind)
		out.topic = catalog.TopicNode(q.name)
	case q.kind == kindQuery:
		out = r.query(v, q, domain, kind)
	case q.kind == kindService:
		out = r.service(v, q, domain, kind, of.zone)
	case q.kind == kindAddress:
		out = address(q.name, kind)
	}
	if !out.exists && r.hasBelow(v, labels, q) { // a resolver must get past such a name to reach those below it
		out.exists = true
		return out
	}
	r.judge(&out, of.storeAge)
	return out
}

// hasBelow reports whether there are names below one that has no records. Such a name exists:
// NXDOMAIN would tell resolvers that there is nothing below it either (RFC 8020).
func (r *records) hasBelow(v *viewer, labels []string, q question) bool {
	if tag, ok := strings.CutPrefix(labels[0], "_"); ok { // as _tcp.service, above _web._tcp.service
		below := parseRFC2782("any", tag, labels[1:])
		if below.kind != kindNone && r.isHere(below.datacenter) && (below.tag == "" ||
			slices.ContainsFunc(r.names.withTag(r.cfg.Catalog, below.tag), func(name string) bool { return v.sees(acl.Service, name) })) {
			return true
		}
	}
	switch {
	case q.kind == kindNode: // as example.com.node, above db.example.com.node
		return slices.ContainsFunc(r.names.ofNodes(r.cfg.Catalog).bySuffix[q.name], func(n *catalog.Node) bool { return v.sees(acl.Node, n.Name) })
	case q.kind == kindService && q.tag != "": // the same for tags with dots
		suffix := "." + q.tag
		q.tag = ""
		for _, in := range r.cfg.Catalog.Service(q.name).Instances {
			tagged := slices.ContainsFunc(in.Service.Tags, func(t string) bool { return strings.HasSuffix(strings.ToLower(t), suffix) })
			if tagged && r.serves(&in, &q) && v.seesInstance(&in) {
				return true
			}
		}
	}
	return false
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

// address returns the record for an IP address that is written in hexadecimal digits.
func address(digits string, kind uint16) found {
	text, err := hex.DecodeString(digits)
	ip, ok := netip.AddrFromSlice(text)
	if err != nil || !ok {
		return found{}
	}
	return found{exists: true, items: itemsOf(addresses("", ip.String(), kind, 0), "")}
}

func itemsOf(records []miekg.RR, ranking string) (items []item) {
	for _, rr := range records {
		items = append(items, item{answer: rr, ranking: ranking})
	}
	return items
}

// node returns the addresses of a node, and its metadata as texts.
func (r *records) node(v *viewer, q question, kind uint16) found {
	n := r.cfg.Catalog.NodeNamed(q.name)
	if n == nil || !v.sees(acl.Node, n.Name) {
		return found{}
	}
	return r.nodeAnswer(n, kind)
}

func (r *records) nodeAnswer(n *catalog.Node, kind uint16) found {
	ttl := r.cfg.nodeTTL()
	out := found{exists: true}
	if kind != miekg.TypeTXT {
		out.items = withoutAliases(itemsOf(nodeRecords("", n, kind, ttl), ""))
	}
	if kind == miekg.TypeTXT || kind == miekg.TypeANY && !out.isAlias() {
		for _, key := range slices.Sorted(maps.Keys(n.Meta)) {
			text := key + "=" + n.Meta[key]
			if strings.HasPrefix(key, "rfc1035-") && n.Meta[key] != "" { // Consul's way to a text without a key
				text = n.Meta[key]
			}
			out.items = append(out.items, item{answer: &miekg.TXT{Hdr: header("", miekg.TypeTXT, ttl), Txt: texts(text)}})
		}
	}
	return out
}

// nodeRecords returns the records for the addresses of a node.
func nodeRecords(name string, n *catalog.Node, kind uint16, ttl uint32) (all []miekg.RR) {
	for _, addr := range addressesOf(n) {
		all = append(all, addresses(name, addr, kind, ttl)...)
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
	datacenter, valid := escape(n.Datacenter)
	if !ok || !valid || len(name)+len(datacenter)+len(domain) > 240 {
		return "", false
	}
	return name + "node." + datacenter + domain, true
}

// service returns the instances of a service that are not critical. Unless the question names a datacenter, those in the
// preferred zone hide the others. They do so for each type of record separately, so that no client is left without an address.
func (r *records) service(v *viewer, q question, domain string, kind uint16, preferred string) (out found) {
	answer, ttl := r.cfg.Catalog.Resolve(q.name), r.cfg.serviceTTL(q.name)
	if preferred != "" && q.datacenter == "" {
		out = r.instances(v, r.usableIn(preferred, answer.Instances), q, domain, kind, ttl)
	}
	if len(out.items) == 0 {
		out = r.instances(v, answer.Instances, q, domain, kind, ttl)
	}
	out.from = origin{service: q.name, answer: weak.Make(answer)}
	out.topic = catalog.TopicService(q.name)
	return out
}

// usableIn returns the usable instances in a zone. A node has its zone in its metadata.
func (r *records) usableIn(zone string, all []catalog.Instance) (near []catalog.Instance) {
	for i := range all {
		of := all[i].Node.Meta["zone"]
		if isUsable(&all[i]) && strings.EqualFold(of, zone) {
			near = append(near, all[i])
		}
	}
	return near
}

// isUsable reports whether an instance is no last resort, and can take traffic. hearsay-xds chooses its endpoints by the same
// weight.
func isUsable(in *catalog.Instance) bool {
	return !in.Held && api.Weights(in.Service.Weights).For(string(in.Status)) > 0
}

// instances returns the records of those instances that answer a question.
func (r *records) instances(v *viewer, instances []catalog.Instance, q question, domain string, kind uint16, ttl uint32) (out found) {
	seen := make(map[string]bool)
	for i := range instances {
		in := &instances[i]
		if !r.serves(in, &q) || !v.seesInstance(in) {
			continue
		}
		out.exists = true
		all := instanceAddresses(in, q.full)
		if kind == miekg.TypeSRV {
			port, _ := portOf(in.Service, q.port)
			if of, ok := r.srvOf(in, all[0], port, domain, ttl); ok && !seen[of.ranking] {
				seen[of.ranking] = true
				out.items = append(out.items, of)
			}
			continue
		}
		for _, addr := range all {
			if !seen[addr] {
				seen[addr] = true
				out.items = append(out.items, itemsOf(addresses("", addr, kind, ttl), addr)...)
			}
		}
	}
	out.items = withoutAliases(out.items)
	return out
}

// isCurrent reports whether the catalogue has not changed since an answer was made.
func (r *records) isCurrent(o *origin) bool {
	if o.current != nil {
		return o.current()
	}
	return r.cfg.Catalog.Resolve(o.service) == o.answer.Value()
}

// serves reports whether an instance may be chosen, and matches the question.
func (r *records) serves(in *catalog.Instance, q *question) bool {
	if !q.chosen && (in.Status == catalog.Critical || in.Status == catalog.Maintenance || r.cfg.OnlyPassing && in.Status != catalog.Passing) {
		return false
	}
	_, hasPort := portOf(in.Service, q.port)
	return hasPort && (q.tag == "" || slices.ContainsFunc(in.Service.Tags, func(t string) bool { return strings.EqualFold(t, q.tag) }))
}

// withoutAliases leaves out all CNAMEs if there are addresses: a name with a CNAME can have no other
// record.
func withoutAliases(items []item) []item {
	if slices.ContainsFunc(items, func(i item) bool { return !isAlias(i.answer) }) {
		return slices.DeleteFunc(items, func(i item) bool { return isAlias(i.answer) })
	}
	return items
}

func isAlias(rr miekg.RR) bool { return rr.Header().Rrtype == miekg.TypeCNAME }

func (f *found) isAlias() bool { return len(f.items) > 0 && isAlias(f.items[0].answer) }

// srvOf returns the SRV record of an instance at an address, with the addresses of its target. The
// target is the address if that is a host name, the node's name if it is the node's IP address, and
// otherwise a name that encodes it.
func (r *records) srvOf(in *catalog.Instance, addr string, port int, domain string, ttl uint32) (item, bool) {
	var out item
	var target string
	if ip, err := netip.ParseAddr(addr); err != nil {
		if !isHost(addr) {
			return item{}, false
		}
		target = miekg.Fqdn(addr)
		out.host = target
	} else if node, ok := targetOf(in.Node, domain); ok && addr == addressesOf(in.Node)[0] && !r.hasNamesake(in.Node) {
		target = node
		out.glue = nodeRecords(target, in.Node, miekg.TypeANY, ttl)
	} else {
		datacenter, _ := escape(in.Node.Datacenter)
		target = hex.EncodeToString(ip.Unmap().AsSlice()) + ".addr." + datacenter + domain
		out.glue = addresses(target, addr, miekg.TypeANY, ttl)
	}
	weight := in.Service.Weights.Passing
	if in.Status == catalog.Warning {
		weight = in.Service.Weights.Warning
	}
	out.answer = &miekg.SRV{Hdr: header("", miekg.TypeSRV, ttl), Priority: 1, Weight: uint16(weight), Port: uint16(port), Target: target}
	out.ranking = in.Node.ID + "\x00" + target + "\x00" + strconv.Itoa(port)
	return out, true
}

// hasNamesake reports whether the name of a node resolves to another one, as when a replaced host has returned.
func (r *records) hasNamesake(n *catalog.Node) bool {
	named := r.cfg.Catalog.NodeNamed(strings.ToLower(n.Name))
	return named != nil && named.ID != n.ID
}

// soa returns the record of the domain.
func soa(domain string) miekg.RR {
	return &miekg.SOA{
		Hdr: header(domain, miekg.TypeSOA, 0), Ns: string(kindServers) + "." + domain, Mbox: "hostmaster." + domain,
		Serial: uint32(time.Now().Unix()), Refresh: 3600, Retry: 600, Expire: 86400, Minttl: 0,
	}
}
