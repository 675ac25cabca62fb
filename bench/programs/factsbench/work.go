package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hearsay-gossip/hearsay/internal/lab/loopback"
)

// job is one kind of measurement.
type job struct {
	Work  string        `json:"work"`
	Nodes int           `json:"nodes"`
	Keys  int           `json:"keys"`
	For   time.Duration `json:"for"` // how long to rest, to write, or to be away
	// Forget is when dskit forgets a deletion, if not after its usual 30 s.
	Forget time.Duration `json:"forget"`
}

// name returns the job as a row of the table.
func (j job) name() string {
	switch j.Work {
	case workJoin:
		return fmt.Sprintf("a node joins %d keys", j.Keys)
	case workIdle:
		return fmt.Sprintf("%d nodes rest with %d keys", j.Nodes, j.Keys)
	case workWrite:
		return fmt.Sprintf("%d nodes, %d writes a second", j.Nodes, writeRate)
	}
	return fmt.Sprintf("a key is deleted while a node is away for %s", j.For)
}

// The kinds of work.
const (
	workJoin   = "join"
	workIdle   = "idle"
	workWrite  = "write"
	workDelete = "delete"
)

const (
	writeRate = 100 // a second, by the whole cluster
	// followEvery is of how many writes one is followed to all nodes.
	followEvery = 10
	// patience is how long anything may take that should happen.
	patience = 15 * time.Minute
	// To look at a key costs less than a microsecond, to count 100,000 some milliseconds.
	lookEvery, countEvery = 2 * time.Millisecond, 50 * time.Millisecond
	// settle is left for the rumors of what came before.
	settle = 10 * time.Second
)

// jobs returns all measurements, or a tenth of them.
func jobs(quick bool) []job {
	if quick {
		return []job{
			{Work: workJoin, Nodes: 2, Keys: 1_000},
			{Work: workIdle, Nodes: 3, Keys: 1_000, For: 5 * time.Second},
			{Work: workWrite, Nodes: 4, Keys: 100, For: 5 * time.Second},
			{Work: workDelete, Nodes: 2, Keys: 1, For: 5 * time.Second, Forget: time.Second},
		}
	}
	return []job{
		{Work: workJoin, Nodes: 2, Keys: 10_000},
		{Work: workJoin, Nodes: 2, Keys: 100_000},
		{Work: workIdle, Nodes: 3, Keys: 10_000, For: time.Minute},
		{Work: workWrite, Nodes: 16, Keys: 1_000, For: 30 * time.Second},
		{Work: workDelete, Nodes: 2, Keys: 1, For: 75 * time.Second},
	}
}

// result is what a job took. Times are in seconds.
type result struct {
	Seconds   float64 `json:"seconds"`   // join: until all keys are there; delete: until both nodes agree
	Bytes     float64 `json:"bytes"`     // on the wire with all headers; idle and write: a second
	Processor float64 `json:"processor"` // of all nodes; idle and write: a second
	Median    float64 `json:"median"`    // write: until all nodes have it
	P99       float64 `json:"p99"`
	Readable  float64 `json:"readable"` // delete: how long the key could still be read where it was deleted
	Returned  bool    `json:"returned"` // delete: it was there again in the end
}

// do makes a measurement in the network of this process.
func (j job) do(ctx context.Context, s system) (r result, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	c := &cluster{system: s, forget: j.Forget}
	defer c.close()
	if _, err := c.add(ctx); err != nil {
		return r, err
	}
	if err := c.load(ctx, j.Keys); err != nil {
		return r, err
	}
	if j.Work == workJoin {
		return measure(func(r *result) error {
			start := time.Now()
			err := c.fill(ctx, j)
			r.Seconds = time.Since(start).Seconds()
			return err
		})
	}
	if err := c.fill(ctx, j); err != nil {
		return r, err
	}
	pause(ctx, settle)
	switch j.Work {
	case workIdle:
		r, err = measure(func(*result) error { pause(ctx, j.For); return nil })
	case workWrite:
		r, err = measure(func(r *result) error { return c.write(ctx, j, r) })
	case workDelete:
		return measure(func(r *result) error { return c.deleteApart(ctx, j, r) })
	}
	r.Bytes, r.Processor = r.Bytes/j.For.Seconds(), r.Processor/j.For.Seconds()
	return r, err
}

