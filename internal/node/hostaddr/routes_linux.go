package hostaddr

import (
	"os"
	"strconv"
	"strings"
)

// defaultRoutes returns the interfaces with a default route and its metric. Without the
// kernel's tables, as in some sandboxes, it returns none.
func defaultRoutes() map[string]uint32 {
	routes := make(map[string]uint32)
	if table, err := os.ReadFile("/proc/net/route"); err == nil {
		addRoutes4(routes, string(table))
	}
	if table, err := os.ReadFile("/proc/net/ipv6_route"); err == nil {
		addRoutes6(routes, string(table))
	}
	return routes
}

// Flags of routes (linux/route.h): in use, and one that refuses.
const (
	flagUp     = 0x1
	flagReject = 0x200
)

// addRoutes4 reads lines of interface, destination, gateway, flags, reference count,
// use, metric and mask; numbers but the metric are hexadecimal.
func addRoutes4(routes map[string]uint32, table string) {
	for line := range strings.Lines(table) {
		f := strings.Fields(line)
		if len(f) < 8 || f[1] != "00000000" || f[7] != "00000000" {
			continue
		}
		addRoute(routes, f[0], f[3], f[6], 10)
	}
}

// addRoutes6 reads lines of destination and its length, source and its length, next
// hop, metric, reference count, use, flags and interface, all hexadecimal.
func addRoutes6(routes map[string]uint32, table string) {
	for line := range strings.Lines(table) {
		f := strings.Fields(line)
		if len(f) < 10 || f[1] != "00" || strings.Trim(f[0], "0") != "" {
			continue
		}
		addRoute(routes, f[9], f[8], f[5], 16)
	}
}

func addRoute(routes map[string]uint32, name, flags, metric string, base int) {
	set, err := strconv.ParseUint(flags, 16, 32)
	if err != nil || set&flagUp == 0 || set&flagReject != 0 {
		return
	}
	m, err := strconv.ParseUint(metric, base, 32)
	if err != nil {
		return
	}
	if had, ok := routes[name]; !ok || uint32(m) < had {
		routes[name] = uint32(m)
	}
}
