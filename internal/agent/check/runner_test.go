package check

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// ledger records the results that a runner has reported.
type ledger struct {
	sync.Mutex
	times   map[string][]time.Time
	last    map[string]catalog.Status
	outputs map[string]string
}

func (l *ledger) observe(id string, s catalog.Status, output string) {
	l.Lock()
	defer l.Unlock()
	l.times[id] = append(l.times[id], time.Now())
	l.last[id], l.outputs[id] = s, output
}

// job returns a job whose results go into the ledger.
func (l *ledger) job(d catalog.Definition) catalog.Job {
	return catalog.Job{Definition: d, Observe: func(s catalog.Status, output string) { l.observe(d.ID, s, output) }}
}

func newLedger() *ledger {
	return &ledger{times: map[string][]time.Time{}, last: map[string]catalog.Status{}, outputs: map[string]string{}}
}

// inTime runs a test with a runner whose checks are answered by a function, in virtual time.
func inTime(t *testing.T, slots int, ask func(context.Context, *catalog.Definition) result, test func(*Runner, *ledger)) {
	synctest.Test(t, func(*testing.T) {
		l := newLedger()
		r := New(Config{Slots: slots})
		r.ask = ask
		test(r, l)
		r.Close()
	})
}

func TestThousandsOfChecksKeepTheirIntervals(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	ask := func(context.Context, *catalog.Definition) result {
		time.Sleep(20 * time.Millisecond)
		return passing("fine")
	}
	inTime(t, 0, ask, func(r *Runner, l *ledger) {
		const checks, interval = 10_000, 10 * time.Second
		begun := time.Now()
		for i := range checks {
			r.StartJob(l.job(catalog.Definition{ID: fmt.Sprint(i), HTTP: "x", Interval: interval}))
		}
		synctest.Sleep(time.Minute)
		l.Lock()
		defer l.Unlock()
		early := 0
		for i := range checks {
			times := l.times[fmt.Sprint(i)]
			if len(times) < 5 || len(times) > 6 {
				t.Fatalf("check %d ran %d times in a minute", i, len(times))
			}
			if times[0].Sub(begun) < interval/2 {
				early++
			}
			for j := 1; j < len(times); j++ {
				if d := times[j].Sub(times[j-1]); d < interval || d > interval+time.Second {
					t.Fatalf("check %d ran again after %v", i, d)
				}
			}
		}
		if early < checks*4/10 || early > checks*6/10 {
			t.Errorf("%d of %d ran in the first half of the interval", early, checks)
		}
	})
}

func TestChecksThatHangLeaveNoMoreSlotsThanThereAre(t *testing.T) {
	var mu sync.Mutex
	running, most := 0, 0
	ask := func(ctx context.Context, _ *catalog.Definition) result {
		mu.Lock()
		running++
		most = max(most, running)
		mu.Unlock()
		<-ctx.Done()
		mu.Lock()
		running--
		mu.Unlock()
		return critical("hung")
	}
	inTime(t, 3, ask, func(r *Runner, l *ledger) {
		for i := range 10 {
			r.StartJob(l.job(catalog.Definition{ID: fmt.Sprint(i), HTTP: "x", Interval: time.Second}))
		}
		synctest.Sleep(5 * time.Second)
		for i := range 10 {
			r.Stop(fmt.Sprint(i))
		}
		synctest.Sleep(5 * time.Second)
		if most != 3 || running != 0 || len(l.times) != 0 {
			t.Errorf("%d checks ran at once, %d are still running, %d were observed", most, running, len(l.times))
		}
	})
}

func TestThresholdsAreCountedInARow(t *testing.T) {
	d := catalog.Definition{SuccessBeforePassing: 2, FailuresBeforeWarning: 2, FailuresBeforeCritical: 3}
	v := verdict{definition: &d, status: catalog.Critical}
	for i, step := range []struct{ is, want catalog.Status }{
		{catalog.Passing, catalog.Critical},
		{catalog.Passing, catalog.Passing},
		{catalog.Critical, catalog.Passing},
		{catalog.Passing, catalog.Passing},
		{catalog.Critical, catalog.Passing},
		{catalog.Critical, catalog.Warning},
		{catalog.Critical, catalog.Critical},
		{catalog.Warning, catalog.Critical},
		{catalog.Warning, catalog.Warning},
	} {
		if got, output := v.take(result{step.is, "x"}); got != step.want {
			t.Errorf("step %d: %s after %s, want %s: %s", i, got, step.is, step.want, output)
		}
	}
	v = verdict{definition: &catalog.Definition{}, status: catalog.Critical}
	if got, _ := v.take(passing("x")); got != catalog.Passing {
		t.Errorf("without thresholds the first success makes it %s", got)
	}
}

// After a restart all checks run within a second, and are spread over their interval from then on.
func TestChecksInDoubtRunSoonAndThenApart(t *testing.T) {
	ask := func(context.Context, *catalog.Definition) result { return passing("fine") }
	inTime(t, 0, ask, func(r *Runner, l *ledger) {
		const checks, interval = 1000, time.Minute
		begun := time.Now()
		for i := range checks {
			id := fmt.Sprint(i)
			r.StartJob(catalog.Job{
				Definition: catalog.Definition{ID: id, HTTP: "x", Interval: interval}, Soon: true,
				Observe: func(s catalog.Status, output string) { l.observe(id, s, output) },
			})
		}
		time.Sleep(3 * interval)
		l.Lock()
		defer l.Unlock()
		early := 0
		for id, times := range l.times {
			if times[0].Sub(begun) > soon || times[2].Sub(times[1]) != interval {
				t.Fatalf("check %s ran at %v", id, times)
			}
			if times[1].Sub(begun) < interval/2 {
				early++
			}
		}
		if len(l.times) != checks || early < checks*3/10 || early > checks*7/10 {
			t.Errorf("%d checks ran, %d of them again in the first half of the interval", len(l.times), early)
		}
	})
}

func TestACheckThatCannotBeStoppedIsCritical(t *testing.T) {
	const timeout = 3 * time.Second
	runs := 0
	ask := func(context.Context, *catalog.Definition) result {
		if runs++; runs == 2 {
			time.Sleep(time.Hour)
		}
		return passing("fine")
	}
	inTime(t, 0, ask, func(r *Runner, l *ledger) {
		r.StartJob(l.job(catalog.Definition{ID: "c", HTTP: "x", Interval: time.Second, Timeout: timeout}))
		for _, step := range []struct {
			after time.Duration
			want  catalog.Status
		}{{timeout, catalog.Passing}, {10 * time.Second, catalog.Critical}, {time.Hour, catalog.Passing}} {
			time.Sleep(step.after)
			l.Lock()
			if l.last["c"] != step.want {
				t.Errorf("%v later: %v, %q", step.after, l.last["c"], l.outputs["c"])
			}
			l.Unlock()
		}
	})
}
