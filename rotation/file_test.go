package rotation

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// The operator's file stays as it was at the first start. The memo forgets removed keys in time, and
// one of the nodes was away when the key was removed.
func TestAFileThatServedTheFirstStartNeverBringsItsKeyBack(t *testing.T) {
	testsize.Large(t)
	for _, expulsion := range []bool{false, true} {
		t.Run(fmt.Sprint("expulsion=", expulsion), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, 3)
				stay, file := c.nodes[:2], c.nodes[0].Ring()
				for _, n := range stay {
					n.offerFile(file)
				}
				time.Sleep(10 * time.Second)
				c.stop(1, true)
				if expulsion {
					stay[0].expel(t, Order{Members: Members{"n2"}})
				}
				c.stop(2, true)
				key := stay[0].rotate(t)
				c.start(1)
				c.awaitLive(2, stay...)
				c.stop(0, true)
				c.stop(1, true)
				time.Sleep(memory + time.Hour)
				for range 2 { // the first run forgets the removal
					for _, n := range stay {
						c.start(n.index)
						n.offerFile(file)
					}
					time.Sleep(settling + time.Minute)
					wantKey(t, key, stay...)
					c.stop(0, false)
					c.stop(1, false)
				}
			})
		})
	}
}
