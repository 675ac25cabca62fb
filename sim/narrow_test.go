package sim_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/sim"
)

func TestTheLargestValuePassesANarrowLink(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for _, kbit := range []int{32, 64, 256} {
		for _, nodes := range []int{2, 5} {
			for _, way := range []string{"initial sync", "write", "send"} {
				t.Run(fmt.Sprintf("%s, %d kbit, %d nodes", way, kbit, nodes), func(t *testing.T) {
					most := 2.1 // one broadcast or sync, and one more sync
					switch {
					case way == "send" || nodes == 2:
						most = 1.3
					case way == "write" && kbit == 32:
						most = 4.5
					}
					runs, stalls, stallsMax := 3, 0, 0
					if kbit == 32 && way == "initial sync" { // this case has the most outliers, and a rare run pauses for minutes
						runs, stallsMax = 11, 3
					}
					cost := testseed.Median(runs, func(seed uint64) float64 {
						took, copies, stalled := passLargestValue(t, sim.Options{Nodes: nodes, Seed: seed}, kbit, way)
						if stalled {
							stalls++
						}
						t.Logf("%.2f times the least time, %.2f copies", took, copies)
						return max(copies, took/1.25) // headers and acks take time, too
					})
					if stalls > stallsMax {
						t.Errorf("in %d of %d runs, the node reports that its sync has stalled", stalls, runs)
					}
					if cost > most {
						t.Errorf("the median run takes the bytes or the time of %.2f copies, want at most %v", cost, most)
					}
				})
			}
		}
	}
}

// passLargestValue brings a value to the last node, which has a narrow link. It returns the time and the bytes
// that this takes, as multiples of what one copy needs, and whether the node has reported a stalled sync.
func passLargestValue(t *testing.T, opts sim.Options, kbit int, way string) (took, copies float64, stalled bool) {
	const size = 512 << 10
	lab, last := sim.Prepare(t, opts), opts.Nodes-1
	put := func() { must(t, done(lab.Node(0).Facts("").Put(t.Context(), "k", strings.Repeat("x", size)))) }
	arrived := func() bool { return lab.Node(last).Lag().Facts == 1 }
	lab.SetLink(last, sim.Link{Bandwidth: kbit * 125})
	lab.Start(0)
	for i := 1; i < last; i++ {
		lab.Start(i, 0)
	}
	if way == "initial sync" {
		put()
	} else {
		lab.Start(last, 0)
	}
	lab.Advance(20 * time.Second)
	began, before := lab.Now(), lab.Stats().FrameBytes
	switch way {
	case "initial sync":
		lab.Start(last, 0).OnLoading(true, nil, func(err error) { stalled = stalled || errors.Is(err, catchup.ErrStalled) })
	case "write":
		put()
		before += uint64(opts.Nodes-2) * size
	case "send":
		sending, err := lab.Node(0).Send(t.Context(), lab.Node(last).Self().ID, "t", make([]byte, size))
		must(t, err)
		arrived = func() bool { ended, err := sending.Ended(); return ended && err == nil }
	}
	least := size * time.Second / time.Duration(kbit*125)
	lab.AdvanceUntil(30*least, "the value", arrived)
	return float64(lab.Now()-began) / float64(least), float64(lab.Stats().FrameBytes-before) / size, stalled
}

func TestSeldomLargeWritesReuseTheirConnections(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	for _, nodes := range []int{3, 12} {
		steady := testseed.Median(7, func(seed uint64) int {
			lab := sim.Prepare(t, sim.Options{Nodes: nodes, Seed: seed})
			lab.Start(0)
			for i := 1; i < nodes; i++ {
				lab.Start(i, 0)
			}
			handshakes := func(writes int, pause time.Duration) int {
				before := lab.Stats().Connections
				for range writes {
					lab.Advance(pause)
					must(t, done(lab.Node(0).Facts("").Put(t.Context(), "k", strings.Repeat("x", 4000))))
					lab.Advance(time.Second)
				}
				return int(lab.Stats().Connections - before)
			}
			handshakes(2, 10*time.Second)
			steady := handshakes(10, 10*time.Second)
			lab.Advance(time.Minute)
			if got := handshakes(1, 0); got < nodes-1 {
				t.Errorf("%d nodes: a write after a long pause has taken only %d handshakes", nodes, got)
			}
			return steady
		})
		if steady >= nodes-1 {
			t.Errorf("%d nodes: ten writes have taken %d handshakes", nodes, steady)
		}
	}
}
