package advertise

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/node/hostaddr"
	"github.com/hearsay-gossip/hearsay/internal/node/resolve"
)

// fakeResolver knows the addresses of some names.
type fakeResolver map[string][]string

func (r fakeResolver) LookupNetIP(_ context.Context, _, host string) ([]netip.Addr, error) {
	var ips []netip.Addr
	for _, text := range r[host] {
		ips = append(ips, netip.MustParseAddr(text))
	}
	return ips, nil
}

func (fakeResolver) LookupSRV(context.Context, string, string, string) (string, []*net.SRV, error) {
	return "", nil, errors.ErrUnsupported
}

func TestAdvertisedAddress(t *testing.T) {
	ctx := t.Context()
	resolver := fakeResolver{"node.example": {"10.9.8.7"}}
	for _, c := range []struct{ advertise, bound, want string }{
		{"", "10.0.0.1:7946", "10.0.0.1:7946"},
		{"", "[::ffff:10.0.0.1]:7946", "10.0.0.1:7946"},
		{"192.0.2.1", "0.0.0.0:7946", "192.0.2.1:7946"},
		{"192.0.2.1:99", "0.0.0.0:7946", "192.0.2.1:99"},
		{"node.example:0", "10.0.0.1:1234", "10.9.8.7:1234"},
		{"2001:db8::1", "[::]:7946", "[2001:db8::1]:7946"},
		{"[2001:db8::1]:5", "[::]:7946", "[2001:db8::1]:5"},
	} {
		rule := Rule{Text: c.advertise, Bound: netip.MustParseAddrPort(c.bound), Resolver: resolver}
		got, _, err := rule.Find(ctx, netip.Addr{})
		if err != nil || got.String() != c.want {
			t.Errorf("Find(%q at %s) = %s, %v, want %s", c.advertise, c.bound, got, err, c.want)
		}
	}
	rule := Rule{Text: "nowhere.example", Bound: netip.MustParseAddrPort("10.0.0.1:1"), Resolver: resolver}
	if _, _, err := rule.Find(ctx, netip.Addr{}); !errors.Is(err, resolve.ErrNoAddress) {
		t.Errorf("Find(nowhere.example) = %v, want ErrNoAddress", err)
	}
}

// The name of a host may resolve to an address at which others cannot reach it.
func TestAHostNameIsNotTakenAtItsWord(t *testing.T) {
	own, _, err := hostaddr.Find(false, netip.Addr{})
	if err != nil {
		t.Fatal(err)
	}
	resolver := fakeResolver{
		"debian":       {"127.0.1.1"},
		"localhost":    {"127.0.0.1"},
		"both.example": {"2001:db8::1", "10.9.8.7", "10.9.8.6"},
		"six.example":  {"2001:db8::1"},
	}
	for _, c := range []struct{ advertise, bound, current, want string }{
		{"debian", "[::]:7946", "", own.String() + ":7946"},
		{"debian:99", "[::]:7946", "", own.String() + ":99"},
		{"debian", "10.0.0.1:7946", "", "10.0.0.1:7946"},
		{"debian", "127.0.0.1:7946", "", "127.0.1.1:7946"},
		{"localhost", "[::]:7946", "", "127.0.0.1:7946"},
		{"both.example", "0.0.0.0:7946", "", "10.9.8.7:7946"},
		{"both.example", "10.0.0.1:7946", "", "10.9.8.7:7946"},
		{"both.example", "[::]:7946", "", "[2001:db8::1]:7946"},
		{"both.example", "[::]:7946", "10.9.8.6", "10.9.8.6:7946"}, // answers come in any order
	} {
		var current netip.Addr
		if c.current != "" {
			current = netip.MustParseAddr(c.current)
		}
		rule := Rule{Text: c.advertise, Bound: netip.MustParseAddrPort(c.bound), Resolver: resolver}
		got, _, err := rule.Find(t.Context(), current)
		if err != nil || got.String() != c.want {
			t.Errorf("Find(%q at %s) = %s, %v, want %s", c.advertise, c.bound, got, err, c.want)
		}
	}
	rule := Rule{Text: "six.example", Bound: netip.MustParseAddrPort("0.0.0.0:1"), Resolver: resolver}
	if got, _, err := rule.Find(t.Context(), netip.Addr{}); err == nil || !strings.Contains(err.Error(), "family") {
		t.Errorf("a name without an IPv4 address, on an IPv4 node: %s, %v", got, err)
	}
}

func TestANodeReturnsToIPv4OnlyIfItsClusterUsesThat(t *testing.T) {
	const four, six = "10.9.8.7", "2001:db8::1"
	for _, c := range []struct {
		has   []string
		uses4 bool
		want  string
	}{{[]string{four, six}, true, four}, {[]string{four, six}, false, six}, {[]string{"2001:db8::2", six}, true, six}} {
		rule := Rule{Text: "host", Bound: netip.MustParseAddrPort("[::]:1"), Resolver: fakeResolver{"host": c.has}}
		got, leads := rule.Again(t.Context(), netip.AddrPortFrom(netip.MustParseAddr(six), 1), true, c.uses4)
		if got.Addr().String() != c.want || !leads {
			t.Errorf("%+v: %v, leads to others %t", c, got, leads)
		}
	}
}