// measure counts what work takes.
func measure(work func(*result) error) (r result, err error) {
	cost, err := loopback.Measure(func() error { return work(&r) })
	r.Bytes, r.Processor = float64(cost.Bytes), cost.Processor.Seconds()
	return r, err
}

// fill adds the other nodes, and waits until all have all keys.
func (c *cluster) fill(ctx context.Context, j job) error {
	for len(c.nodes) < j.Nodes {
		if _, err := c.add(ctx); err != nil {
			return err
		}
	}
	return c.until(ctx, countEvery, "all nodes have all keys", func(n node) bool { return n.Keys() >= j.Keys })
}

// write has random nodes change random keys, and follows some of the writes.
func (c *cluster) write(ctx context.Context, j job, r *result) error {
	chance := rand.New(rand.NewPCG(1, 2))
	ticks := time.NewTicker(time.Second / writeRate)
	defer ticks.Stop()
	var following errgroup.Group
	times := make([]float64, int(j.For.Seconds()*writeRate)/followEvery)
	for i := range len(times) * followEvery {
		<-ticks.C
		// Values rise, so a node with a later one needs no earlier one.
		k, v := key(chance.IntN(j.Keys)), value(j.Keys+i)
		start := time.Now()
		if err := c.nodes[chance.IntN(len(c.nodes))].Put(ctx, k, v); err != nil {
			return err
		}
		if i%followEvery > 0 {
			continue
		}
		following.Go(func() error {
			err := c.until(ctx, lookEvery, "all nodes have a write", func(n node) bool { got, _ := n.Get(k); return got >= v })
			times[i/followEvery] = time.Since(start).Seconds()
			return err
		})
	}
	err := following.Wait()
	slices.Sort(times)
	r.Median, r.P99 = times[len(times)/2], times[len(times)*99/100]
	return err
}

// deleteApart deletes a key while the other node is cut off, for longer than dskit
// remembers deletions, and then reads the key on both.
func (c *cluster) deleteApart(ctx context.Context, j job, r *result) error {
	if err := loopback.Up(false); err != nil {
		return err
	}
	here, away := c.nodes[0], c.nodes[1]
	start := time.Now()
	if err := here.Delete(ctx, key(0)); err != nil {
		return err
	}
	has := func(n node) bool { _, ok := n.Get(key(0)); return ok }
	if err := until(ctx, lookEvery, "a deleted key is gone", func() bool { return !has(here) }); err != nil {
		return err
	}
	r.Readable = time.Since(start).Seconds()
	pause(ctx, j.For-time.Since(start))
	if err := loopback.Up(true); err != nil {
		return err
	}
	start = time.Now()
	err := until(ctx, lookEvery, "both nodes agree", func() bool { return has(here) == has(away) })
	r.Seconds = time.Since(start).Seconds()
	pause(ctx, settle)
	r.Returned = has(here)
	return err
}

// until waits until something holds for each node.
func (c *cluster) until(ctx context.Context, every time.Duration, what string, holds func(node) bool) error {
	for _, n := range c.nodes {
		if err := until(ctx, every, what, func() bool { return holds(n) }); err != nil {
			return err
		}
	}
	return nil
}

func until(ctx context.Context, every time.Duration, what string, holds func() bool) error {
	ticks := time.NewTicker(every)
	defer ticks.Stop()
	for !holds() {
		select {
		case <-ctx.Done():
			return fmt.Errorf("wait until %s: %w", what, ctx.Err())
		case <-ticks.C:
		}
	}
	return nil
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
