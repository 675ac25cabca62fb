//go:build darwin || freebsd || netbsd || openbsd || dragonfly

package hostaddr

import (
	"net"
	"syscall"

	"golang.org/x/net/route"
)

// defaultRoutes returns the interfaces with a default route. Its order in the table is
// its preference.
func defaultRoutes() map[string]uint32 {
	routes := make(map[string]uint32)
	table, err := route.FetchRIB(syscall.AF_UNSPEC, route.RIBTypeRoute, 0)
	if err != nil {
		return routes // without them none is preferred
	}
	messages, err := route.ParseRIB(route.RIBTypeRoute, table)
	if err != nil {
		return routes
	}
	for n, m := range messages {
		r, ok := m.(*route.RouteMessage)
		if !ok || r.Flags&syscall.RTF_UP == 0 || r.Flags&syscall.RTF_GATEWAY == 0 || !isDefault(r.Addrs) {
			continue
		}
		i, err := net.InterfaceByIndex(r.Index)
		if err != nil {
			continue
		}
		if _, had := routes[i.Name]; !had {
			routes[i.Name] = uint32(n)
		}
	}
	return routes
}

// isDefault reports whether a destination is everything: zero, with a mask of zeros,
// which may be left out.
func isDefault(addrs []route.Addr) bool {
	if len(addrs) <= syscall.RTAX_NETMASK || !isZero(addrs[syscall.RTAX_DST]) {
		return false
	}
	mask := addrs[syscall.RTAX_NETMASK]
	return mask == nil || isZero(mask)
}

func isZero(a route.Addr) bool {
	switch a := a.(type) {
	case *route.Inet4Addr:
		return a.IP == [4]byte{}
	case *route.Inet6Addr:
		return a.IP == [16]byte{}
	}
	return false
}
