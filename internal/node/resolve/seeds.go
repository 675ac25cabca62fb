package resolve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/hearsay-gossip/hearsay/transport"
)

// Seed is an address at which a node looks for its cluster, before it is resolved.
type Seed struct {
	text string
	srv  string // name of SRV records; if it is set, host and port are not used
	host string
	port uint16

	patient bool

	// See pod.go.
	prefixes []string
	own      []netip.AddrPort

	// See command.go.
	command string // if it is set, only port is used beside it
	local   bool
	paused  bool
	last    []netip.AddrPort
}

const srvPrefix = "srv:"

// ParseSeed reads "host:port", "host", which gets the given port, "srv:" with the name of SRV
// records, or "exec:" with a command; see [Seed.Local].
func ParseSeed(text string, port uint16) (Seed, error) {
	if command, ok := commandOf(text); ok {
		return commandSeed(command, port)
	}
	if strings.Contains(text, "provider=") { // the rest may have credentials
		return Seed{}, fmt.Errorf(`seed "provider=…": %w`, errProvider)
	}
	s := Seed{text: text, port: port}
	if name, ok := strings.CutPrefix(text, srvPrefix); ok {
		s.srv = name
		return s, s.check(name)
	}
	host, digits, hasPort := CutPort(text)
	s.host = host
	if hasPort {
		port, err := Port(digits)
		if err == nil && port == 0 {
			err = errors.New("port 0 cannot be called")
		}
		if err != nil {
			return s, fmt.Errorf("seed %q: %w", text, err)
		}
		s.port = port
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		if ip.IsUnspecified() || ip.IsMulticast() {
			return s, fmt.Errorf("seed %q: not the address of one node", text)
		}
		return s, nil
	}
	return s, s.check(host)
}

// check refuses invalid DNS names: RFC 1035 section 2.3.4 for the length; the underscore is that of
// RFC 2782.
func (s Seed) check(name string) error {
	if len(name) == 0 || len(name) > 253 {
		return fmt.Errorf("seed %q: want a host name or address", s.text)
	}
	for _, r := range name {
		if !strings.ContainsRune("-._", r) && (r < '0' || r > '9') && (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') {
			return fmt.Errorf("seed %q: %q cannot be part of a host name", s.text, r)
		}
	}
	return nil
}

// IsLoopback reports whether the seed is written as a loopback address or as localhost.
func (s Seed) IsLoopback() bool {
	ip, err := netip.ParseAddr(s.host)
	return strings.EqualFold(strings.TrimSuffix(s.host, "."), "localhost") || (err == nil && ip.Unmap().IsLoopback())
}

// IsCommand reports whether the seed is a command.
func (s Seed) IsCommand() bool { return s.command != "" }

// IsName reports whether the seed is a name in DNS that may come to stand for other hosts.
func (s Seed) IsName() bool {
	_, err := netip.ParseAddr(s.host)
	return err != nil && !s.IsCommand() && !s.IsLoopback()
}

// Patient returns the seed with more time for its lookup.
func (s Seed) Patient() Seed {
	s.patient = true
	return s
}

// resolve returns the addresses of a seed, at least one, in the order in which the resolver has
// returned them. The error is [ErrNoAddress] if there certainly are none, and another one if
// that is not known.
func (s Seed) resolve(ctx context.Context, r Resolver) ([]netip.AddrPort, error) {
	find, limit := s.records, timeout
	if s.patient {
		limit = patientTimeout
	}
	if s.command != "" {
		find, limit = s.run, commandTimeout
	} else if s.srv == "" {
		find = s.addresses
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	addrs, err := find(ctx, r)
	if err != nil {
		return addrs, fmt.Errorf("seed %q: %w", s.text, err)
	}
	return addrs, nil
}

// lookupsMax is how many targets are looked up at once, so that a few silent ones hide no others.
const lookupsMax = 16

// records returns the addresses of all targets of SRV records. If the lookups of some fail, it returns the others with the error.
func (s Seed) records(ctx context.Context, r Resolver) (all []netip.AddrPort, err error) {
	_, records, err := r.LookupSRV(ctx, "", "", s.srv)
	if err != nil && len(records) == 0 { // valid records come together with the error about invalid ones
		return nil, absent(err)
	}
	found, errs := targets(ctx, r, records)
	unknown := slices.DeleteFunc(slices.Clone(errs), func(err error) bool { return errors.Is(err, ErrNoAddress) })
	if all = slices.Concat(found...); len(all) > 0 {
		return all, errors.Join(unknown...)
	}
	return nil, cmp.Or(errors.Join(unknown...), errors.Join(errs...), ErrNoAddress)
}

// targets returns the addresses and the error of each record.
func targets(ctx context.Context, r Resolver, records []*net.SRV) ([][]netip.AddrPort, []error) {
	found, errs := make([][]netip.AddrPort, len(records)), make([]error, len(records))
	var lookups sync.WaitGroup
	places := make(chan struct{}, lookupsMax)
	for i, rec := range records {
		places <- struct{}{}
		lookups.Go(func() {
			// Targets are full names (RFC 2782). Without their final dot a resolver would
			// try them in its search domains first, where a wildcard may answer.
			found[i], errs[i] = at(ctx, r, strings.TrimSuffix(rec.Target, ".")+".", rec.Port)
			<-places
		})
	}
	lookups.Wait()
	return found, errs
}

func at(ctx context.Context, r Resolver, host string, port uint16) ([]netip.AddrPort, error) {
	ips, err := Host(ctx, r, host)
	if err != nil {
		return nil, err
	}
	addrs := make([]netip.AddrPort, len(ips))
	for i, ip := range ips {
		addrs[i] = netip.AddrPortFrom(ip, port)
	}
	return addrs, nil
}

// Resolution is the result of resolving some seeds.
type Resolution struct {
	Addrs []netip.AddrPort   // of all seeds, each once and in order
	Found [][]netip.AddrPort // of each seed
	Errs  []error            // of each seed, nil where all its names have addresses
}

// Seeds resolves some seeds, all at once.
func Seeds(ctx context.Context, r Resolver, seeds []Seed) Resolution {
	res := Resolution{Errs: make([]error, len(seeds)), Found: make([][]netip.AddrPort, len(seeds))}
	var all sync.WaitGroup
	for i, s := range seeds {
		all.Go(func() { res.Found[i], res.Errs[i] = s.resolve(ctx, r) })
	}
	all.Wait()
	res.Addrs = Distinct(res.Found)
	return res
}

// Distinct returns the addresses of several seeds, each once and in ascending order.
func Distinct(found [][]netip.AddrPort) []netip.AddrPort {
	var all []netip.AddrPort
	for _, addrs := range found {
		for _, a := range addrs {
			all = append(all, transport.Unmap(a))
		}
	}
	slices.SortFunc(all, netip.AddrPort.Compare)
	return slices.Compact(all)
}
