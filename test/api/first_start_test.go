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
	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// byTheClock makes a node take its epoch from the clock, as nodes do by default, and use a preset.
func byTheClock(preset Config, seeds ...string) func(*Config) {
	return func(c *Config) { c.Epoch, c.Timing, c.Seeds = 0, preset.Timing, seeds }
}

func TestNewNodesAreReadyWhenTheEarliestHasWaited(t *testing.T) {
	for wait, preset := range map[time.Duration]Config{15 * time.Second: LAN(), 30 * time.Second: WAN()} {
		synctest.Test(t, func(t *testing.T) {
			v := newVirtual(t)
			seeded := byTheClock(preset, addrOf(1).String(), addrOf(2).String())
			began, nodes := time.Now(), []*Node{v.start(1, seeded), v.start(2, seeded)}
			for i := 3; i <= 4; i++ {
				synctest.Sleep(wait/2 - time.Second)
				nodes = append(nodes, v.start(i, seeded))
			}
			synctest.Sleep(time.Second)
			for _, n := range nodes {
				if err := n.Ready(); !errors.Is(err, catchup.ErrUnfound) || !strings.Contains(err.Error(), wait.String()) {
					t.Errorf("%s after %v: %v", n.Self().Name, time.Since(began), err)
				}
			}
			for _, n := range nodes {
				mustSucceed(t, n.WaitReady(t.Context()))
				if took := time.Since(began); took < wait-10*time.Millisecond || took > wait+time.Second {
					t.Errorf("%s is ready after %v, want %v", n.Self().Name, took, wait)
				}
			}
		})
	}
}

// movingName is a resolver for which every name stands for the same nodes.
type movingName struct {
	failingResolver
	nodes atomic.Pointer[[]int]
}

func (r *movingName) LookupNetIP(context.Context, string, string) (ips []netip.Addr, _ error) {
	for _, i := range *r.nodes.Load() {
		ips = append(ips, addrOf(i).Addr())
	}
	return ips, nil
}

func TestSeedsThatAreRebuiltAtNewAddressesAreReadyOnlyWithTheKeys(t *testing.T) {
	testsize.Medium(t)
	for phase := range 4 {
		synctest.Test(t, func(t *testing.T) {
			v, name := newVirtual(t), &movingName{failingResolver: failingResolver{&net.DNSError{IsNotFound: true}}}
			name.nodes.Store(&[]int{1, 2})
			start := func(i int) *Node {
				return v.start(i, byTheClock(LAN(), "seeds.example"), func(c *Config) { c.Resolver = name })
			}
			old := []*Node{start(1), start(2), start(3)}
			mustSucceed(t, old[2].WaitReady(t.Context()))
			putKey(t, old[2], "mode")
			time.Sleep(time.Duration(phase) * 1300 * time.Millisecond)
			if stopsFirst := phase%2 == 0; stopsFirst {
				mustSucceed(t, old[0].Shutdown(t.Context()), old[1].Shutdown(t.Context()))
			}
			name.nodes.Store(&[]int{11, 12})
			began := time.Now()
			for _, n := range []*Node{start(11), start(12)} {
				mustSucceed(t, n.WaitReady(t.Context()))
				if _, found := n.Facts("").Get("mode"); !found || time.Since(began) > 7*time.Second {
					t.Errorf("phase %d: ready after %v; has the key: %t", phase, time.Since(began), found)
				}
			}
		})
	}
}
