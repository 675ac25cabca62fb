package netlab

import (
	"errors"
	"fmt"
	"strings"
)

// Firewall has rules of nft(8), which every host of a lab applies to its Ethernet device. A rule
// names by their addresses the hosts that it is meant for. The zero value lets everything pass.
type Firewall struct {
	// Input filters packets as they arrive. So a sender learns nothing of a drop, as on a real path.
	// Each packet has the size that it has on a wire.
	Input []string
	// DNAT translates the destination of connections that arrive, and SNAT the source of those that
	// leave.
	DNAT, SNAT []string
}

// SetFirewall replaces the firewall of all hosts. Cuts and loss stay.
func (l *Lab) SetFirewall(f Firewall) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	var errs []error
	for _, h := range l.hosts {
		// With segmentation offload, many TCP segments would cross the switch as one large packet.
		errs = append(errs, h.ns.run("link set dev "+device+" gso_max_segs 1\n", "ip", "-batch", "-"), h.ns.run(f.script(), "nft", "-f", "-"))
	}
	return errors.Join(errs...)
}

// script returns the nft(8) script that replaces the table in one transaction.
func (f Firewall) script() string {
	var b strings.Builder
	b.WriteString("add table ip firewall\ndelete table ip firewall\nadd table ip firewall\n")
	for _, chain := range []struct {
		kind, hook, way string
		rules           []string
	}{
		{"filter", "input", "iifname", f.Input},
		{"nat", "prerouting", "iifname", f.DNAT},
		{"nat", "postrouting", "oifname", f.SNAT},
	} {
		if len(chain.rules) > 0 {
			fmt.Fprintf(&b, "add chain ip firewall %s { type %s hook %[1]s priority 0; }\n", chain.hook, chain.kind)
		}
		for _, rule := range chain.rules {
			fmt.Fprintf(&b, "add rule ip firewall %s %s %q %s\n", chain.hook, chain.way, device, rule)
		}
	}
	return b.String()
}
