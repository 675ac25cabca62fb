package hostaddr

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
)

// host makes interfaces of lines "name class[/metric] address…".
func host(t *testing.T, text string) []iface {
	t.Helper()
	classes := map[string]class{"loopback": loopback, "bridge": bridge, "down": noCarrier, "up": carrier, "default": defaultWay, "backup": defaultWay}
	var all []iface
	for line := range strings.SplitSeq(text, ";") {
		f := strings.Fields(line)
		var addrs []netip.Addr
		for _, a := range f[2:] {
			addrs = append(addrs, netip.MustParseAddr(a))
		}
		i := iface{name: f[0], class: classes[f[1]], addrs: func() ([]netip.Addr, error) { return addrs, nil }}
		if f[1] == "backup" {
			i.metric = 600
		}
		all = append(all, i)
	}
	return all
}

func TestWhichAddressOthersReach(t *testing.T) {
	const lo = "lo loopback 127.0.0.1 ::1;"
	for _, tt := range []struct {
		what, host string
		only4      bool
		current    string
		want       string
		alone      bool // it leads to no other host
	}{
		{what: "Docker's bridge beside a public address", host: lo + "docker0 bridge 172.17.0.1;eth0 default 203.0.113.7", want: "203.0.113.7"},
		{what: "no default route", host: lo + "docker0 bridge 172.17.0.1;eth0 up 203.0.113.7", want: "203.0.113.7"},
		{what: "a cable that is not plugged in", host: lo + "eth0 down 10.0.0.1;eth1 up 203.0.113.7", want: "203.0.113.7"},
		{what: "two default routes", host: lo + "wlan0 backup 10.0.0.1;eth0 default 203.0.113.7", want: "203.0.113.7"},
		{what: "private before public on one interface", host: lo + "eth0 default 203.0.113.7 10.0.0.1 2001:db8::1", want: "10.0.0.1"},
		{what: "IPv6 alone leads out", host: lo + "docker0 bridge 172.17.0.1;eth0 default fe80::1 2001:db8::1", want: "2001:db8::1"},
		{what: "bound to IPv4", host: lo + "eth0 default 2001:db8::1;eth1 up 10.0.0.1", only4: true, want: "10.0.0.1"},
		{what: "nothing but a bridge", host: lo + "docker0 bridge 172.17.0.1", want: "172.17.0.1", alone: true},
		{what: "nothing but loopback", host: lo + "eth0 up fe80::1", want: "127.0.0.1", alone: true},
		{what: "a VPN comes up", host: lo + "tun0 default 10.8.0.2;eth0 backup 192.168.1.5", current: "192.168.1.5", want: "192.168.1.5"},
		{what: "the address changed", host: lo + "eth0 default 10.9.2.99", current: "10.9.2.1", want: "10.9.2.99"},
		{what: "the network came up later", host: lo + "eth0 default 10.9.2.99", current: "127.0.0.1", want: "10.9.2.99"},
		{what: "the same, beside a bridge", host: lo + "docker0 bridge 172.17.0.1;eth0 default 10.9.2.99", current: "172.17.0.1", want: "10.9.2.99"},
		{what: "one of two addresses", host: lo + "eth0 default 10.0.0.1 10.0.0.2", current: "10.0.0.2", want: "10.0.0.2"},
	} {
		var current netip.Addr
		if tt.current != "" {
			current = netip.MustParseAddr(tt.current)
		}
		got, leads, err := choose(host(t, tt.host), tt.only4, current)
		if err != nil || got.String() != tt.want || leads == tt.alone {
			t.Errorf("%s: %s, leads to others %t, %v; want %s", tt.what, got, leads, err, tt.want)
		}
	}
	if got, _, err := choose(host(t, "lo loopback"), false, netip.Addr{}); !errors.Is(err, ErrNone) {
		t.Errorf("no address at all: %s, %v", got, err)
	}
}

func TestInterfacesAreToldApart(t *testing.T) {
	const up = net.FlagUp | net.FlagRunning
	for _, tt := range []struct {
		name   string
		flags  net.Flags
		routed bool
		want   class
	}{
		{"lo", up | net.FlagLoopback, false, loopback},
		{"docker0", up, false, bridge},
		{"br-0a1b2c3d4e5f", up, false, bridge},
		{"vethd00d", up, false, bridge},
		{"virbr0", net.FlagUp, false, bridge},
		{"cni0", up, false, bridge},
		{"br0", up, true, defaultWay}, // a bridge with the cable in it
		{"docker0", up, true, defaultWay},
		{"eth0", up, false, carrier},
		{"eth0", net.FlagUp, false, noCarrier},
	} {
		if got := classOf(tt.name, tt.flags, tt.routed); got != tt.want {
			t.Errorf("%s %s, default route %t: class %d, want %d", tt.name, tt.flags, tt.routed, got, tt.want)
		}
	}
}

func TestFindReturnsAnAddressOfThisHost(t *testing.T) {
	all, err := net.InterfaceAddrs()
	if err != nil {
		t.Fatal(err)
	}
	got, _, err := Find(false, netip.Addr{})
	if err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(all, func(a net.Addr) bool { return strings.HasPrefix(a.String(), got.String()+"/") }) {
		t.Errorf("%s is none of %v", got, all)
	}
}

func TestTemporaryAndDeprecatedAddressesDoNotLast(t *testing.T) {
	got := fleetingIn(`20010db8000000000000000000000001 02 40 00 01     eth0
20010db8000000000000000000000002 02 40 00 00     eth0
20010db8000000000000000000000003 02 40 00 a0     eth0
20010db8000000000000000000000004 02 40 00 80     eth0
`)
	for text, want := range map[string]bool{"2001:db8::1": true, "2001:db8::2": false, "2001:db8::3": true, "2001:db8::4": false} {
		if got[netip.MustParseAddr(text)] != want {
			t.Errorf("%s: want %v", text, want)
		}
	}
}
