package sim

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
)

// The processes of nine in ten nodes are killed at once. The few that are left have few witnesses,
// but the hosts of the killed processes refuse traffic, which reveals the crashes.
func TestManyCrashesAtOnceAreKnownSoon(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for _, dead := range []int{45, 25, 10} {
		const all = 50
		for seed := range uint64(4) {
			c := refusing(t, all, seed, nil)
			for i := all - dead; i < all; i++ {
				c.Kill(i)
			}
			until(t, c, 30*time.Second, "all deaths", func() bool {
				for i := all - dead; i < all; i++ {
					if !c.All(member.Dead, i) {
						return false
					}
				}
				return true
			})
			if n := c.Stats().FalseDeaths; n != 0 {
				t.Errorf("%d of %d, seed %d: %d false deaths", dead, all, seed, n)
			}
		}
	}
}
