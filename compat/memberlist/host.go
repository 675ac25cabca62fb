package memberlist

import (
	"context"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"time"
)

// hostAddrs returns the addresses of the interfaces that are up, in the order of the operating system.
func hostAddrs() (all []hostAddr) {
	devices, _ := net.Interfaces() // after an error, the host counts as having no address
	for _, device := range devices {
		if device.Flags&net.FlagUp == 0 {
			continue
		}
		addrs, _ := device.Addrs() // the interface may have been removed since it was listed
		for _, a := range addrs {
			if network, err := netip.ParsePrefix(a.String()); err == nil {
				all = append(all, hostAddr{network, device.Name, device.Flags})
			}
		}
	}
	return all
}

// routes names the interfaces that have a default route.
type routes struct {
	// preferred is the interface that memberlist would find, or empty. memberlist asks a command, so it finds
	// none in a container image without that command. Asking the kernel would change the address of such nodes.
	preferred string
	// defaults are the interfaces that the kernel lists, for IPv4 and IPv6. Only Linux provides them.
	defaults []string
}

// routeTimeout bounds the command that prints the default route. PowerShell can take seconds to start.
const routeTimeout = 10 * time.Second

func findRoutes() routes {
	ctx, cancel := context.WithTimeout(context.Background(), routeTimeout)
	defer cancel()
	command := routeCommand(runtime.GOOS)
	// Each of these three sources may be missing, and then names no interface.
	printed, _ := exec.CommandContext(ctx, command[0], command[1:]...).Output()
	table4, _ := os.ReadFile("/proc/net/route")
	table6, _ := os.ReadFile("/proc/net/ipv6_route")
	return parseRoutes(runtime.GOOS, string(printed), string(table4)+string(table6))
}

// routeCommand returns the command that prints the default route for IPv4.
func routeCommand(system string) []string {
	switch system {
	case "linux", "android":
		if path, err := exec.LookPath("ip"); err == nil {
			return []string{path, "route"}
		}
		return []string{"/sbin/ip", "route"}
	case "windows":
		return []string{"powershell", "-NoProfile", "-Command", "(Get-NetRoute -DestinationPrefix 0.0.0.0/0).InterfaceAlias"}
	}
	return []string{"/sbin/route", "-n", "get", "default"}
}

var (
	// printedRoute matches the output of "ip route" and of "route get". Like memberlist, it skips a route without a gateway.
	printedRoute = regexp.MustCompile(`(?m)^(?:default via \S+ dev| *interface:) (\S+)`)
	firstLine    = regexp.MustCompile(`^([^\r\n]+)`)
	// kernelRoute matches a row with an empty destination and mask, in the table for IPv4 or for IPv6.
	kernelRoute = regexp.MustCompile(`(?m)^(\S+)\t0{8}\t(?:\S+\t){5}0{8}\t|^0{32} 00 .* (\S+)$`)
)

// parseRoutes reads the output of [routeCommand] and the routing tables of Linux.
func parseRoutes(system, printed, tables string) (r routes) {
	pattern := printedRoute
	if system == "windows" {
		pattern = firstLine
	}
	if match := pattern.FindStringSubmatch(printed); match != nil {
		r.preferred = match[1]
	}
	for _, match := range kernelRoute.FindAllStringSubmatch(tables, -1) {
		if device := match[1] + match[2]; device != "lo" { // the kernel lists its route for unreachable destinations there
			r.defaults = append(r.defaults, device)
		}
	}
	return r
}
