package main

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/hashicorp/go-sockaddr/template"

	"github.com/hearsay-gossip/hearsay/agent"
)

// expandAddress fills in a host that is a template of go-sockaddr, as Consul does at each start. A port
// may follow the template.
func expandAddress(setting, text string) (string, error) {
	form, port, isTemplate := strings.CutLast(text, "}}")
	if !isTemplate {
		return text, nil
	}
	host, err := template.Parse(form + "}}")
	if err != nil {
		return "", fmt.Errorf("%w: %s %q: %w", agent.ErrConfig, setting, text, err)
	}
	addr, err := netip.ParseAddr(strings.TrimSpace(host))
	if err != nil { // no ErrConfig: the interface may get its address later, and a supervisor should try again
		return "", fmt.Errorf("%s %q: the template gives %q, and not one IP address", setting, text, host)
	}
	if addr.Is6() && port != "" {
		return "[" + addr.String() + "]" + port, nil
	}
	return addr.String() + port, nil
}
