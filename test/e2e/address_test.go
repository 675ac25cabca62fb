//go:build e2e && linux

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
)

// TestAgentsFindTheirAddress: agents on three hosts run without a configured address.
// Each host has a Docker bridge with the same address. One host has no network when its
// agent starts, and one gets another address while its agent runs.
func TestAgentsFindTheirAddress(t *testing.T) {
	t.Parallel()
	netlab.Require(t)
	lab, err := netlab.New(t, 3)
	must(t, err)
	configure := func(i int, commands ...string) {
		t.Helper()
		for _, c := range commands {
			out, err := lab.Host(i).Command(t.Context(), "ip", strings.Fields(c)...).CombinedOutput()
			if err != nil {
				t.Fatalf("ip %s: %v: %s", c, err, out)
			}
		}
	}
	ring := newRing(t)
	run := func(i int) *agent {
		t.Helper()
		configure(i, "link add docker0 type bridge", "addr add 172.17.0.1/16 dev docker0", "link set docker0 up")
		return plan{
			name: fmt.Sprintf("n%d", i), host: lab.Host(i), ring: ring, seeds: []string{lab.Host(0).Addr().String()},
			bind: fmt.Sprintf(":%d", gossipPort), web: fmt.Sprintf("127.0.0.1:%d", webPort),
		}.run(t)
	}
	configure(2, "link set eth0 down")
	agents := []*agent{run(0), run(1), run(2)}
	if got := agents[2].gossip; !strings.HasPrefix(got, "172.17.0.1:") {
		t.Errorf("without a network the agent is at %s", got)
	}
	configure(2, "link set eth0 up")
	at := func(addrs ...string) func() error {
		return func() error {
			for _, a := range agents {
				for i, want := range addrs {
					m := find(a.members(t), fmt.Sprintf("n%d", i))
					if len(m) != 1 || m[0].State != "alive" || m[0].Address != fmt.Sprintf("%s:%d", want, gossipPort) {
						return fmt.Errorf("%s lists %+v, want it at %s", a.plan.name, m, want)
					}
				}
			}
			return nil
		}
	}
	await(t, patience, "all are where others reach them", at("10.77.0.1", "10.77.0.2", "10.77.0.3"))
	configure(1, "addr del 10.77.0.2/24 dev eth0", "addr add 10.77.0.102/24 dev eth0")
	took := await(t, patience, "the new address is known", at("10.77.0.1", "10.77.0.102", "10.77.0.3"))
	t.Logf("a new address is known everywhere after %v", took)
	if six := lab.Host(1).Addr6(); six.IsValid() {
		configure(1, "addr del 10.77.0.102/24 dev eth0")
		await(t, patience, "a host without IPv4 moves to IPv6", func() error {
			if m := find(agents[1].members(t), "n1"); len(m) != 1 || m[0].Address != fmt.Sprintf("[%s]:%d", six, gossipPort) {
				return fmt.Errorf("it lists itself as %+v", m)
			}
			return nil
		})
		configure(1, "addr add 10.77.0.2/24 dev eth0")
		await(t, patience, "it returns to IPv4", at("10.77.0.1", "10.77.0.2", "10.77.0.3"))
	}
}

// TestLinkLocalAddresses: agents that are bound to link-local addresses reach each other
// on that link, over streams too.
func TestLinkLocalAddresses(t *testing.T) {
	t.Parallel()
	netlab.Require(t)
	lab, err := netlab.New(t, 2)
	must(t, err)
	ring := newRing(t)
	var agents []*agent
	for i := range 2 {
		addr := fmt.Sprintf("fe80::%d", i+1)
		out, err := lab.Host(i).Command(t.Context(), "ip", "addr", "add", addr+"/64", "dev", "eth0", "nodad").CombinedOutput()
		if err != nil {
			t.Fatalf("ip: %v: %s", err, out)
		}
		p := plan{
			name: addr[len(addr)-1:], host: lab.Host(i), ring: ring, web: fmt.Sprintf("127.0.0.1:%d", webPort),
			bind: fmt.Sprintf("[%s%%eth0]:%d", addr, gossipPort),
		}
		if i > 0 {
			p.seeds = []string{fmt.Sprintf("[fe80::1%%eth0]:%d", gossipPort)}
		}
		agents = append(agents, p.run(t))
	}
	await(t, patience, "both know each other", agree(alive(agents...), agents...))
	if log := agents[1].Stderr.String(); strings.Contains(log, "join failed") {
		t.Errorf("the seed could not be joined:\n%s", log)
	}
}
