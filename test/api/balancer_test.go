package api

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/node/seeding"
	"github.com/hearsay-gossip/hearsay/transport"
)

var balancerAddr = netip.MustParseAddrPort("10.9.9.9:7946")

// balanced is the network of a node for which balancerAddr is a load balancer for TCP.
type balanced struct {
	transport.Transport
	dials  atomic.Int32
	choose func(dial int32) netip.AddrPort
}

func (b *balanced) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	if to == balancerAddr {
		to = b.choose(b.dials.Add(1))
	}
	return b.Transport.Dial(ctx, to)
}

// behindBalancer starts node 2, whose only seed is the balancer.
func (v *virtual) behindBalancer(choose func(dial int32) netip.AddrPort) (*Node, *balanced) {
	tr, err := v.network.Listen(addrOf(2))
	if err != nil {
		v.t.Fatal(err)
	}
	b := &balanced{Transport: tr, choose: choose}
	return v.start(2, func(c *Config) { c.Transport, c.Seeds = b, []string{balancerAddr.String()} }), b
}

func TestASeedThatLeadsBackAFewTimesIsNotTheNodeItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		v.start(1)
		n, _ := v.behindBalancer(func(dial int32) netip.AddrPort {
			if dial <= 5 {
				return addrOf(2)
			}
			return addrOf(1)
		})
		if err := n.WaitJoined(t.Context()); err != nil || len(n.Members()) != 2 {
			t.Errorf("the node has joined %d members: %v", len(n.Members()), err)
		}
	})
}

func TestASeedThatHasAlwaysLedBackIsTriedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		v.start(1)
		var opened atomic.Bool
		n, b := v.behindBalancer(func(int32) netip.AddrPort {
			if opened.Load() {
				return addrOf(1)
			}
			return addrOf(2)
		})
		time.Sleep(time.Minute)
		if s := n.Stats(); n.Ready() != nil || s.JoinFailures != 0 || s.JoinProblem != "" || b.dials.Load() > 20 {
			t.Errorf("as the first node: %v, %d failed joins, problem %q, %d connections", n.Ready(), s.JoinFailures, s.JoinProblem, b.dials.Load())
		}
		if _, err := n.Join(t.Context(), balancerAddr.String()); !errors.Is(err, ErrSelf) {
			t.Errorf("join: %v", err)
		}
		opened.Store(true)
		time.Sleep(seeding.RecheckAlone + 2*seeding.RetryMax)
		if len(n.Members()) != 2 {
			t.Error("the node has stayed alone")
		}
	})
}

func TestStatsSayWhyANodeHasNotJoined(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		n := v.start(2, func(c *Config) { c.Seeds = []string{addrOf(1).String()} })
		time.Sleep(time.Minute)
		if problem := n.Stats().JoinProblem; !strings.Contains(problem, addrOf(1).String()) {
			t.Errorf("without its seed: %q", problem)
		}
		seed := v.start(1)
		time.Sleep(time.Minute)
		if a, b := seed.Stats().JoinProblem, n.Stats().JoinProblem; a != "" || b != "" {
			t.Errorf("afterwards: %q and %q", a, b)
		}
	})
}
