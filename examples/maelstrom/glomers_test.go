package main

import (
	"flag"
	"log/slog"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/maelstrom"
)

const ms = time.Millisecond

// witness is a Node that shows the harness which integers it has.
type witness struct {
	*Node
	has []int
}

// Has implements maelstrom.Witness.
func (w *witness) Has() []int {
	for _, value := range w.messages[len(w.has):] {
		k, err := strconv.Atoi(string(value))
		if err != nil {
			panic(err) // the harness adds integers
		}
		w.has = append(w.has, k)
	}
	return w.has
}

func simulate(t *testing.T, opts maelstrom.Options, cfg Config) *maelstrom.Result {
	t.Helper()
	r, err := maelstrom.Simulate(opts, func(i int) maelstrom.Node {
		cfg := cfg
		cfg.Rand = rand.New(rand.NewPCG(opts.Seed, uint64(i)))
		cfg.Log = slog.New(slog.NewTextHandler(t.Output(), nil))
		return &witness{Node: NewNode(cfg)}
	})
	if err != nil {
		t.Fatal(err)
	}
	if !r.Valid() {
		t.Errorf("random seed %d: %q", opts.Seed, r.Problems)
	}
	if s := r.Set; s != nil && (s.Stable != s.Attempted || s.Acknowledged != s.Attempted) {
		t.Errorf("random seed %d: %d of %d acknowledged, %d stable", opts.Seed, s.Acknowledged, s.Attempted, s.Stable)
	}
	return r
}

// show writes the figures of a run under go test -v.
func show(t *testing.T, name string, r *maelstrom.Result) {
	t.Helper()
	t.Logf("%-24s seed %d: %5.2f messages per request, stable %v, to the last node %v, %d cuts, %d bytes",
		name, r.Seed, r.MessagesPerOp(), r.Set.Latency, r.Spread, r.Cuts, r.Bytes)
}

// more is the least number of random seeds for each test: -seeds 200 takes minutes.
var more = flag.Uint64("seeds", 0, "least random seeds of each test")

// seeds runs a test for some random seeds.
func seeds(t *testing.T, count uint64, f func(t *testing.T, seed uint64)) {
	t.Parallel()
	for seed := uint64(1); seed <= max(count, *more); seed++ {
		f(t, seed)
	}
}

// The challenges of Gossip Glomers, with their parameters.
var (
	single    = maelstrom.Options{Nodes: 1, Rate: 10, TimeLimit: 20 * time.Second}
	several   = maelstrom.Options{Nodes: 5, Rate: 10, TimeLimit: 20 * time.Second}
	efficient = maelstrom.Options{Nodes: 25, Rate: 100, TimeLimit: 20 * time.Second, Latency: 100 * ms}
)

// The ways of running the node; README.md has them as flags.
var (
	plain    = Config{AckDelay: AckDelay, Compare: Compare}
	straight = Config{AckDelay: 30 * time.Second, Compare: Compare}
	fast     = Config{Batch: 300 * ms, AckDelay: AckDelay, Compare: Compare}
	thrifty  = Config{Batch: 1300 * ms, AckDelay: AckDelay, Compare: Compare}
	ways     = map[string]Config{"plain": plain, "straight": straight, "fast": fast, "thrifty": thrifty}
)

// with returns options with a random seed and faults.
func with(opts maelstrom.Options, seed uint64, faults ...func(*maelstrom.Options)) maelstrom.Options {
	opts.Seed = seed
	for _, f := range faults {
		f(&opts)
	}
	return opts
}

func partitioned(o *maelstrom.Options) { o.Partitions = true }
func lossy(o *maelstrom.Options)       { o.Loss = .05 }
func uneven(o *maelstrom.Options)      { o.Dist = "exponential" }

// 3a and 3b: one node, and five. All that was broadcast is read, once, as soon as it was
// acknowledged, since there is no latency.
func TestBroadcast3a3b(t *testing.T) {
	seeds(t, 3, func(t *testing.T, seed uint64) {
		a := simulate(t, with(single, seed), plain)
		if a.Messages != 0 || a.OK != a.Requests {
			t.Errorf("alone: %d messages, %d of %d requests ok", a.Messages, a.OK, a.Requests)
		}
		b := simulate(t, with(several, seed), plain)
		if b.OK != b.Requests || b.Spread.Max > 0 {
			t.Errorf("five: %d of %d requests ok, %v to the last node", b.OK, b.Requests, b.Spread)
		}
		show(t, "3b", b)
	})
}

