package dns

import (
	"net/netip"
	"strings"

	miekg "github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
)

// Tagged addresses that DNS answers with.
const taggedV4, taggedV6 = "lan_ipv4", "lan_ipv6"

// addressesOf returns the addresses of a node, the main one first.
func addressesOf(n *catalog.Node) []string {
	return withTagged([]string{n.Address}, n.Tagged[taggedV4], n.Tagged[taggedV6])
}

// instanceAddresses returns the addresses of an instance, the main one first. They are those of its
// node unless it has an address of its own. An address that is the name asked for would be an alias
// of itself, and stands for the node, too.
func instanceAddresses(in *catalog.Instance, asked string) []string {
	s := in.Service
	all := []string{s.Address}
	if s.Address == "" || strings.EqualFold(strings.TrimSuffix(s.Address, "."), strings.TrimSuffix(asked, ".")) {
		all = addressesOf(in.Node)
	}
	return withTagged(all, s.Tagged[taggedV4].Address, s.Tagged[taggedV6].Address)
}

// withTagged puts each tagged IP address in the place of the address of its family, or adds it.
func withTagged(all []string, tagged ...string) []string {
next:
	for _, text := range tagged {
		if text == "" || text == all[0] {
			continue
		}
		ip, err := netip.ParseAddr(text)
		if err != nil {
			continue
		}
		for i := range all {
			if was, err := netip.ParseAddr(all[i]); err == nil && was.Unmap().Is4() == ip.Unmap().Is4() {
				all[i] = text
				continue next
			}
		}
		all = append(all, text)
	}
	return all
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
	return valid && addr != "" && services.IsPlainName(addr)
}
