package workload

import (
	"context"
	"flag"
	"fmt"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

// latency broadcasts from random nodes, one message at a time.
type latency struct {
	broadcasts uint
	idle       time.Duration // measured before, and taken off the cost
	pause      time.Duration // mean before a message, so that it meets the timers of nodes at any moment
	drain      time.Duration // counted after the last message, while copies are still sent
}

// Latency measures how long a message takes to all nodes, and what it costs.
func Latency() harness.Workload {
	l := &latency{pause: 100 * time.Millisecond, drain: 2 * time.Second}
	return messages(harness.Workload{
		Name: "latency", About: "many nodes in one process, single broadcasts: time to all nodes, copies and bytes", Nodes: []int{100, 200}, Runs: 5,
		Flags: func(flags *flag.FlagSet) {
			flags.UintVar(&l.broadcasts, "broadcasts", 20, "messages of each run")
			flags.DurationVar(&l.idle, "idle", 3*time.Second, "how long to measure the idle cluster before")
		},
	}, func(harness.Job) work { return l.run })
}

func (l *latency) run(ctx context.Context, s *session, f *harness.Figures) error {
	idle, err := s.during(func() error { return harness.Sleep(ctx, l.idle) })
	if err != nil {
		return err
	}
	t := s.phase(int(l.broadcasts))
	use, err := s.during(func() error {
		for i := range t.messages {
			if err := harness.Sleep(ctx, l.pause/2+time.Duration(s.rand.Int64N(int64(l.pause)+1))); err != nil {
				return err
			}
			if s.send(ctx, t, i, s.rand.IntN(s.nodes), time.Since(t.began)) {
				t.await(ctx, s.timeout, func() bool { return t.everywhere(i) })
			}
		}
		return harness.Sleep(ctx, l.drain)
	})
	for _, share := range []float64{0.5, 0.99, 1} {
		var times []time.Duration
		for i := range t.messages {
			if t.messages[i].accepted() {
				times = append(times, harness.Quantile(t.latencies(i), s.nodes-1, share, s.timeout))
			}
		}
		f.Millis(fmt.Sprintf("to %.0f %% of the nodes", 100*share), harness.Quantile(times, len(times), 0.5, s.timeout))
	}
	o, spans := t.outcome(), harness.Per(use.seconds, idle.seconds)
	f.Add("copies a node", "", harness.Per(use.copies, (s.nodes-1)*o.Broadcasts))
	f.Add("datagrams a node", "", harness.Per(use.packets-spans*idle.packets, s.nodes*o.Broadcasts))
	f.Add("traffic a node", "B", harness.Per(use.bytes-spans*idle.bytes, s.nodes*o.Broadcasts))
	o.note(f)
	return err
}
