package memberlist

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
)

// ParseCIDRs returns the networks of a list such as "10.0.0.0/8". The error joins all that
// could not be parsed; the others are returned in any case.
func ParseCIDRs(v []string) ([]net.IPNet, error) {
	networks := make([]net.IPNet, 0, len(v))
	var errs []error
	for _, text := range v {
		_, network, err := net.ParseCIDR(strings.TrimSpace(text))
		if err != nil {
			errs = append(errs, err)
			continue
		}
		networks = append(networks, *network)
	}
	return networks, errors.Join(errs...)
}

// IPMustBeChecked reports whether some addresses may not talk to this node.
func (c *Config) IPMustBeChecked() bool { return len(c.CIDRsAllowed) > 0 }

// IPAllowed returns an error if an address is outside of CIDRsAllowed.
func (c *Config) IPAllowed(ip net.IP) error {
	if !c.IPMustBeChecked() || slices.ContainsFunc(c.CIDRsAllowed, func(n net.IPNet) bool { return n.Contains(ip) }) {
		return nil
	}
	return fmt.Errorf("address %s is in none of the allowed networks", ip)
}
