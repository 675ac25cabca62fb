// Package hostaddr finds the address by which other hosts most likely reach this one.
//
// The interface with the default route comes first, then others with a carrier. Bridges
// that connect containers and virtual machines of this host alone come last: each host
// has the same addresses there. An address of the loopback interface is better than
// none, and serves nodes of one host.
package hostaddr

import (
	"cmp"
	"encoding/hex"
	"errors"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
)

// ErrNone is returned if not even the loopback interface has an address.
var ErrNone = errors.New("no interface of this host has an address")

// class orders interfaces by how likely other hosts can reach them.
type class uint8

const (
	loopback   class = iota
	bridge           // of this host alone
	noCarrier        // up, without a cable
	carrier          // up and running
	defaultWay       // has a default route
)

// iface is a network interface that is up.
type iface struct {
	class
	metric uint32 // of the default route; lower is preferred
	name   string
	addrs  func() ([]netip.Addr, error)
}

// Find returns the best address of this host, of IPv4 alone if only4 is set, and whether other
// hosts can use it, and not only this host and its containers. As long as current is such an
// address, it is returned, so that a running node does not move for a VPN that comes and goes.
func Find(only4 bool, current netip.Addr) (best netip.Addr, leads bool, err error) {
	all, err := interfaces()
	if err != nil {
		return netip.Addr{}, false, err
	}
	return choose(all, only4, current)
}

// Has reports whether an interface of this host has an address.
func Has(ip netip.Addr) bool {
	all, err := net.InterfaceAddrs()
	return err == nil && slices.ContainsFunc(all, func(a net.Addr) bool {
		p, err := netip.ParsePrefix(a.String())
		return err == nil && p.Addr().Unmap() == ip
	})
}

func choose(all []iface, only4 bool, current netip.Addr) (best netip.Addr, leads bool, err error) {
	slices.SortStableFunc(all, func(a, b iface) int {
		return cmp.Or(cmp.Compare(b.class, a.class), cmp.Compare(a.metric, b.metric))
	})
	for _, i := range all {
		if best.IsValid() && (!current.IsValid() || i.class <= bridge) {
			break
		}
		addrs, err := i.addrs()
		if err != nil {
			continue // it went away since it was listed
		}
		if i.class > bridge && slices.Contains(addrs, current) {
			return current, true, nil
		}
		if found := pick(addrs, only4, i.class == loopback); found.IsValid() && !best.IsValid() {
			best, leads = found, i.class > bridge
		}
	}
	if !best.IsValid() {
		return best, false, ErrNone
	}
	return best, leads, nil
}

// pick prefers IPv4 over IPv6, since it is more often routed within a site, and private
// over global addresses, since members mostly share one.
func pick(addrs []netip.Addr, only4, loopback bool) (best netip.Addr) {
	rank := func(a netip.Addr) int {
		switch {
		case only4 && !a.Is4(), !a.IsGlobalUnicast() && !(loopback && a.IsLoopback()):
			return 0
		case a.Is4() && a.IsPrivate():
			return 4
		case a.Is4():
			return 3
		case a.IsPrivate():
			return 2
		}
		return 1
	}
	top := 0
	for _, a := range addrs {
		if r := rank(a); r > top {
			best, top = a, r
		}
	}
	return best
}

// interfaces lists those of this host that are up.
func interfaces() ([]iface, error) {
	list, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	routes := defaultRoutes()
	var all []iface
	for _, i := range list {
		if i.Flags&net.FlagUp == 0 {
			continue
		}
		metric, routed := routes[i.Name]
		all = append(all, iface{
			name: i.Name, class: classOf(i.Name, i.Flags, routed), metric: metric,
			addrs: func() ([]netip.Addr, error) { return addrsOf(&i) },
		})
	}
	return all, nil
}

func classOf(name string, flags net.Flags, routed bool) class {
	switch {
	case flags&net.FlagLoopback != 0:
		return loopback
	case routed:
		return defaultWay
	case ofThisHost(name):
		return bridge
	case flags&net.FlagRunning == 0:
		return noCarrier
	}
	return carrier
}

// hostOnly are prefixes of the names that container engines, hypervisors and network
// plugins of Kubernetes give to interfaces whose addresses work on this host alone.
var hostOnly = []string{
	"docker", "br-", "veth", "virbr", "vnet", "lxcbr", "lxdbr", "incusbr", "podman", "cni", "cbr", "cali", "cilium", "lxc",
	"flannel", "weave", "kube-", "nodelocaldns", "dummy", "vmnet", "vboxnet", "bridge", "vEthernet (WSL", "vEthernet (Default Switch",
}

func ofThisHost(name string) bool {
	return slices.ContainsFunc(hostOnly, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

func addrsOf(i *net.Interface) ([]netip.Addr, error) {
	list, err := i.Addrs()
	if err != nil {
		return nil, err
	}
	var addrs []netip.Addr
	for _, a := range list {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			addrs = append(addrs, p.Addr().Unmap())
		}
	}
	fleeting := fleetingAddrs()
	if lasting := slices.DeleteFunc(slices.Clone(addrs), func(a netip.Addr) bool { return fleeting[a] }); pick(lasting, false, true).IsValid() {
		return lasting, nil
	}
	return addrs, nil
}

// fleetingAddrs returns the addresses that will not last, as far as the system says.
func fleetingAddrs() map[netip.Addr]bool {
	table, _ := os.ReadFile("/proc/net/if_inet6") // only Linux has it
	return fleetingIn(string(table))
}

// fleetingIn reads lines of address, interface, length, scope and flags, all hexadecimal.
func fleetingIn(table string) map[netip.Addr]bool {
	const temporary, duplicate, deprecated, tentative = 0x01, 0x08, 0x20, 0x40 // linux/if_addr.h
	fleeting := make(map[netip.Addr]bool)
	for line := range strings.Lines(table) {
		f := strings.Fields(line)
		if len(f) < 5 {
			continue
		}
		bytes, _ := hex.DecodeString(f[0])
		addr, _ := netip.AddrFromSlice(bytes) // zero if it is damaged
		flags, _ := strconv.ParseUint(f[4], 16, 32)
		fleeting[addr] = flags&(temporary|duplicate|deprecated|tentative) != 0
	}
	return fleeting
}
