package api

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
)

// Two processes run with the same node key, as after a machine was cloned. Each learns that, with
// the address of the other. The writes of both reach all members, the other process included.
func TestClonesAreToldApartAndLoseNothing(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		nodes := v.cluster(3)
		epoch := uint64(member.NextEpoch(0, time.Now().UnixNano(), 0))
		logs := [2]*recorder{{}, {}}
		var clones []*Node
		for i, at := range []int{4, 5} {
			clones = append(clones, v.start(at, func(c *Config) {
				c.Identity, c.Epoch, c.Logger = identity(4), epoch, logs[i].logger()
			}))
		}
		for i := range 30 {
			for k, n := range clones {
				if _, err := n.Facts("").Put(t.Context(), fmt.Sprintf("%d-of-%d", i, k), "v"); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(2 * time.Second)
		}
		for i, n := range clones {
			if logs[i].count("identity outdated: another process runs with the key of this node; remove node.key from the data directory of the copy") == 0 {
				t.Errorf("clone %d did not log that another process uses its key", i)
			}
			if twin := n.Stats().Twin; twin != addrOf(5-i) {
				t.Errorf("clone %d: the other is at %v, want %v", i, twin, addrOf(5-i))
			}
		}
		v.await("all writes of both", func() bool {
			for _, n := range append(clones, nodes...) {
				if n.Stats().Shared.Keys != 60 {
					return false
				}
			}
			return true
		})
		closeNode(t, clones[1])
		v.await("the other one to be forgotten", func() bool { return !clones[0].Stats().Twin.IsValid() })
	})
}
