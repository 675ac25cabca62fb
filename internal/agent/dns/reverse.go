package dns

import (
	"net/netip"
	"slices"
	"strconv"

	miekg "github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
)

// reverse returns the names of an address: those of its nodes, or else that of one service. The name
// of a network, such as 10.in-addr.arpa, exists without records if some address is in it.
func (r *records) reverse(v *viewer, name, domain string) found {
	network, ok := reversed(name)
	if !ok {
		return found{}
	}
	var out found
	add := func(target string, ttl uint32, n *catalog.Node) {
		out.exists = true
		if network.IsSingleIP() {
			if len(out.items) == 0 || !n.Member.IsZero() { // a member with the address keeps the answer current
				out.topic = catalog.TopicNode(n.ID)
			}
			out.items = append(out.items, item{answer: &miekg.PTR{Hdr: header("", miekg.TypePTR, ttl), Ptr: target}, ranking: target})
		}
	}
	for n := range r.names.ofNodes(r.cfg.Catalog).byAddress.within(network) {
		if target, ok := targetOf(n, domain); ok && v.sees(acl.Node, n.Name) {
			add(target, r.cfg.nodeTTL(), n)
		}
		if out.exists && !network.IsSingleIP() {
			break
		}
	}
	if out.exists {
		return out
	}
	for in := range r.names.ofInstances(r.cfg.Catalog).within(network) {
		service, valid := escape(in.Service.Name)
		datacenter, _ := escape(in.Node.Datacenter)
		if valid && v.seesInstance(&in) {
			add(service+"service."+datacenter+domain, 0, in.Node)
			break
		}
	}
	return out
}

// reversed reads the address or network in a name below in-addr.arpa or ip6.arpa.
func reversed(name string) (netip.Prefix, bool) {
	labels := labelsOf(name)
	slices.Reverse(labels)
	base, bits, ip := 10, 8, make([]byte, 4)
	if labels[1] == "ip6" {
		base, bits, ip = 16, 4, make([]byte, 16)
	}
	length := 0
	for _, label := range labels[2:] {
		n, err := strconv.ParseUint(label, base, bits)
		if err != nil || label != strconv.FormatUint(n, base) || length == 8*len(ip) {
			return netip.Prefix{}, false
		}
		ip[length/8] |= byte(n) << (8 - bits - length%8)
		length += bits
	}
	addr, _ := netip.AddrFromSlice(ip)
	return netip.PrefixFrom(addr, length), true
}
