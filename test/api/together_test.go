package api

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// All nodes of a cluster may leave at the same time, in any order, and none waits for another
// that leaves as well.
func TestAllMayLeaveTogether(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	for _, size := range []int{2, 3, 5, 9, 20} {
		for _, apart := range []time.Duration{0, 300 * time.Microsecond, time.Millisecond, 5 * time.Millisecond} {
			t.Run(fmt.Sprintf("%d,%v", size, apart), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { leaveTogether(t, size, apart) })
			})
		}
	}
}

func leaveTogether(t *testing.T, size int, apart time.Duration) {
	v := newVirtual(t)
	nodes := v.cluster(size)
	var all sync.WaitGroup
	for i, n := range nodes {
		if _, err := n.Facts("").Put(t.Context(), n.Self().Name, "stopped"); err != nil {
			t.Fatal(err)
		}
		all.Go(func() {
			time.Sleep(time.Duration(i) * apart)
			begun := time.Now()
			report, err := n.Leave(t.Context())
			most := 100 * time.Millisecond
			if size > 9 {
				// A member that this node asks may be gone already. The node waits for it twice:
				// until it has the last fact, and until it confirms the goodbye.
				most += 2 * leaveGrace
			}
			if took := time.Since(begun); err != nil || took > most {
				t.Errorf("%s: %+v, %v, after %v", n.Self().Name, report, err, took)
			}
			closeNode(t, n)
		})
	}
	all.Wait()
}
