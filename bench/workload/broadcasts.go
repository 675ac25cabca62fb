package workload

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"math"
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

// rate raises the rate of one sender step by step.
type rate struct {
	rates []int
	hold  time.Duration
}

const (
	// sender is not the seed, which in some systems has more connections than others.
	sender = 1
	// A system keeps up with a rate if it accepts this share of it, and p99 is within p99Max.
	acceptedMin = 0.95
	p99Max      = time.Second
)

// Rate finds the highest rate of messages that a system carries.
func Rate() harness.Workload {
	r := &rate{rates: []int{20, 35, 100, 300, 1000, 3000, 5000, 10000, 20000, 30000}}
	return messages(harness.Workload{
		Name: "rate", About: "many nodes in one process, one sender: the highest rate at which all arrives", Nodes: []int{100}, Runs: 5,
		Flags: func(flags *flag.FlagSet) {
			harness.Numbers(flags, &r.rates, "rates", "messages a second of the steps", 1)
			flags.DurationVar(&r.hold, "hold", 4*time.Second, "length of a step")
		},
	}, func(harness.Job) work { return r.run })
}

// run ends when the system does not keep up. A step that only loses messages does not end it.
func (r *rate) run(ctx context.Context, s *session, f *harness.Figures) error {
	var whole, kept int
	var steps harness.Figures
	for _, rate := range r.rates {
		t := s.phase(int(math.Ceil(float64(rate) * r.hold.Seconds())))
		use, err := s.during(func() error { return s.offer(ctx, t, rate, func() int { return sender }) })
		if err != nil {
			return err
		}
		p99 := s.p99(ctx, t)
		o, at := t.outcome(), fmt.Sprintf("at %d/s: ", rate)
		steps.Millis(at+"p99", p99)
		steps.Count(at+"missed by some node", o.Missed)
		if o.Refused > 0 || p99 > p99Max || harness.Per(o.Broadcasts, use.seconds) < acceptedMin*float64(rate) {
			break
		}
		if whole == kept && o.Missed == 0 {
			whole = rate
		}
		kept = rate
	}
	f.Add("all arrives", "/s", float64(whole))
	f.Add("keeps up", "/s", float64(kept))
	*f = append(*f, steps...)
	return nil
}

// loss broadcasts from random nodes at a rate that the system keeps up with.
type loss struct {
	rate int
	span time.Duration
}

// Loss counts the messages that never reach some node.
func Loss() harness.Workload {
	var rate uint
	var span time.Duration
	return messages(harness.Workload{
		Name: "loss", About: "many broadcasts from random nodes: how many miss a node", Nodes: []int{8, 32, 100}, Runs: 1,
		Flags: func(flags *flag.FlagSet) {
			flags.UintVar(&rate, "rate", 0, "messages a second (default: 500 for up to 32 nodes of hearsay, otherwise 10)")
			flags.DurationVar(&span, "for", 0, "how long to send (default: 20s for up to 32 nodes of hearsay, otherwise 50s)")
		},
	}, func(j harness.Job) work {
		l := loss{10, 50 * time.Second}
		if j.System == "hearsay" && j.Nodes <= 32 { // more nodes would overload two CPUs
			l = loss{500, 20 * time.Second}
		}
		return loss{cmp.Or(int(rate), l.rate), cmp.Or(max(span, 0), l.span)}.run
	})
}

func (l loss) run(ctx context.Context, s *session, f *harness.Figures) error {
	t := s.phase(int(float64(l.rate) * l.span.Seconds()))
	err := s.offer(ctx, t, l.rate, func() int { return s.rand.IntN(s.nodes) })
	f.Add("rate", "/s", float64(l.rate))
	f.Millis("p99", s.p99(ctx, t))
	t.outcome().note(f)
	return err
}
