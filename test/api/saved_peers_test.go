package api

import (
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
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
