package api

import (
	"errors"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

func onLAN(c *Config) { c.Timing = LAN().Timing }

// afterCrashAndPowerLoss runs a test twice. While down is set, the hosts without a process refuse connections in
// the first run, and are silent in the second.
func afterCrashAndPowerLoss(t *testing.T, test func(t *testing.T, v *virtual, down *atomic.Bool)) {
	t.Helper()
	for name, isSilent := range map[string]bool{"crash": false, "power loss": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v, down := newVirtual(t), new(atomic.Bool)
				v.network = mem.NewNetwork(mem.Options{
					Latency: func(_, _ netip.AddrPort) time.Duration { return time.Millisecond },
					Ignore:  func(_, _ netip.AddrPort) bool { return isSilent && down.Load() },
				})
				test(t, v, down)
			})
		})
	}
}

func TestTheLastNodeIsReadyAfterEachRestartAlthoughItsSeedsResolve(t *testing.T) {
	testsize.Slow(t)
	afterCrashAndPowerLoss(t, func(t *testing.T, v *virtual, down *atomic.Bool) {
		dir := t.TempDir()
		peer, n := v.start(1, onLAN), v.start(2, onLAN, onDisk(dir))
		mustSucceed(t, n.WaitReady(t.Context()), peer.Shutdown(t.Context()))
		v.awaitState(n, peer.Self().ID, member.Left)
		down.Store(true)
		for range 2 {
			mustSucceed(t, n.Shutdown(t.Context()))
			n = v.start(2, onLAN, onDisk(dir))
			time.Sleep(catchup.Patience - time.Second)
			if err := n.Ready(); !errors.Is(err, ErrAlone) {
				t.Fatalf("while it looks for its seed: %v", err)
			}
			time.Sleep(2 * time.Second)
			mustSucceed(t, n.Ready())
			mustSucceed(t, n.WaitReady(t.Context()), n.WaitJoined(t.Context()))
			wantStale(t, "while its peer may have restarted", n, true)
		}
		time.Sleep(time.Hour)
		wantStale(t, "an hour later", n, false)
	})
}

func TestASeedThatReturnsWithoutItsDataIsFoundByItsOnlyPeer(t *testing.T) {
	testsize.Slow(t)
	for _, away := range []time.Duration{3 * time.Second, 20 * time.Second} {
		afterCrashAndPowerLoss(t, func(t *testing.T, v *virtual, down *atomic.Bool) {
			seed, peer := v.start(1, onLAN), v.start(2, onLAN)
			putKey(t, peer, "mode")
			time.Sleep(10 * time.Second)
			down.Store(true)
			mustSucceed(t, seed.Close())
			time.Sleep(away)
			down.Store(false)
			seed = v.start(1, onLAN, func(c *Config) { c.Identity = identity(3) })
			time.Sleep(5 * time.Second)
			if _, found := seed.Facts("").Get("mode"); !found {
				t.Errorf("away for %v: the seed lacks the key, and lists %d members", away, len(seed.Members()))
			}
		})
	}
}

func TestTheUnreachablePeerOfAPairCanBeRetired(t *testing.T) {
	testsize.Slow(t)
	for _, waits := range []bool{false, true} {
		afterCrashAndPowerLoss(t, func(t *testing.T, v *virtual, down *atomic.Bool) {
			n, peer := v.start(1, onLAN, func(c *Config) { c.PairWaits = waits }), v.start(2, onLAN)
			time.Sleep(10 * time.Second)
			down.Store(true)
			mustSucceed(t, peer.Close())
			if err := n.Retire(t.Context(), "node-2"); !errors.Is(err, ErrNotDead) {
				t.Fatalf("before any probe has failed: %v", err)
			}
			time.Sleep(10 * time.Second)
			var kinds []EventKind
			events := n.Events(t.Context())
			mustSucceed(t, n.Retire(t.Context(), "node-2"))
			for e := range events {
				kinds = append(kinds, e.Kind)
				if e.Kind == Left {
					break
				}
			}
			if !slices.Contains(kinds, Died) {
				t.Errorf("the events are %v", kinds)
			}
			time.Sleep(time.Minute)
			if m, _ := n.LookupID(peer.Self().ID); m.State != member.Left || n.Freshness().Age != 0 {
				t.Errorf("the peer is %v, and the data %+v", m.State, n.Freshness())
			}
		})
	}
}

func TestALastSurvivorDoesNotBlameItselfForTheSilence(t *testing.T) {
	testsize.Slow(t)
	for size, after := range map[int]time.Duration{2: 15 * time.Second, 3: 2 * time.Minute} {
		afterCrashAndPowerLoss(t, func(t *testing.T, v *virtual, down *atomic.Bool) {
			var nodes []*Node
			for i := range size {
				nodes = append(nodes, v.start(i+1, onLAN))
			}
			time.Sleep(10 * time.Second)
			down.Store(true)
			for _, n := range nodes[1:] {
				mustSucceed(t, n.Close())
			}
			for range 4 {
				time.Sleep(after)
				if score := nodes[0].Stats().Health; score != 0 {
					t.Fatalf("the survivor of %d nodes has a local health score of %d", size, score)
				}
			}
		})
	}
}
