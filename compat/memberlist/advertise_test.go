package memberlist

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
)

func TestTheAdvertisedAddressIsThatOfMemberlist(t *testing.T) {
	const public = "eth0=203.0.113.9/24 "
	via := func(device string) routes { return routes{preferred: device, defaults: []string{device}} }
	unseen := func(device string) routes { return routes{defaults: []string{device}} } // by memberlist
	for _, host := range []struct {
		name   string
		addrs  string // a device whose name ends in "!" has no carrier
		routes routes
		want   string
	}{
		// memberlist v0.7.0 chooses these addresses.
		{"Docker", public + "eth1=10.0.0.9/16 docker0=172.17.0.1/16", via("eth0"), "10.0.0.9"},
		{"a VPN", public + "wg0=10.200.0.4/32 eth1=10.0.0.9/24", via("eth0"), "10.0.0.9"},
		{"only IPv6", "lo=127.0.0.1/8 eth0=fe80::9/64 eth0=fd00::9/64", unseen("eth0"), "fd00::9"},
		{"dual stack", "eth0=fd00::9/16 eth0=10.0.0.9/24", via("eth0"), "10.0.0.9"},
		{"the default route", "eth0=10.0.0.9/8 eth1=192.168.1.9/24", via("eth1"), "192.168.1.9"},
		{"an image without ip", "eth0=10.0.0.9/8 eth1=192.168.1.9/24", unseen("eth1"), "10.0.0.9"},
		{"IPv6 on the default route", public + "eth0=fd00::9/64 eth1=10.0.0.9/24", via("eth0"), "fd00::9"},
		{"networks of one size", "eth0=192.168.1.9/24 eth1=10.0.0.9/24", routes{}, "192.168.1.9"},
		{"a network beyond its block", "eth0=192.168.1.9/15 eth1=10.0.0.9/24", via("eth0"), "10.0.0.9"},
		{"shared address space", public + "tailscale0=100.101.1.2/32", via("eth0"), "100.101.1.2"},
		{"2001::/16", public + "eth0=2001:db8::9/64 eth0=2001:41d0::9/64", via("eth0"), "2001:41d0::9"},
		{"a bridge to the LAN", public + "br-ex=10.0.0.9/24", via("eth0"), "10.0.0.9"},
		{"a bridge with the default route", "eth1=10.0.0.9/24 cbr0=10.1.0.9/16", unseen("cbr0"), "10.1.0.9"},
		{"only a container bridge", "docker0=172.17.0.1/16", routes{}, "172.17.0.1"},
		// memberlist finds no address.
		{"two public networks", "eth1=198.51.100.9/24 " + public, unseen("eth0"), "203.0.113.9"},
		{"only public IPv6", "lo=127.0.0.1/8 eth0=2a01:4f8::9/64", unseen("eth0"), "2a01:4f8::9"},
		{"no network", "lo=127.0.0.1/8 eth0=169.254.0.9/16", routes{}, "invalid IP"},
		// Other hosts cannot reach memberlist's address.
		{"a public host with Docker", public + "docker0=172.17.0.1/16", via("eth0"), "203.0.113.9"},
		{"a larger network for containers", public + "br-0123456789ab=172.18.0.1/16 eth1=10.0.0.9/24", via("eth0"), "10.0.0.9"},
		{"no carrier", public + "eth1!=10.0.0.9/8 eth2=192.168.1.9/24", via("eth0"), "192.168.1.9"},
	} {
		var all []hostAddr
		for field := range strings.FieldsSeq(host.addrs) {
			device, network, _ := strings.Cut(field, "=")
			a := hostAddr{netip.MustParsePrefix(network), device, net.FlagUp}
			if !strings.HasSuffix(device, "!") {
				a.flags |= net.FlagRunning
			}
			all = append(all, a)
		}
		if got := chooseAddr(all, host.routes); got.String() != host.want {
			t.Errorf("%s: %v, want %s", host.name, got, host.want)
		}
	}
}

func TestDefaultRoutesAreRead(t *testing.T) {
	zeros := strings.Repeat("0", 32)
	tables := "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT\n" +
		"tun0\t00000000\t0101080A\t0003\t0\t0\t50\t00000080\t0\t0\t0\n" +
		"eth0\t00000000\t0101A8C0\t0003\t0\t0\t100\t00000000\t0\t0\t0\n" +
		zeros + " 00 " + zeros + " 00 " + zeros + " 00000064 00000001 00000000 00000003     eth1\n" +
		zeros + " 00 " + zeros + " 00 " + zeros + " ffffffff 00000001 00000000 00200200       lo\n"
	for _, test := range []struct{ system, printed, tables, want string }{
		{"linux", "default dev wg0 scope link\ndefault via 10.0.0.1 dev eth0 metric 100\ndefault via 10.1.0.1 dev eth2\n", tables, "{eth0 [eth0 eth1]}"},
		{"linux", "", tables, "{ [eth0 eth1]}"},
		{"darwin", "   route to: default\n    gateway: 10.0.0.1\n  interface: en0\n", "", "{en0 []}"},
		{"windows", "Ethernet 2\r\nWi-Fi\r\n", "", "{Ethernet 2 []}"},
	} {
		if got := fmt.Sprint(parseRoutes(test.system, test.printed, test.tables)); got != test.want {
			t.Errorf("%s prints %q: %s, want %s", test.system, test.printed, got, test.want)
		}
	}
}

// wrapper is a program's transport that hides the [NetTransport] inside it.
type wrapper struct{ Transport }

func TestANodeRejoinsAtAnotherAddressOfItsHost(t *testing.T) {
	if !slices.ContainsFunc(hostAddrs(), func(a hostAddr) bool { return a.network.Addr() == netip.IPv6Loopback() }) {
		t.Skip("this host has only one loopback address")
	}
	for _, wrapped := range []bool{false, true} {
		port := 0
		at := func(ip string) func(*Config) {
			return func(c *Config) {
				c.BindAddr, c.BindPort, c.AdvertiseAddr = "0.0.0.0", port, ip
				if wrapped {
					inner, err := NewNetTransport(&NetTransportConfig{BindAddrs: []string{c.BindAddr}, BindPort: port})
					if err != nil {
						t.Fatal(err)
					}
					c.Transport = wrapper{inner}
				}
			}
		}
		peer, former := start(t, "peer", func(c *Config) { c.OnlyLegacyProtocol = true }), start(t, "mover", at("::1"))
		former.join(peer)
		peer.await("the first join", func() bool { return len(peer.events) == 2 })
		port = int(former.list.LocalNode().Port)
		if err := former.list.Shutdown(); err != nil {
			t.Fatal(err)
		}
		moved := start(t, "mover", at("127.0.0.1"))
		moved.join(peer)
		peer.await("a leave and a join", func() bool { return len(peer.events) >= 4 })
	}
}
