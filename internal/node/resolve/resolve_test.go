package resolve

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
)

const defaultPort = 7946

// fakeResolver knows the addresses of some names; an SRV name lists host:port.
type fakeResolver map[string][]string

func (r fakeResolver) LookupNetIP(_ context.Context, _, host string) ([]netip.Addr, error) {
	var ips []netip.Addr
	for _, text := range r[host] {
		ips = append(ips, netip.MustParseAddr(text))
	}
	return ips, nil
}

func (r fakeResolver) LookupSRV(_ context.Context, _, _, name string) (string, []*net.SRV, error) {
	var records []*net.SRV
	for _, text := range r[name] {
		host, digits, _ := net.SplitHostPort(text)
		port, err := Port(digits)
		if err != nil {
			return "", nil, err
		}
		records = append(records, &net.SRV{Target: host + ".", Port: port})
	}
	return name, records, nil
}

// failingResolver answers like a DNS server that cannot reach its upstream server.
type failingResolver struct{ err *net.DNSError }

func (r failingResolver) LookupNetIP(context.Context, string, string) ([]netip.Addr, error) {
	return nil, r.err
}

func (r failingResolver) LookupSRV(context.Context, string, string, string) (string, []*net.SRV, error) {
	return "", nil, r.err
}

func TestSeedsResolve(t *testing.T) {
	resolver := fakeResolver{
		"a.example":                    {"10.0.0.1", "10.0.0.2", "2001:db8::1"},
		"_gossip._udp.cluster.example": {"a.example:70", "b.example:71", "none.example:72"},
		"b.example":                    {"10.0.0.3"},
		// Targets of SRV records have a final dot.
		"a.example.": {"10.0.0.1", "10.0.0.2", "2001:db8::1"},
		"b.example.": {"10.0.0.3"},
	}
	for text, want := range map[string]string{
		"10.1.1.1":                         "[10.1.1.1:7946]",
		"10.1.1.1:5":                       "[10.1.1.1:5]",
		"2001:db8::5":                      "[[2001:db8::5]:7946]",
		"[2001:db8::5]":                    "[[2001:db8::5]:7946]",
		"[2001:db8::5]:9":                  "[[2001:db8::5]:9]",
		"a.example":                        "[10.0.0.1:7946 10.0.0.2:7946 [2001:db8::1]:7946]",
		"a.example:1":                      "[10.0.0.1:1 10.0.0.2:1 [2001:db8::1]:1]",
		"srv:_gossip._udp.cluster.example": "[10.0.0.1:70 10.0.0.2:70 [2001:db8::1]:70 10.0.0.3:71]",
	} {
		s, err := ParseSeed(text, defaultPort)
		if err != nil {
			t.Errorf("parse %s: %v", text, err)
			continue
		}
		got, err := s.resolve(t.Context(), resolver)
		if err != nil || fmt.Sprint(got) != want {
			t.Errorf("%s = %v, %v, want %s", text, got, err, want)
		}
	}
	for _, text := range []string{"none.example", "srv:_none._udp.example", "srv:none"} {
		s, err := ParseSeed(text, defaultPort)
		if err != nil {
			t.Errorf("parse %s: %v", text, err)
		}
		if got, err := s.resolve(t.Context(), resolver); !errors.Is(err, ErrNoAddress) {
			t.Errorf("%s = %v, %v, want ErrNoAddress", text, got, err)
		}
	}
}

func TestResolvedSeedsAreDistinct(t *testing.T) {
	resolver := fakeResolver{"a.example": {"10.0.0.1", "10.0.0.2"}}
	res := Seeds(t.Context(), resolver, []Seed{
		{host: "a.example", port: 1}, {host: "10.0.0.1", port: 1}, {text: "none", host: "none", port: 1},
	})
	if got := fmt.Sprint(res.Addrs); got != "[10.0.0.1:1 10.0.0.2:1]" {
		t.Errorf("addresses %s", got)
	}
	if res.Errs[0] != nil || res.Errs[1] != nil || !errors.Is(res.Errs[2], ErrNoAddress) {
		t.Errorf("errors %v", res.Errs)
	}
}

// Only the error "no such host" means that there is no address; others may be temporary.
func TestOnlyAMissingNameMeansNobody(t *testing.T) {
	for _, tt := range []struct {
		err    *net.DNSError
		nobody bool
	}{
		{&net.DNSError{Err: "no such host", IsNotFound: true}, true},
		{&net.DNSError{Err: "server misbehaving", IsTemporary: true}, false},
		{&net.DNSError{Err: "i/o timeout", IsTimeout: true}, false},
	} {
		for _, text := range []string{"seed.example", "srv:_gossip._udp.example"} {
			s, err := ParseSeed(text, defaultPort)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := s.resolve(t.Context(), failingResolver{tt.err}); errors.Is(err, ErrNoAddress) != tt.nobody || !errors.Is(err, tt.err) {
				t.Errorf("%s: %v; want ErrNoAddress: %t", text, err, tt.nobody)
			}
		}
	}
}

// patchyResolver has an invalid SRV record beside the others, and never answers for unknown hosts.
type patchyResolver struct{ fakeResolver }

func (r patchyResolver) LookupSRV(ctx context.Context, _, _, name string) (string, []*net.SRV, error) {
	_, records, _ := r.fakeResolver.LookupSRV(ctx, "", "", name)
	return name, records, &net.DNSError{Err: "invalid names"}
}

func (r patchyResolver) LookupNetIP(ctx context.Context, _, host string) ([]netip.Addr, error) {
	if r.fakeResolver[host] == nil || ctx.Err() != nil {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return r.fakeResolver.LookupNetIP(ctx, "", host)
}

func TestBadTargetsHideNoGoodOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := patchyResolver{fakeResolver{"all": {"silent:1", "good:2"}, "good.": {"10.0.0.1"}}}
		if got, err := (Seed{srv: "all"}).resolve(t.Context(), r); fmt.Sprint(got) != "[10.0.0.1:2]" {
			t.Errorf("%v, %v", got, err)
		}
	})
}

// A node that finds only itself would otherwise found a cluster.
func TestATargetWhoseLookupFailsIsReportedBesideTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := patchyResolver{fakeResolver{"all": {"silent:1", "self:2"}, "self.": {"10.0.0.1"}}}
		if got, err := (Seed{srv: "all"}).resolve(t.Context(), r); len(got) != 1 || err == nil {
			t.Errorf("%v, %v", got, err)
		}
	})
}
