package api

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/transport/mem"
	"github.com/hearsay-gossip/hearsay/typed"
)

// serveWork answers the topic "work" with a function: by HandleQueries if limit is 0, and otherwise by a method.
func serveWork(ctx context.Context, n *Node, limit int, work func(context.Context) error) {
	if limit == 0 {
		n.HandleQueries(ctx, "work", func(ctx context.Context, _ Question) ([]byte, error) { return nil, work(ctx) })
		return
	}
	typed.Method[int, int]{Topic: "work", Limit: limit}.Handle(ctx, n, func(ctx context.Context, _ int) (int, error) { return 0, work(ctx) })
}

func askForWork(ctx context.Context, from, to *Node, timeout time.Duration) (took time.Duration, err error) {
	_, took, err = requestIn(WithRequestTimeout(ctx, timeout), from, to, "work", []byte("0"))
	return took, err
}

func taking(d time.Duration) func(context.Context) error {
	return func(ctx context.Context) error {
		sleep.For(ctx, d)
		return ctx.Err()
	}
}

func TestAnOverloadedHandlerAnswersWhatItCanAndRefusesTheRestPromptly(t *testing.T) {
	testsize.Medium(t)
	const ms = time.Millisecond
	for _, c := range []struct {
		limit              int
		load               float64 // as a multiple of the capacity
		each, timeout, rtt time.Duration
		varies             bool // the times of the handler are drawn from an exponential distribution
	}{
		{load: 1.2, each: 20 * ms, timeout: 5000 * ms},
		{load: 1.1, each: 10 * ms, timeout: 1000 * ms},
		{load: 10, each: 50 * ms, timeout: 1000 * ms},
		{load: 3, each: 50 * ms, timeout: 200 * ms},
		{load: 2, each: 20 * ms, timeout: 1000 * ms, rtt: 300 * ms},
		{load: 3, each: 20 * ms, timeout: 2000 * ms, varies: true},
		{limit: 8, load: 1.2, each: 100 * ms, timeout: 1000 * ms},
		{limit: 8, load: 10, each: 400 * ms, timeout: 2000 * ms},
		{limit: 8, load: 3, each: 200 * ms, timeout: 3000 * ms, varies: true},
		{limit: 64, load: 2, each: 700 * ms, timeout: 1000 * ms},
	} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v, ctx := newVirtual(t), t.Context()
				v.network = mem.NewNetwork(mem.Options{Latency: func(_, _ netip.AddrPort) time.Duration { return max(c.rtt/2, ms/2) }})
				nodes := []*Node{v.start(1, defaultTiming), v.start(2, defaultTiming)}
				time.Sleep(time.Minute)
				var mu sync.Mutex
				random, arrivals := rand.New(rand.NewPCG(1, 1)), rand.New(rand.NewPCG(2, 2))
				begun, span := time.Now(), max(20*time.Second, 8*c.timeout)
				var useful atomic.Int64 // how much of the span the handler has spent on runs that were in time
				serveWork(ctx, nodes[1], c.limit, func(ctx context.Context) error {
					d := c.each
					if c.varies {
						mu.Lock()
						d = time.Duration(random.ExpFloat64() * float64(d))
						mu.Unlock()
					}
					if sleep.For(ctx, d) {
						useful.Add(int64(max(d-max(time.Since(begun)-span, 0), 0)))
					}
					return ctx.Err()
				})

				slots := float64(max(c.limit, 1))
				var answered, refused, slow, failed atomic.Int32
				var calls sync.WaitGroup
				for time.Since(begun) < span {
					calls.Go(func() {
						switch took, err := askForWork(ctx, nodes[0], nodes[1], c.timeout); {
						case err == nil:
							answered.Add(1)
						case !errors.Is(err, ErrHandlerBusy):
							failed.Add(1)
						case took > c.rtt+c.timeout/10:
							slow.Add(1)
						default:
							refused.Add(1)
						}
					})
					time.Sleep(time.Duration(arrivals.ExpFloat64() * float64(c.each) / slots / c.load))
				}
				calls.Wait()
				share := float64(useful.Load()) / float64(span) / slots
				t.Logf("%.0f%% of the capacity: %d answered, %d refused promptly, %d refused later, %d failed",
					100*share, answered.Load(), refused.Load(), slow.Load(), failed.Load())
				if share < 0.9 || failed.Load() > answered.Load()/100 || slow.Load() > refused.Load()/5 {
					t.Error("want 90% of the capacity, few late refusals, and next to no other errors")
				}
			})
		})
	}
}

func defaultTiming(c *Config) { c.Timing = Config{}.Timing }

// The queue holds two thirds of the timeout for a long time, and the first run is slow, but nothing need be refused.
func TestABurstThatFitsIntoItsTimeoutIsAnswered(t *testing.T) {
	for _, limit := range []int{0, 4} {
		synctest.Test(t, func(t *testing.T) {
			nodes, ctx := newVirtual(t).cluster(2), t.Context()
			var runs atomic.Int32
			serveWork(ctx, nodes[1], limit, func(ctx context.Context) error {
				if runs.Add(1) == 1 {
					return taking(500 * time.Millisecond)(ctx) // it fills a cache
				}
				return taking(20 * time.Millisecond)(ctx)
			})
			var callers sync.WaitGroup
			for range 160 * max(limit, 1) {
				callers.Go(func() {
					for range 2 {
						if took, err := askForWork(ctx, nodes[0], nodes[1], QueryTimeout); err != nil {
							t.Errorf("limit %d: %v after %v", limit, err, took)
						}
					}
				})
			}
			callers.Wait()
		})
	}
}

