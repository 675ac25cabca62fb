package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
)

// regions are five data centres of one company: round trips between them in
// milliseconds, as between two coasts of America, Europe, South-East Asia and
// Australia. Within one, a round trip takes what the network does.
var regions = [5][5]int{
	{0, 65, 90, 220, 200},
	{65, 0, 150, 165, 140},
	{90, 150, 0, 160, 260},
	{220, 165, 160, 0, 95},
	{200, 140, 260, 95, 0},
}

// apart delays packets between regions: node i is in region i mod 5.
type apart struct{}

func (apart) Meddle(from, to int, _ *core.Packet) Fate {
	return Fate{Delay: time.Duration(regions[from%5][to%5]) * time.Millisecond / 2}
}

func worldwide(nodes int) *Cluster {
	c, err := NewCluster(Options{Nodes: nodes, Seed: 1, Timing: core.WAN(), Meddle: apart{}})
	if err != nil {
		panic(err)
	}
	c.StartAll(time.Second)
	return c
}

// guesses holds the errors of one node's RTT estimates, in ascending order, for all pairs of
// members for which it has an estimate.
type guesses struct {
	between []int           // regions, in thousandths
	within  []time.Duration // one region
}

func guessesOf(c *Cluster) (g guesses) {
	near := 2*c.opts.Network.Latency + c.opts.Network.Jitter // on average
	for a := range c.Len() {
		for b := range c.Len() {
			guess, known := c.Machine(0).RTT(c.ID(a), c.ID(b))
			want := near + time.Duration(regions[a%5][b%5])*time.Millisecond
			switch {
			case a == b || !known:
			case a%5 == b%5:
				g.within = append(g.within, (guess - want).Abs())
			default:
				g.between = append(g.between, int((guess-want).Abs()*1000/want))
			}
		}
	}
	slices.Sort(g.between)
	slices.Sort(g.within)
	return g
}

// share returns a percentile of a sorted list.
func share[T any](sorted []T, hundredths int) T { return sorted[len(sorted)*hundredths/100] }

// A node can estimate the RTT between any two other members, although it has only measured its own
// RTT to them.
func TestANodeGuessesTheRoundTripsOfOthers(t *testing.T) {
	t.Parallel()
	c := worldwide(50)
	c.Run(10 * time.Minute)
	g := guessesOf(c)
	if pairs := len(g.between) + len(g.within); pairs < 50*49 {
		t.Errorf("%d pairs, want all %d", pairs, 50*49)
	}
	if off := share(g.between, 50); off > 100 {
		t.Errorf("between regions off by %d thousandths in the median, want 100", off)
	}
	if off := share(g.within, 50); off > 10*time.Millisecond {
		t.Errorf("within a region off by %v in the median, want 10 ms of up to 260", off)
	}
}

// BenchmarkCoordinates prints the error of the estimated round-trip times as a cluster ages.
func BenchmarkCoordinates(b *testing.B) {
	for b.Loop() {
		c := worldwide(100)
		for _, at := range []int{2, 5, 10, 30, 120} {
			c.Run(time.Duration(at)*time.Minute - c.Now())
			g := guessesOf(c)
			b.Logf("%3d min  %4d pairs  between regions %2d %% %2d %%  within one %4.1f ms %4.1f ms", at, len(g.between)+len(g.within),
				share(g.between, 50)/10, share(g.between, 95)/10, ms(share(g.within, 50)), ms(share(g.within, 95)))
		}
	}
}

func ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
