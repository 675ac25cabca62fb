package benchcluster

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
)

// ErrOptions is wrapped by every error about a measurement that cannot be
// made as asked.
var ErrOptions = errors.New("invalid options")

// Options say how large and how long a measurement is. Every field is
// required except Settle.
type Options struct {
	Nodes    int           // at least 2
	Patience time.Duration // the longest wait for full views, and for the news of a crash
	Poll     time.Duration // how often to look for full views: the resolution of full_s
	Settle   time.Duration // between full views and the idle phase; may be 0
	Idle     time.Duration // length of the idle phase
}

// Validate returns everything that is wrong with o, joined.
func (o Options) Validate() error {
	var errs []error
	if o.Nodes < 2 {
		errs = append(errs, fmt.Errorf("%w: %d nodes, need 2 or more", ErrOptions, o.Nodes))
	}
	for _, d := range []struct {
		name  string
		value time.Duration
		least time.Duration
	}{
		{"patience", o.Patience, 1},
		{"poll", o.Poll, 1},
		{"settle", o.Settle, 0},
		{"idle", o.Idle, 1},
	} {
		if d.value < d.least {
			errs = append(errs, fmt.Errorf("%w: %s of %s is too short", ErrOptions, d.name, d.value))
		}
	}
	return errors.Join(errs...)
}

// Run starts c, measures it as o says, and closes it, also after an error. It
// leaves Library, Version and Sealed to the caller. A cluster that never gets
// full views is a result, not an error: FullOK is false and the remaining
// phases are measured all the same.
func Run(ctx context.Context, c Cluster, o Options) (result Result, err error) {
	if err := o.Validate(); err != nil {
		return Result{}, err
	}
	defer func() { err = errors.Join(err, c.Close()) }()

	result.Nodes = o.Nodes
	heap := liveHeap()
	goroutines := runtime.NumGoroutine()

	if err := join(ctx, c, o, &result); err != nil {
		return Result{}, fmt.Errorf("join %d nodes: %w", o.Nodes, err)
	}
	if !sleep.For(ctx, o.Settle) {
		return Result{}, fmt.Errorf("settle %d nodes: %w", o.Nodes, ctx.Err())
	}
	result.SettleSeconds = o.Settle.Seconds()
	if err := idle(ctx, c, o, &result); err != nil {
		return Result{}, fmt.Errorf("idle %d nodes: %w", o.Nodes, err)
	}

	result.FalseDeaths = c.FalseDeaths()
	result.FullAfter = c.Full()
	result.GoroutinesPerNode = per(runtime.NumGoroutine()-goroutines, o.Nodes)
	result.RSSBytes = resident()
	result.HeapBytesPerNode = per(int64(liveHeap())-int64(heap), o.Nodes)
	if err := crash(ctx, c, o, &result); err != nil {
		return Result{}, fmt.Errorf("crash one of %d nodes: %w", o.Nodes, err)
	}
	return result, nil
}

// join runs the first phase and fills in its fields.
func join(ctx context.Context, c Cluster, o Options, r *Result) error {
	start, err := take(c)
	if err != nil {
		return err
	}
	patience, cancel := context.WithTimeout(ctx, o.Patience)
	defer cancel()

	// NB: the nodes get the outer context. When patience runs out they may
	// go on joining while the later phases are measured.
	if err := c.Start(ctx, o.Nodes); err != nil {
		return err
	}
	r.FullOK = await(patience, c.Full, o.Poll)
	if err := ctx.Err(); err != nil {
		return err
	}
	end, err := take(c)
	if err != nil {
		return err
	}
	sent := end.traffic.Sub(start.traffic)
	r.FullSeconds = end.at.Sub(start.at).Seconds()
	r.JoinCPUSeconds = (end.cpu - start.cpu).Seconds()
	r.JoinPacketsPerNode = per(sent.Packets, o.Nodes)
	r.JoinBytesPerNode = per(sent.Bytes, o.Nodes)
	r.JoinStreamBytesPerNode = per(sent.StreamBytes, o.Nodes)
	return nil
}

// idle runs the phase in which nothing happens and fills in its rates.
func idle(ctx context.Context, c Cluster, o Options, r *Result) error {
	// Memory is read outside of the two readings, so that the collections it
	// takes are not billed to the nodes.
	before := collect()
	start, err := take(c)
	if err != nil {
		return err
	}
	if !sleep.For(ctx, o.Idle) {
		return ctx.Err()
	}
	end, err := take(c)
	if err != nil {
		return err
	}
	after := collect()

	elapsed := end.at.Sub(start.at).Seconds()
	nodeSeconds := elapsed * float64(o.Nodes)
	sent := end.traffic.Sub(start.traffic)
	r.IdleSeconds = elapsed
	r.PacketsPerNodeSecond = per(sent.Packets, nodeSeconds)
	r.BytesPerNodeSecond = per(sent.Bytes, nodeSeconds)
	r.StreamBytesPerNodeSecond = per(sent.StreamBytes, nodeSeconds)
	r.CPUMicrosPerNodeSecond = per((end.cpu - start.cpu).Microseconds(), nodeSeconds)
	r.AllocsPerPacket = per(after.objects-before.objects, sent.Packets)
	r.AllocBytesPerPacket = per(after.bytes-before.bytes, sent.Packets)
	return nil
}

// crash runs the last phase: one node ends without a goodbye.
func crash(ctx context.Context, c Cluster, o Options, r *Result) error {
	c.Noticed() // the first call may build indexes, which is slow while all nodes spread the news
	start := time.Now()
	if err := c.Kill(); err != nil {
		return err
	}
	patience, cancel := context.WithTimeout(ctx, o.Patience)
	defer cancel()
	r.CrashOK = await(patience, c.Noticed, o.Poll)
	r.CrashSeconds = time.Since(start).Seconds()
	return ctx.Err()
}

// await polls until something is true (true) or ctx ends (false).
func await(ctx context.Context, isTrue func() bool, poll time.Duration) bool {
	for !isTrue() {
		if !sleep.For(ctx, poll) {
			return false
		}
	}
	return true
}

// Together calls do with each number below count, all at the same time, and joins the errors.
func Together(count int, do func(i int) error) error {
	errs := make([]error, count)
	var running sync.WaitGroup
	for i := range count {
		running.Go(func() { errs[i] = do(i) })
	}
	running.Wait()
	return errors.Join(errs...)
}

// per divides; the result is 0 if both are 0.
func per[N, D int | int64 | uint64 | float64](amount N, share D) float64 {
	if share == 0 {
		return 0
	}
	return float64(amount) / float64(share)
}