// 3c: five nodes that are cut apart. Nothing is lost and nothing comes twice, however the
// node is run, also with 5 % of messages lost.
func TestBroadcast3c(t *testing.T) {
	for name, cfg := range ways {
		t.Run(name, func(t *testing.T) {
			seeds(t, 3, func(t *testing.T, seed uint64) {
				r := simulate(t, with(several, seed, partitioned), cfg)
				if r.OK != r.Requests || r.Cuts == 0 {
					t.Errorf("random seed %d: %d of %d requests ok, %d cuts", seed, r.OK, r.Requests, r.Cuts)
				}
				show(t, "3c", r)
				show(t, "3c, loss", simulate(t, with(several, seed, partitioned, lossy), cfg))
			})
		})
	}
}

// 3d without batching: each broadcast is one message to each of the 24 others and takes a
// single hop; everything else rides on these messages. Half of the requests, on average,
// are broadcasts: that makes twelve messages per request. The harness draws the requests,
// so the bound is for the mean of the random seeds.
func TestBroadcast3dUnbatched(t *testing.T) {
	sum, count := 0.0, 0
	seeds(t, 2, func(t *testing.T, seed uint64) {
		r := simulate(t, with(efficient, seed), straight)
		show(t, "3d, unbatched", r)
		if r.Set.Latency.Max > 110*ms || r.Spread.Max > 110*ms {
			t.Errorf("random seed %d: stable %v, to the last node %v; want at most 110 ms", seed, r.Set.Latency, r.Spread)
		}
		if most := 24*r.Set.Attempted + r.Requests/10; r.Messages > most {
			t.Errorf("random seed %d: %d messages for %d broadcasts, want at most %d", seed, r.Messages, r.Set.Attempted, most)
		}
		sum += r.MessagesPerOp()
		count++
	})
	if mean := sum / float64(count); mean > 12 {
		t.Errorf("%.2f messages per request, want at most 12", mean)
	}
}

// 3d and 3e with batching: within the latency limits of the challenge, both as
// clients see it and until the last node has a value.
func TestBroadcastBatched(t *testing.T) {
	for _, c := range []struct {
		name        string
		cfg         Config
		messages    float64
		median, max time.Duration
	}{
		{"3d", fast, 1.6, 400 * ms, 600 * ms},
		{"3e", thrifty, .8, 1000 * ms, 2000 * ms},
	} {
		t.Run(c.name, func(t *testing.T) {
			seeds(t, 2, func(t *testing.T, seed uint64) {
				r := simulate(t, with(efficient, seed), c.cfg)
				show(t, c.name+", batched", r)
				if r.MessagesPerOp() > c.messages {
					t.Errorf("random seed %d: %.2f messages per request, want at most %v", seed, r.MessagesPerOp(), c.messages)
				}
				if q := r.Set.Latency; q.P50 >= c.median || q.Max >= c.max {
					t.Errorf("random seed %d: stable latency %v, want below %v and %v", seed, q, c.median, c.max)
				}
				if q := r.Spread; q.Max >= c.max {
					t.Errorf("random seed %d: to the last node %v, want below %v", seed, q, c.max)
				}
			})
		})
	}
}

// The large cluster cut apart, with losses and uneven delays.
func TestFaultsLoseNothing(t *testing.T) {
	for name, cfg := range map[string]Config{"straight": straight, "fast": fast, "thrifty": thrifty} {
		t.Run(name, func(t *testing.T) {
			seeds(t, 1, func(t *testing.T, seed uint64) {
				show(t, "25 nodes, all faults", simulate(t, with(efficient, seed, partitioned, lossy, uneven), cfg))
			})
		})
	}
}

func TestOtherWorkloads(t *testing.T) {
	seeds(t, 2, func(t *testing.T, seed uint64) {
		for _, workload := range []string{"echo", "unique-ids", "g-set"} {
			opts := with(several, seed, partitioned, lossy)
			opts.Workload = workload
			if r := simulate(t, opts, plain); r.OK != r.Requests {
				t.Errorf("%s, random seed %d: %d of %d requests ok", workload, seed, r.OK, r.Requests)
			}
		}
	})
}
