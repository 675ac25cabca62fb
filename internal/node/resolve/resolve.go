// Package resolve turns addresses with host names into IP addresses.
package resolve

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"runtime"
	"strconv"
	"strings"
	"time"
)

// The system's resolver waits 5 s for a silent server before it asks the next one, in each search domain. A lookup
// has time for one such wait, since it holds up the other seeds, and for more with [Seed.Patient].
const (
	timeout        = 7 * time.Second
	patientTimeout = 40 * time.Second
)

// ErrNoAddress: a name has no address.
var ErrNoAddress = errors.New("name has no address")

// ErrPort: the port of an address is not a number of 16 bits.
var ErrPort = errors.New("port is not a number of 0 to 65535")

// Resolver looks up names, as [net.Resolver] does.
type Resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
	LookupSRV(ctx context.Context, service, proto, name string) (string, []*net.SRV, error)
}

// System is the resolver of the system, but returns "no such host" only if the host does not exist.
//
// A [net.Resolver] asks for two kinds of addresses, in several search domains, and returns the
// last error. If the server fails for the one domain in which a Kubernetes service has its name,
// that error is "no such host".
type System struct{ *net.Resolver }

// LookupNetIP implements [Resolver].
func (r System) LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error) {
	ips, err := r.Resolver.LookupNetIP(ctx, network, host)
	if errors.Is(absent(err), ErrNoAddress) && runtime.GOOS == "linux" { // other systems also find names without DNS
		strict := net.Resolver{PreferGo: true, StrictErrors: true, Dial: r.Dial}
		return strict.LookupNetIP(ctx, network, host)
	}
	return ips, err
}

// Host returns the addresses of a host, at least one. For an IP address it sends no query. The
// error is [ErrNoAddress] if the host has none, and another if that is not known.
func Host(ctx context.Context, r Resolver, host string) ([]netip.Addr, error) {
	if ip, err := netip.ParseAddr(strings.TrimSuffix(host, ".")); err == nil {
		return []netip.Addr{ip.Unmap()}, nil
	}
	ips, err := r.LookupNetIP(ctx, "ip", host)
	if err == nil && len(ips) == 0 {
		err = fmt.Errorf("%s: %w", strconv.Quote(host), ErrNoAddress)
	}
	if err != nil {
		return nil, absent(err)
	}
	for i := range ips {
		ips[i] = ips[i].Unmap()
	}
	return ips, nil
}

// absent adds [ErrNoAddress] to an error that says that a name does not exist. It does not do so
// if a server has failed or not answered, since that says nothing about the name.
func absent(err error) error {
	var dns *net.DNSError
	if errors.As(err, &dns) && dns.IsNotFound {
		return fmt.Errorf("%w: %w", ErrNoAddress, err)
	}
	return err
}

// CheckHostPort returns an error, which names the field, if text is not "host:port".
func CheckHostPort(field, text string) error {
	_, port, err := net.SplitHostPort(text)
	if err == nil {
		_, err = Port(port)
	}
	if err != nil {
		return fmt.Errorf("%s %q: want host:port: %w", field, text, err)
	}
	return nil
}

// Port reads a port number.
func Port(text string) (uint16, error) {
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return 0, ErrPort
	}
	return uint16(n), nil
}

// CutPort separates "host:port". It returns false if there is no port. The host may be an IPv6
// address with or without brackets.
func CutPort(text string) (host, port string, ok bool) {
	if _, err := netip.ParseAddr(text); err == nil {
		return text, "", false
	}
	if host, port, err := net.SplitHostPort(text); err == nil {
		return host, port, true
	}
	if n := len(text); n > 2 && text[0] == '[' && text[n-1] == ']' {
		return text[1 : n-1], "", false
	}
	return text, "", false
}
