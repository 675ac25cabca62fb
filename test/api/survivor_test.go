package api

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestRetiringItsLastPeerReleasesANodeThatWaitsForItsSeed(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	for _, waited := range []time.Duration{time.Second, time.Minute} {
		afterCrashAndPowerLoss(t, func(t *testing.T, v *virtual, down *atomic.Bool) {
			dir := t.TempDir()
			seed, other, n := v.start(1, onLAN), v.start(3, onLAN), v.start(2, onLAN, onDisk(dir))
			putKey(t, seed, "mode")
			time.Sleep(5 * time.Second)
			mustSucceed(t, n.Ready(), n.Close(), seed.Close(), other.Close())
			down.Store(true)

			n = v.start(2, onLAN, onDisk(dir))
			time.Sleep(waited)
			mustSucceed(t, n.Retire(t.Context(), "node-1"))
			time.Sleep(time.Second)
			if err := n.Ready(); !errors.Is(err, ErrAlone) {
				t.Fatalf("while another peer may run: %v", err)
			}
			mustSucceed(t, n.Retire(t.Context(), "node-3"))
			time.Sleep(time.Second)
			if err := n.Ready(); (err == nil) != (waited > catchup.Patience) {
				t.Errorf("%v after the start: %v", waited, err)
			}
			time.Sleep(catchup.Patience)
			mustSucceed(t, n.Ready())
			mustSucceed(t, n.WaitJoined(t.Context()))
			if f := n.Freshness(); f.Age != 0 {
				t.Errorf("its data is stale: %+v", f)
			}
		})
	}
}

// The node does not expect a peer that was dead before the restart, but that peer may be running behind a partition.
func TestRetiringReleasesANodeOnlyAfterItsDeadPeersToo(t *testing.T) {
	testsize.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		v, dir := newVirtual(t), t.TempDir()
		seed, other, n := v.start(1, onLAN), v.start(3, onLAN), v.start(2, onLAN, onDisk(dir))
		time.Sleep(5 * time.Second)
		mustSucceed(t, other.Close())
		v.awaitState(n, other.Self().ID, member.Dead)
		mustSucceed(t, n.Close(), seed.Close())
		n = v.start(2, onLAN, onDisk(dir))
		mustSucceed(t, n.Retire(t.Context(), "node-1"))
		time.Sleep(2 * catchup.Patience)
		if err := n.Ready(); !errors.Is(err, ErrAlone) {
			t.Errorf("Ready = %v", err)
		}
		mustSucceed(t, n.Retire(t.Context(), "node-3"))
		time.Sleep(time.Second)
		mustSucceed(t, n.Ready())
		if err := n.Retire(t.Context(), "node-3"); !errors.Is(err, ErrUnknownMember) {
			t.Errorf("a second Retire = %v", err)
		}
	})
}

func TestASurvivorWaitsForAPeerThatHasOutlivedItsNamesake(t *testing.T) {
	testsize.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		v, dir := newVirtual(t), t.TempDir()
		peer, n := v.start(1, onLAN), v.start(2, onLAN, onDisk(dir))
		time.Sleep(5 * time.Second)
		namesake := v.start(3, onLAN, func(c *Config) { c.Name = "node-1" })
		time.Sleep(3 * time.Second)
		mustSucceed(t, namesake.Shutdown(t.Context()), peer.Close())
		time.Sleep(time.Minute)
		mustSucceed(t, n.Shutdown(t.Context()))
		n = v.start(2, onLAN, onDisk(dir))
		time.Sleep(2 * catchup.Patience)
		if err := n.Ready(); !errors.Is(err, ErrAlone) {
			t.Errorf("Ready = %v", err)
		}
	})
}

func TestRetiringReleasesNoNodeWhoseApplicationKnowsOtherPeers(t *testing.T) {
	testsize.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		v, dir := newVirtual(t), t.TempDir()
		seed, n := v.start(1, onLAN), v.start(2, onLAN, onDisk(dir))
		mustSucceed(t, n.WaitReady(t.Context()), n.Close(), seed.Close())
		n = v.start(2, onLAN, onDisk(dir), func(c *Config) { c.Peers = []string{addrOf(3).String()} })
		mustSucceed(t, n.Retire(t.Context(), "node-1"))
		time.Sleep(2 * catchup.Patience)
		if err := n.Ready(); !errors.Is(err, ErrAlone) {
			t.Errorf("Ready = %v", err)
		}
	})
}

// The peer may still be running behind a partition, and a namesake that comes and goes says nothing about that.
func TestAWaitingNodeKeepsAPeerWhoseNameANewNodeHasUsed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, dir := newVirtual(t), t.TempDir()
		peer, n := v.start(1, onLAN), v.start(2, onLAN, onDisk(dir))
		time.Sleep(5 * time.Second)
		mustSucceed(t, n.Close(), peer.Close())
		n = v.start(2, onLAN, onDisk(dir))
		namesake := v.start(3, onLAN, func(c *Config) { c.Name, c.Epoch, c.Seeds = "node-1", 0, []string{addrOf(2).String()} })
		time.Sleep(3 * time.Second)
		mustSucceed(t, namesake.Shutdown(t.Context()))
		time.Sleep(time.Minute)
		mustSucceed(t, n.Shutdown(t.Context()))
		n = v.start(2, onLAN, onDisk(dir))
		time.Sleep(time.Minute)
		if n.Ready() == nil {
			t.Error("the node is ready without its peer")
		}
	})
}
