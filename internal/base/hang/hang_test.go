package hang

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func forever(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

func TestAwaitEndsWhenAnOperationHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w Watch
		begun := time.Now()
		go func() {
			for range 5 { // slow, but with progress
				end := w.Begin("write a")
				time.Sleep(Limit - time.Second)
				end()
			}
			w.Begin("sync a")
		}()
		err := w.Await(t.Context(), forever)
		if took := time.Since(begun); !errors.Is(err, ErrHung) || err.Error() != "sync a hangs" || took != 5*(Limit-time.Second)+Limit {
			t.Errorf("after %v: %v", took, err)
		}
		begun = time.Now()
		if err := w.Await(t.Context(), forever); !errors.Is(err, ErrHung) || time.Since(begun) != 0 || w.Err() == nil {
			t.Errorf("the next caller waited for %v: %v", time.Since(begun), err)
		}
	})
}

func TestAwaitPassesOnOtherOutcomes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w Watch
		if err := w.Await(t.Context(), func(context.Context) error { return nil }); err != nil {
			t.Error(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := w.Await(ctx, forever); !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
	})
}

func TestRunWaitsOnlyWhileOperationsMakeProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w Watch
		errLast := errors.New("last")
		for each, want := range map[time.Duration]error{Limit - time.Second: errLast, Limit + time.Second: ErrHung} {
			err := w.Run(func() error {
				for range 2 {
					end := w.Begin("write")
					time.Sleep(each)
					end()
				}
				return errLast
			})
			if !errors.Is(err, want) {
				t.Errorf("operations of %v give %v, want %v", each, err, want)
			}
			time.Sleep(2 * each)
		}
	})
}

func TestCallsDoNotOvertakeOneThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w Watch
		thaw, calls := make(chan struct{}), 0
		f := func() error { <-thaw; calls++; return nil }
		begun := time.Now()
		for range 3 {
			if err := w.Do("save", f); !errors.Is(err, ErrHung) || time.Since(begun) != Limit {
				t.Errorf("after %v: %v", time.Since(begun), err)
			}
		}
		if err := w.Do("other", func() error { return nil }); err != nil {
			t.Error(err)
		}
		close(thaw)
		synctest.Wait()
		if err := errors.Join(w.Err(), w.Do("save", f)); err != nil || calls != 2 {
			t.Errorf("%d calls: %v", calls, err)
		}
	})
}

func TestLatestReturnsTheLastValueWhileReadsHang(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w Watch
		values := make(chan int, 2)
		read := Latest(&w, "read", func() int { return <-values })
		values <- 1
		begun := time.Now()
		if a, b, c := read(), read(), read(); a != 1 || b != 1 || c != 1 || time.Since(begun) != readWait {
			t.Errorf("%d, %d, %d after %v", a, b, c, time.Since(begun))
		}
		values <- 2
		synctest.Wait()
		values <- 3
		if got := read(); got != 3 {
			t.Errorf("%d after the hang", got)
		}
	})
}

// pipe takes nothing until it is opened.
type pipe struct {
	open chan struct{}
	bytes.Buffer
}

func (p *pipe) Write(b []byte) (int, error) {
	<-p.open
	return p.Buffer.Write(b)
}

func TestALogThatHangsHoldsUpNobodyAndCountsItsLosses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w Watch
		out := &pipe{open: make(chan struct{})}
		handler := NewLog(&w, slog.NewTextHandler(out, nil))
		log, begun := slog.New(handler).With("node", "a"), time.Now()
		for i := range queueMax + 7 {
			log.Info("line", "i", i)
		}
		if took := time.Since(begun); took != logPatience {
			t.Errorf("the callers waited for %v", took)
		}
		handler.Flush()
		if time.Since(begun) != Limit || w.Err() == nil {
			t.Errorf("after %v: %v", time.Since(begun), w.Err())
		}
		close(out.open)
		synctest.Wait()
		log.Info("again")
		lines := strings.Split(strings.TrimSpace(out.String()), "\n")
		if len(lines) != queueMax+2 || !strings.HasSuffix(lines[1], "count=7") || w.Err() != nil {
			t.Fatalf("%d lines, the second is %q: %v", len(lines), lines[1], w.Err())
		}
		for i := 1; i < queueMax; i++ {
			if !strings.HasSuffix(lines[i+1], fmt.Sprint("node=a i=", i)) {
				t.Fatalf("line %d is %q", i, lines[i+1])
			}
		}
	})
}
