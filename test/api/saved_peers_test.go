package api

import (
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/rotation"
)

func TestASurvivorDoesNotWaitForAPeerWhoseReplacementHasLeft(t *testing.T) {
	testsize.Slow(t)
	for _, host := range []int{1, 3} { // of the replacement
		synctest.Test(t, func(t *testing.T) {
			v, dir := newVirtual(t), t.TempDir()
			old, n := v.start(1, onLAN), v.start(2, onLAN, onDisk(dir))
			mustSucceed(t, n.WaitReady(t.Context()), n.Shutdown(t.Context()))
			n = v.start(2, onLAN, onDisk(dir)) // now it has the peer from its disk too
			time.Sleep(5 * time.Second)
			mustSucceed(t, old.Close())
			heir := v.start(host, onLAN, func(c *Config) {
				c.Name, c.Identity, c.Epoch, c.Seeds = "node-1", identity(9), 0, []string{addrOf(2).String()}
			})
			time.Sleep(time.Minute)
			mustSucceed(t, heir.Shutdown(t.Context()))
			v.awaitState(n, heir.Self().ID, member.Left)
			mustSucceed(t, n.Shutdown(t.Context()))
			n = v.start(2, onLAN, onDisk(dir))
			time.Sleep(catchup.Patience + time.Second)
			mustSucceed(t, n.Ready())
		})
	}
}

func TestTheLastNodeSavesAReturningPeerAtOnce(t *testing.T) {
	testsize.Slow(t)
	for _, restarts := range []bool{false, true} {
		t.Run(fmt.Sprint("restarts=", restarts), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v, dir, peerDir := newVirtual(t), t.TempDir(), t.TempDir()
				peer, n := v.start(1, onLAN, onDisk(peerDir)), v.start(2, onLAN, onDisk(dir))
				mustSucceed(t, n.WaitReady(t.Context()), peer.Shutdown(t.Context()))
				time.Sleep(5 * time.Second)
				if restarts {
					mustSucceed(t, n.Shutdown(t.Context()))
					n = v.start(2, onLAN, onDisk(dir))
					time.Sleep(2500 * time.Millisecond)
				}
				peer = v.start(1, onLAN, onDisk(peerDir), func(c *Config) { c.Seeds = []string{addrOf(2).String()} })
				v.awaitState(n, peer.Self().ID, member.Alive)
				mustSucceed(t, n.WaitReady(t.Context()))
				synctest.Wait()
				dir = crashed(t, dir)
				mustSucceed(t, n.Close(), peer.Close())
				n = v.start(2, onLAN, onDisk(dir))
				time.Sleep(2 * catchup.Patience)
				if err := n.Ready(); !errors.Is(err, ErrAlone) {
					t.Errorf("Ready = %v", err)
				}
			})
		})
	}
}

func TestARetirementIsSavedAlthoughTheNodeNoLongerExpectsThePeer(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	for _, retiresAt := range []string{"", "node-1", "node-2"} {
		t.Run("at="+retiresAt, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v, dir, peerDir := newVirtual(t), t.TempDir(), t.TempDir()
				peer, n, lost := v.start(1, onLAN, onDisk(peerDir)), v.start(2, onLAN, onDisk(dir)), v.start(3, onLAN)
				time.Sleep(5 * time.Second)
				mustSucceed(t, n.Close(), peer.Close(), lost.Close())
				peer, n = v.start(1, onLAN, onDisk(peerDir)), v.start(2, onLAN, onDisk(dir))
				keyrings := make(map[string]*rotation.Keyring)
				for _, node := range []*Node{peer, n} {
					k, err := rotation.Start(t.Context(), node, rotation.Config{Ring: v.ring, Logger: slog.New(slog.DiscardHandler)})
					mustSucceed(t, err)
					keyrings[node.Self().Name] = k
				}
				time.Sleep(2 * catchup.Patience)
				mustSucceed(t, n.Ready())
				if retiresAt != "" {
					mustSucceed(t, keyrings[retiresAt].RetireMember(t.Context(), "node-3"))
				}
				time.Sleep(5 * time.Second)
				mustSucceed(t, peer.Shutdown(t.Context()))
				v.awaitState(n, peer.Self().ID, member.Left)
				mustSucceed(t, n.Shutdown(t.Context()))
				n = v.start(2, onLAN, onDisk(dir))
				time.Sleep(catchup.Patience + time.Second)
				if err := n.Ready(); (err == nil) != (retiresAt != "") {
					t.Errorf("Ready = %v", err)
				}
			})
		})
	}
}
