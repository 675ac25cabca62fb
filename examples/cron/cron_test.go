package main

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/sim"
)

const nodes, jobs = 5, 10

// world is a simulated cluster in which each job has a period of one second.
type world struct {
	*sim.Lab
	t     *testing.T
	crons [nodes]*Cron
	runs  map[string]int // by job and time
}

func newWorld(t *testing.T) *world {
	w := &world{Lab: sim.New(t, sim.Options{Nodes: nodes, Seed: 1, KeepDisk: true}), t: t, runs: map[string]int{}}
	w.OnStart(func(n *sim.Node) { n.After(0, func() { w.startWhenReady(n) }) })
	w.Advance(time.Second)
	for job := range jobs {
		if err := w.crons[0].Add(t.Context(), fmt.Sprint("job", job), time.Second); err != nil {
			t.Fatal(err)
		}
	}
	return w
}

// startWhenReady runs in a timer, where WaitReady fails at once unless the node is ready. Inside OnStart it would wait
// for the other nodes, which the test has not restarted yet.
func (w *world) startWhenReady(n *sim.Node) {
	if n.WaitReady(w.t.Context()) != nil {
		n.After(tick, func() { w.startWhenReady(n) })
		return
	}
	cron, err := NewCron(w.t.Context(), n, func(job string, due time.Time) { w.runs[fmt.Sprint(job, due.Unix())]++ })
	if err != nil {
		w.t.Fatal(err)
	}
	w.crons[n.Index()] = cron
}

// requireRuns gives the cluster time to settle, and then checks how often each job runs in each of five periods.
func (w *world) requireRuns(want int, when string, settle time.Duration) {
	w.t.Helper()
	w.Advance(settle)
	first := sim.Birth().Add(w.Now()).Unix() + 1
	w.Advance(7 * time.Second)
	for second := first; second < first+5; second++ {
		for job := range jobs {
			if runs := w.runs[fmt.Sprint(fmt.Sprint("job", job), second)]; runs != want {
				w.t.Fatalf("%s, job %d ran %d times in a period", when, job, runs)
			}
		}
	}
}

func TestJobsKeepRunningThroughFailures(t *testing.T) {
	testsize.Medium(t)
	w := newWorld(t)
	w.requireRuns(1, "at first", 0)
	_ = w.Node(1).Shutdown(t.Context())
	w.requireRuns(1, "after a graceful stop", time.Second)
	w.Restart(1)
	w.requireRuns(1, "after a restart", time.Second)
	w.Kill(2)
	w.requireRuns(1, "after a crash", 10*time.Second)
	w.Restart(2)
	w.requireRuns(1, "after its restart", time.Second)
	w.Cut(sim.Span(0, 3), sim.Span(3, nodes))
	w.requireRuns(2, "during a partition", 30*time.Second)
	w.Heal()
	w.requireRuns(1, "after the partition", 45*time.Second)
	for i := 1; i < nodes; i++ {
		w.Kill(i)
	}
	w.requireRuns(1, "on the last node", 2*time.Minute)
}

func TestJobsSurviveARestartOfAllNodes(t *testing.T) {
	w := newWorld(t)
	for i := range nodes {
		w.Kill(i)
	}
	for i := range nodes {
		w.Restart(i)
	}
	w.requireRuns(1, "after the restart", 5*time.Second)
}

func TestTheOwnerRunsAJobOnRequest(t *testing.T) {
	w := newWorld(t)
	runNow := func(from int, job string) (name string, err error) {
		done := false
		w.crons[from].RunNow(t.Context(), job, func(answer []byte, e error) { name, err, done = string(answer), e, true })
		w.AdvanceUntil(time.Second, "a result", func() bool { return done })
		return name, err
	}
	owner, err := runNow(0, "job3")
	for i := range nodes {
		if name, _ := runNow(i, "job3"); err != nil || name != owner {
			t.Errorf("for node %d the job ran on %q, and for node 0 on %q; %v", i, name, owner, err)
		}
	}
	if _, err := runNow(0, "nothing"); !errors.Is(err, hearsay.ErrHandlerFailed) || !strings.HasSuffix(err.Error(), `no job "nothing"`) {
		t.Errorf("an unknown job: %v", err)
	}
}
