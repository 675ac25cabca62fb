// Package advertise finds the address at which other members reach a node.
package advertise

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/node/hostaddr"
	"github.com/hearsay-gossip/hearsay/internal/node/resolve"
	"github.com/hearsay-gossip/hearsay/transport"
)

const (
	// hostInterval is how often a node checks the interfaces of its host, which takes some 50 µs. A
	// node with a new address must tell others before they declare it dead.
	hostInterval = 2 * time.Second
	// nameInterval is how often a name is resolved.
	nameInterval = 30 * time.Second
)

// Check returns an error for an invalid address to advertise. Valid are "host:port", or "host" for
// the port where it listens.
func Check(text string) error {
	host, _, err := split(text, 0)
	if err == nil && host == "" {
		err = errors.New("host is missing")
	}
	if ip, ipErr := netip.ParseAddr(host); ipErr == nil && (ip.IsUnspecified() || ip.IsMulticast()) {
		err = errors.New("others cannot reach this address")
	}
	if err != nil {
		return fmt.Errorf("advertise %q: %w", text, err)
	}
	return nil
}

// split reads "host:port", or "host", which gets the given port.
func split(text string, port uint16) (string, uint16, error) {
	host, digits, ok := resolve.CutPort(text)
	if !ok {
		return host, port, nil
	}
	n, err := resolve.Port(digits)
	if n == 0 {
		n = port
	}
	return host, n, err
}

// Rule says how a node finds its address.
type Rule struct {
	Text     string         // the configured address; empty: the node finds one by itself
	Bound    netip.AddrPort // where the node listens
	Resolver resolve.Resolver
}

// Interval returns how often to look for another address; 0 if the address cannot change.
func (r Rule) Interval() time.Duration {
	host, _, _ := resolve.CutPort(r.Text)
	switch {
	case r.Text == "" && r.Bound.Addr().IsUnspecified():
		return hostInterval
	case r.Text != "" && !isIP(host):
		return nameInterval
	}
	return 0
}

// Again looks for the address of a node that had one before, and led says whether that one led
// to other hosts. It returns the present address, and whether it does.
//
// uses4 says that the cluster uses IPv4. An IPv6 address is then a stopgap, as while a DHCP lease is renewed, which
// some members may not reach. The node leaves it as soon as a new node would choose IPv4.
// Without uses4 it stays, since a new IPv4 address may belong to a VPN or be a floating address, where the members of
// an IPv6 cluster cannot reach the node.
func (r Rule) Again(ctx context.Context, before netip.AddrPort, led, uses4 bool) (addr netip.AddrPort, leads bool) {
	if uses4 && before.Addr().Is6() {
		if addr, leads, err := r.Find(ctx, netip.Addr{}); err == nil && leads && addr.Addr().Is4() {
			return addr, true
		}
	}
	if r.Text == "" && led && hostaddr.Has(before.Addr()) {
		return before, true
	}
	addr, leads, err := r.Find(ctx, before.Addr())
	if err != nil {
		return before, false // keep the address if the name cannot be resolved now
	}
	return addr, leads
}

// Find returns the address at which others reach the node, and whether other hosts can use it, as
// far as this host can tell. The current address stays while it works.
func (r Rule) Find(ctx context.Context, current netip.Addr) (addr netip.AddrPort, leads bool, err error) {
	if r.Text == "" {
		return r.derive(current)
	}
	host, port, err := split(r.Text, r.Bound.Port())
	if err != nil {
		return netip.AddrPort{}, false, fmt.Errorf("advertise %q: %w", r.Text, err)
	}
	ips, err := resolve.Host(ctx, r.Resolver, host)
	if err != nil {
		return netip.AddrPort{}, false, fmt.Errorf("advertise %q: %w", r.Text, err)
	}
	if isIP(host) {
		return netip.AddrPortFrom(ips[0], port), true, nil
	}
	found := len(ips)
	if ips = slices.DeleteFunc(ips, func(ip netip.Addr) bool { return !r.Speaks(ip) }); len(ips) == 0 {
		return netip.AddrPort{}, false, fmt.Errorf("advertise %q: its %d addresses are not of the family of %s, where the node listens",
			r.Text, found, r.Bound)
	}
	if host != "localhost" && !r.Bound.Addr().IsLoopback() {
		ips = slices.DeleteFunc(ips, netip.Addr.IsLoopback)
	}
	if len(ips) == 0 { // Debian maps a host's own name to 127.0.1.1
		addr, leads, err = r.derive(current)
		return netip.AddrPortFrom(addr.Addr(), port), leads, err
	}
	if !slices.Contains(ips, current) {
		current = ips[0]
	}
	return netip.AddrPortFrom(current, port), true, nil
}

// derive returns the address of a node for which none was configured.
func (r Rule) derive(current netip.Addr) (addr netip.AddrPort, leads bool, err error) {
	if !r.Bound.Addr().IsUnspecified() {
		return transport.Unmap(r.Bound), true, nil
	}
	ip, leads, err := hostaddr.Find(r.Bound.Addr().Is4(), current)
	if err != nil {
		return netip.AddrPort{}, false, fmt.Errorf("advertise address for %s: %w", r.Bound, err)
	}
	return netip.AddrPortFrom(ip, r.Bound.Port()), leads, nil
}

func isIP(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil
}

// Speaks reports whether the node can send to an address from where it listens. A socket that is
// bound to all IPv6 addresses can use IPv4 as well.
func (r Rule) Speaks(other netip.Addr) bool {
	bound := r.Bound.Addr()
	if bound.Is6() && bound.IsUnspecified() {
		return true
	}
	return bound.Unmap().Is4() == other.Unmap().Is4()
}