func TestRetriesDoNotKeepAHandlerDownAfterAStall(t *testing.T) {
	testsize.Medium(t)
	for _, limit := range []int{0, 4} {
		synctest.Test(t, func(t *testing.T) {
			nodes, ctx := newVirtual(t).cluster(2), t.Context()
			begun, each := time.Now(), 20*time.Millisecond*time.Duration(max(limit, 1))
			const stallBegins, stallEnds, end = 3 * time.Second, 9 * time.Second, 30 * time.Second
			serveWork(ctx, nodes[1], limit, func(context.Context) error {
				if at := time.Since(begun); at > stallBegins {
					time.Sleep(stallEnds - at)
				}
				time.Sleep(each)
				return nil
			})
			var answered, timeouts atomic.Int32 // answered counts the three seconds after the stall
			var calls sync.WaitGroup
			for time.Since(begun) < end {
				calls.Go(func() {
					isLast := time.Since(begun) > end-5*time.Second
					for range 4 {
						_, err := askForWork(ctx, nodes[0], nodes[1], time.Second)
						switch at := time.Since(begun); {
						case err == nil && at > stallEnds && at <= stallEnds+3*time.Second:
							answered.Add(1)
						case err != nil && isLast:
							t.Errorf("limit %d: %v at %v", limit, err, at)
						case errors.Is(err, context.DeadlineExceeded):
							timeouts.Add(1)
						}
						if err == nil {
							return
						}
						time.Sleep(100 * time.Millisecond)
					}
				})
				time.Sleep(25 * time.Millisecond) // 80% of the capacity
			}
			calls.Wait()
			if answered.Load() < 3*40 || int(timeouts.Load()) > max(limit, 1) {
				t.Errorf("limit %d: %d answers after the stall for 120 new requests, and %d timeouts", limit, answered.Load(), timeouts.Load())
			}
		})
	}
}

// The handler's capacity is that of a lock inside it, and not that of its limit.
func TestAMethodWithABottleneckAnswersWhatItCan(t *testing.T) {
	testsize.Medium(t)
	for _, c := range []struct {
		each          time.Duration
		load          float64
		ignoresCancel bool
	}{{20 * time.Millisecond, 1.2, false}, {50 * time.Millisecond, 10, false}, {50 * time.Millisecond, 3, true}, {150 * time.Millisecond, 5, false}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				nodes, ctx := newVirtual(t).cluster(2), t.Context()
				lock := make(chan struct{}, 1)
				serveWork(ctx, nodes[1], 64, func(ctx context.Context) error {
					if c.ignoresCancel {
						ctx = context.WithoutCancel(ctx)
					}
					select {
					case lock <- struct{}{}:
						defer func() { <-lock }()
						return taking(c.each)(ctx)
					case <-ctx.Done():
						return ctx.Err()
					}
				})
				const learning, span = 15 * time.Second, 30 * time.Second
				var early, answered, timeouts atomic.Int32
				var calls sync.WaitGroup
				for begun := time.Now(); time.Since(begun) < learning+span; time.Sleep(time.Duration(float64(c.each) / c.load)) {
					calls.Go(func() {
						isEarly := time.Since(begun) < learning
						switch _, err := askForWork(ctx, nodes[0], nodes[1], time.Second); {
						case err == nil && isEarly:
							early.Add(1)
						case err == nil:
							answered.Add(1)
						case !isEarly && !errors.Is(err, ErrHandlerBusy):
							timeouts.Add(1)
						}
					})
				}
				calls.Wait()
				time.Sleep(10 * time.Second)
				capacity := int32(span / c.each)
				t.Logf("first %d of %d possible answers, then %d of %d, and %d timeouts", early.Load(), learning/c.each, answered.Load(), capacity, timeouts.Load())
				if answered.Load() < capacity*9/10 || timeouts.Load() > capacity/100 {
					t.Error("want 90% of the capacity, and next to no timeouts")
				}
			})
		})
	}
}

// These are the programs that a lower limit could hurt.
func TestAMethodKeepsItsLimitUnlessItsCallsSlowEachOtherDown(t *testing.T) {
	for name, takes := range map[string]func(call int, at time.Duration) time.Duration{
		"long polls":              func(int, time.Duration) time.Duration { return 950 * time.Millisecond },
		"half of the calls hang":  func(call int, _ time.Duration) time.Duration { return time.Duration(call%2) * time.Hour },
		"all have hung for a bit": func(_ int, at time.Duration) time.Duration { return max(100*time.Millisecond, 8*time.Second-at) },
		"slow ones have hung":     func(_ int, at time.Duration) time.Duration { return max(700*time.Millisecond, 3*time.Second-at) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				nodes, ctx, begun := newVirtual(t).cluster(2), t.Context(), time.Now()
				var runs atomic.Int32
				serveWork(ctx, nodes[1], 16, func(ctx context.Context) error { return taking(takes(int(runs.Add(1)), time.Since(begun)))(ctx) })
				var callers sync.WaitGroup
				for range 14 {
					callers.Go(func() {
						for time.Since(begun) < 12*time.Second {
							_, err := askForWork(ctx, nodes[0], nodes[1], time.Second)
							if at := time.Since(begun); errors.Is(err, ErrHandlerBusy) && at > 9*time.Second {
								t.Errorf("%v at %v", err, at)
								return
							}
							time.Sleep(50 * time.Millisecond)
						}
					})
				}
				callers.Wait()
			})
		})
	}
}
