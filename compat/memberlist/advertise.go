package memberlist

import (
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
)

// advertiseAddr returns where others reach sockets at bound. Its forms, of 4 or 16 bytes, are those
// that memberlist gives, since old nodes compare the bytes. The result is not valid if the sockets
// listen on all addresses and the host has none but loopback and link-local addresses.
func advertiseAddr(bound netip.AddrPort, ip string, port int) (netip.AddrPort, error) {
	if ip != "" {
		addr, err := parseIP(ip)
		if port == 0 {
			port = int(bound.Port())
		}
		return netip.AddrPortFrom(addr, uint16(port)), err
	}
	if !bound.Addr().IsUnspecified() {
		return bound, nil
	}
	addr := chooseAddr(hostAddrs(), findRoutes())
	if !addr.IsValid() {
		return netip.AddrPort{}, nil
	}
	return netip.AddrPortFrom(netip.AddrFrom16(addr.As16()), bound.Port()), nil
}

func parseIP(text string) (netip.Addr, error) {
	addr, err := netip.ParseAddr(text)
	if err != nil {
		return addr, fmt.Errorf("advertise address: %w", err)
	}
	return addr.Unmap(), nil
}

// hostAddr is an address of an interface that is up.
type hostAddr struct {
	network netip.Prefix // the address, and the size of its network
	device  string
	flags   net.Flags
}

// chooseAddr returns the address that memberlist would advertise, so that a node keeps its address when it
// changes the library. Among the private addresses, memberlist prefers the interface of the default route,
// then IPv4, and then the largest network.
//
// There are two exceptions. If the host has no private address, memberlist fails and this function returns
// a public address. An address that other hosts cannot reach is chosen only if there is no other.
func chooseAddr(all []hostAddr, r routes) netip.Addr {
	all = slices.DeleteFunc(slices.Clone(all), func(a hostAddr) bool { return !a.network.Addr().IsGlobalUnicast() })
	if len(all) == 0 {
		return netip.Addr{}
	}
	rank := func(a hostAddr) []int {
		family := a.network.Addr().BitLen()
		if a.isPrivate() {
			return []int{first(a.isReachable(r)), 0, first(a.device == r.preferred), family, a.network.Bits()}
		}
		return []int{first(a.isReachable(r)), 1, family, first(slices.Contains(r.defaults, a.device))}
	}
	return slices.MinFunc(all, func(a, b hostAddr) int { return slices.Compare(rank(a), rank(b)) }).network.Addr()
}

// first returns a sort key that orders true before false.
func first(wanted bool) int {
	if wanted {
		return 0
	}
	return 1
}

// memberlist calls an address private if its whole network lies in a special-purpose block of RFC 6890 that
// routers forward. It takes all of 2001::/16 for such a block, although that range has public addresses.
var (
	privateBlocks = prefixes("10.0.0.0/8", "100.64.0.0/10", "172.16.0.0/12", "192.88.99.0/24", "192.168.0.0/16", "198.18.0.0/15",
		"64:ff9b::/96", "100::/64", "2001::/16", "2002::/16", "fc00::/7")
	unforwardedBlocks = prefixes("2001:10::/28", "2001:db8::/32")
)

func prefixes(texts ...string) (all []netip.Prefix) {
	for _, text := range texts {
		all = append(all, netip.MustParsePrefix(text))
	}
	return all
}

func (a hostAddr) isPrivate() bool {
	contains := func(block netip.Prefix) bool {
		return block.Contains(a.network.Addr()) && block.Bits() <= a.network.Bits()
	}
	return slices.ContainsFunc(privateBlocks, contains) && !slices.ContainsFunc(unforwardedBlocks, contains)
}

// hostOnly matches the names that container engines, hypervisors and Kubernetes give to the interfaces
// that connect a host with its own guests. It must not match a bridge to the LAN, such as br0 or br-ex.
var hostOnly = regexp.MustCompile(`^(docker|br-[0-9a-f]{12}$|podman|nomad$|lx[cd]br|incusbr|virbr|vmnet|vboxnet|bridge1\d\d$|` +
	`cni|cbr|cali|cilium|flannel|weave|kube-|nodelocaldns|vEthernet \((WSL|Default Switch|nat))`)

// isReachable reports whether other hosts can reach the address, as far as this host can tell.
func (a hostAddr) isReachable(r routes) bool {
	if a.device == r.preferred || slices.Contains(r.defaults, a.device) {
		return true
	}
	return a.flags&net.FlagRunning != 0 && !hostOnly.MatchString(a.device)
}

// reachable returns an advertised address as hearsay needs it. memberlist accepts 0.0.0.0, at which
// only nodes on the same host reach a node.
func reachable(addr netip.AddrPort) netip.AddrPort {
	if addr = unmapped(addr); addr.Addr().IsUnspecified() {
		return netip.AddrPortFrom(loopback(addr.Addr()), addr.Port())
	}
	return addr
}

func loopback(like netip.Addr) netip.Addr {
	if like.Is4() {
		return netip.AddrFrom4([4]byte{127, 0, 0, 1})
	}
	return netip.IPv6Loopback()
}
