package dns

import (
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
)

// portLabel follows the name of a port: web.service.admin.port.consul.
const portLabel = "port"

// cutPort returns the labels before the domain without the two that name a port, and that name. They come after a
// service, before or after its datacenter. The names above such a name lose them too, and so exist (RFC 8020).
func cutPort(labels []string) (rest []string, port string) {
	for at, label := range slices.Backward(labels) {
		if label != portLabel {
			continue
		}
		begin := max(at-1, 0)
		before, after := labels[:begin], labels[at+1:]
		if datacenter, ok := datacenterOf(after); !ok || kindOf(datacenter) != kindNone { // as in port.service.consul
			continue
		}
		service := before
		if n := len(before); n > 0 && before[n-1] == dcLabel && len(after) == 0 {
			service = before[:max(n-2, 0)]
		}
		isTag := len(service) == 1 && strings.HasPrefix(service[0], "_") && kindOf(labels[begin]) == kindNone
		isShort := isRFC2782(service) && kindOf(labels[begin]) == kindNone
		if len(service) == 0 || isTag || isShort || kindOf(service[len(service)-1]) == kindService {
			return slices.Concat(before, after), labels[begin]
		}
	}
	return labels, ""
}

// portOf returns the port of a service that has a name, or its default port for "".
func portOf(s *catalog.Service, name string) (port int, has bool) {
	if name == "" {
		return s.Port, true
	}
	for _, p := range s.Ports {
		if strings.EqualFold(p.Name, name) {
			return p.Port, true
		}
	}
	return 0, false
}
