package api

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/typed"
)

// startup is a time after which a node that has joined no longer lets requests wait for its handlers.
const startup = 5 * time.Second

func TestARequestWaitsForTheHandlerOfAStartingMember(t *testing.T) {
	for name, register := range map[string]func(context.Context, *Node){
		"HandleQueries": func(ctx context.Context, n *Node) { serveWork(ctx, n, 0, taking(0)) },
		"a method":      func(ctx context.Context, n *Node) { serveWork(ctx, n, 1, taking(0)) },
		"Questions": func(ctx context.Context, n *Node) {
			for q := range n.Questions(ctx, "work") {
				_ = n.Answer(ctx, q, nil)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				nodes, ctx := newVirtual(t).cluster(2), t.Context()
				time.AfterFunc(time.Second, func() { nodes[1].HandleQueries(ctx, "other", echoing) })
				time.AfterFunc(2*time.Second, func() { register(ctx, nodes[1]) })
				if took, err := askForWork(ctx, nodes[0], nodes[1], QueryTimeout); err != nil || took > 2100*time.Millisecond {
					t.Errorf("%v after %v", err, took)
				}
			})
		})
	}
}

func TestARequestThatFindsNoHandlerAtAStartingMemberIsRefusedInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newVirtual(t).cluster(2)
		for _, c := range []struct{ timeout, least, most time.Duration }{
			{time.Second, 700 * time.Millisecond, 800 * time.Millisecond}, // shortly before the deadline
			{time.Minute, 2 * time.Second, 3 * time.Second},               // at the end of the start
			{time.Minute, 0, 10 * time.Millisecond},
		} {
			if took, err := askForWork(t.Context(), nodes[0], nodes[1], c.timeout); !errors.Is(err, ErrNoHandler) || took < c.least || took > c.most {
				t.Errorf("%+v: %v after %v", c, err, took)
			}
		}
	})
}

func TestAGracefulStopDeliversLargeAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes, ctx := newVirtual(t).cluster(3), t.Context()
		const count, size = 16, 500_000
		questions := nodes[2].Questions(ctx, "report")
		var calls sync.WaitGroup
		for i := range count {
			calls.Go(func() {
				if answer, _, err := requestIn(ctx, nodes[i%2], nodes[2], "report", nil); len(answer) != size {
					t.Errorf("%d bytes, %v", len(answer), err)
				}
			})
		}
		left := count
		for q := range questions {
			if err := nodes[2].Answer(ctx, q, make([]byte, size)); err != nil {
				t.Error(err)
			}
			if left--; left == 0 {
				break
			}
		}
		if err := nodes[2].Shutdown(ctx); err != nil {
			t.Error(err)
		}
		calls.Wait()
	})
}

// More requests wait than can run before the stop's deadline, and further ones arrive all the time.
func TestAGracefulStopAnswersEachRequestThatRunsAndRefusesTheOthers(t *testing.T) {
	for _, c := range []struct {
		limit int
		each  time.Duration
		runs  int32
	}{{0, time.Second, 3}, {0, 2 * time.Second, 1}, {4, time.Second, 12}} {
		synctest.Test(t, func(t *testing.T) {
			nodes, ctx := newVirtual(t).cluster(2), t.Context()
			var runs, answered atomic.Int32
			serveWork(ctx, nodes[1], c.limit, func(ctx context.Context) error {
				runs.Add(1)
				return taking(c.each)(ctx)
			})
			var calls sync.WaitGroup
			for i := range 40 {
				calls.Go(func() {
					time.Sleep(time.Duration(max(i-20, 0)) * 50 * time.Millisecond)
					_, err := askForWork(ctx, nodes[0], nodes[1], time.Minute)
					if err == nil {
						answered.Add(1)
					} else if !errors.Is(err, ErrHandlerBusy) {
						t.Errorf("%+v: %v", c, err)
					}
				})
			}
			time.Sleep(10 * time.Millisecond)
			if err := nodes[1].Shutdown(ctx); err != nil {
				t.Error(err)
			}
			calls.Wait()
			if runs.Load() != c.runs || answered.Load() != c.runs {
				t.Errorf("%+v: %d runs, %d answers", c, runs.Load(), answered.Load())
			}
		})
	}
}

// A signal ends the context of a program, which then runs its deferred Shutdown.
func TestARunningMethodCanWriteAndCallWhileItsNodeStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newVirtual(t).cluster(3)
		ctx, signal := context.WithCancel(t.Context())
		nodes[2].HandleQueries(t.Context(), "echo", echoing)
		serveWork(ctx, nodes[1], 1, func(ctx context.Context) error {
			time.Sleep(2 * time.Second)
			_, _, asked := requestIn(ctx, nodes[1], nodes[2], "echo", nil)
			_, wrote := nodes[1].Facts("jobs").Put(ctx, "last", "done")
			return errors.Join(asked, wrote)
		})
		var stop sync.WaitGroup
		stop.Go(func() {
			time.Sleep(time.Second)
			signal()
			if err := nodes[1].Shutdown(ctx); err != nil {
				t.Error(err)
			}
		})
		if _, err := askForWork(t.Context(), nodes[0], nodes[1], QueryTimeout); err != nil {
			t.Error(err)
		}
		stop.Wait()
		if _, found := nodes[0].Facts("jobs").Get("last"); !found {
			t.Error("the handler's write is lost")
		}
	})
}

func TestAStopWaitsForAHandlerOnlyUntilItsDeadline(t *testing.T) {
	for _, c := range []struct {
		limit time.Duration
		want  error
	}{{leaveWait, ErrUndelivered}, {time.Minute, nil}} {
		synctest.Test(t, func(t *testing.T) {
			nodes := newVirtual(t).cluster(2)
			slow := typed.Method[int, int]{Topic: "work"}
			slow.Handle(t.Context(), nodes[1], func(ctx context.Context, _ int) (int, error) { return 0, taking(20 * time.Second)(ctx) })
			result := make(chan error, 1)
			go func() {
				_, err := askForWork(t.Context(), nodes[0], nodes[1], time.Hour)
				result <- err
			}()
			time.Sleep(time.Second)
			ctx, cancel := context.WithTimeout(t.Context(), c.limit)
			defer cancel()
			report, err := nodes[1].Leave(ctx)
			if !errors.Is(err, c.want) || ctx.Err() != nil || report.Acked != 1 {
				t.Errorf("%v: %+v, %v", c.limit, report, errors.Join(err, ctx.Err()))
			}
			if err := <-result; errors.Is(err, ErrGone) != (c.want != nil) {
				t.Errorf("%v: the caller got %v", c.limit, err)
			}
		})
	}
}
