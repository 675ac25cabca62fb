package hostaddr

import (
	"errors"
	"unsafe"

	"golang.org/x/sys/windows"
)

// defaultRoutes returns the interfaces with a gateway, which is what a default route
// leads to, and their metrics.
func defaultRoutes() map[string]uint32 {
	routes := make(map[string]uint32)
	size := uint32(15 << 10) // as the documentation of GetAdaptersAddresses advises
	for range 3 {
		b := make([]byte, size)
		first := (*windows.IpAdapterAddresses)(unsafe.Pointer(&b[0]))
		err := windows.GetAdaptersAddresses(windows.AF_UNSPEC, windows.GAA_FLAG_INCLUDE_GATEWAYS, 0, first, &size)
		if errors.Is(err, windows.ERROR_BUFFER_OVERFLOW) {
			continue // size says how much it takes
		}
		if err != nil {
			return routes // without them none is preferred
		}
		for a := first; a != nil; a = a.Next {
			if a.FirstGatewayAddress != nil {
				routes[windows.UTF16PtrToString(a.FriendlyName)] = min(a.Ipv4Metric, a.Ipv6Metric)
			}
		}
		return routes
	}
	return routes
}
