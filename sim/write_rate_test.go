package sim

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// acceptedMB writes up to 60 MB at 100 MB/s, and returns how many megabytes the node accepts before it refuses a write.
func acceptedMB(t *testing.T, c *Cluster) int {
	t.Helper()
	value := strings.Repeat("x", 500_000)
	for i := range 120 {
		w := &core.Write{Change: facts.Change{Key: "k", Value: value}}
		c.Step(0, w)
		if errors.Is(w.Err, facts.ErrBackpressure) {
			return i / 2
		}
		if w.Err != nil {
			t.Fatal(w.Err)
		}
		c.Run(5 * time.Millisecond)
	}
	return 60
}

func TestOnlyABacklogLimitsTheWriteRate(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	t.Parallel()
	for _, nodes := range []int{1, 2} {
		if got := acceptedMB(t, formed(t, nodes, 1)); got != 60 {
			t.Errorf("with %d nodes on a fast link, a write is refused after %d MB", nodes, got)
		}
	}
	c, _ := behindOneLink(t, 1)
	if got := acceptedMB(t, c); got > 50 {
		t.Errorf("on a slow link, the node accepts %d MB", got)
	}
}
