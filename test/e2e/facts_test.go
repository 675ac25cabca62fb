//go:build e2e && linux

package e2e

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
)

// The size of TestSharedFacts. A thorough run takes -facts 100000 -apart 1m.
var (
	factsCount = flag.Int("facts", 5000, "how many shared facts the ten agents hold")
	factsApart = flag.Duration("apart", 5*time.Second, "for how long a host is cut off from them")
)

// factsLimit bounds the time from the end of a fault until all agents hold the same facts.
const factsLimit = 2 * time.Minute

// TestSharedFacts has ten agents on five hosts hold the same facts whatever happens
// to them: some are killed, a host is cut off while both sides go on writing and
// deleting, and all are killed at once.
func TestSharedFacts(t *testing.T) {
	netlab.Require(t)
	t.Parallel()
	lab, err := netlab.New(t, labHosts)
	if err != nil {
		t.Fatal(err)
	}
	agents := cluster(t, spread(lab, members(t, 2*labHosts)))
	count := *factsCount / len(agents)
	each(t, agents, func(a *agent) error {
		for i := range count {
			if err := write(a, fmt.Sprintf("load/%s/%06d", a.plan.name, i), "a value of thirty-two bytes, or so"); err != nil {
				return err
			}
		}
		return nil
	})
	facts := count * len(agents)
	same(t, agents, facts, "all hold all")

	for _, i := range []int{2, 7} { // the disk may lack the last second; the peers have it
		key := "moment/" + agents[i].plan.name
		if err := write(agents[i], key, "last"); err != nil {
			t.Fatal(err)
		}
		valueOf := func(a *agent) error {
			_, err := ask(func(ctx context.Context) ([]byte, error) { return a.Value(ctx, key) })
			return err
		}
		for _, a := range agents { // the restarted agent may compare its facts with any of them
			await(t, factsLimit, "all have the last write", func() error { return valueOf(a) })
		}
		agents[i].Kill()
		p := agents[i].plan
		p.seeds = []string{agents[0].gossip}
		agents[i] = p.run(t)
		if err := valueOf(agents[i]); err != nil { // it must not look deleted
			t.Errorf("the first read after the restart: %v", err)
		}
	}
	facts += 2
	same(t, agents, facts, "killed, and back with all")

	inside, outside := sides(agents, lab.Host(lone))
	if err := lab.CutBoth([]int{lone}, rest); err != nil {
		t.Fatal(err)
	}
	deleted := outside[0].plan.name
	each(t, []*agent{inside[0], outside[0]}, func(a *agent) error {
		if a == outside[0] {
			_, err := ask(func(ctx context.Context) (int, error) {
				return a.DeleteBelowOn(ctx, "load/"+deleted+"/", client.Terms{})
			})
			return err
		}
		return errors.Join(write(a, "apart", "inside"), write(a, "load/"+outside[1].plan.name+"/000000", "changed"))
	})
	same(t, outside, facts-count, "deleted on one side")
	hold(t, *factsApart, "the other side still has it", func() error {
		value, err := ask(func(ctx context.Context) ([]byte, error) { return inside[1].Value(ctx, "load/"+deleted+"/000000") })
		if err == nil && len(value) == 0 {
			err = errors.New("it is empty")
		}
		return err
	})
	if err := lab.Heal(); err != nil {
		t.Fatal(err)
	}
	facts += 1 - count
	same(t, agents, facts, "healed, and deleted everywhere")

	// All agents are killed at once, so they have only their files. A write with copies is on the
	// disk of its writer, with all facts before it. The other files may be older than the deletion.
	await(t, factsLimit, "the last write is saved", func() error {
		_, err := ask(func(ctx context.Context) (struct{}, error) {
			return struct{}{}, agents[0].Put(ctx, "last", []byte("but one"), client.Terms{Copies: 1})
		})
		return err
	})
	for _, a := range agents {
		a.Kill()
	}
	for i, a := range agents {
		agents[i] = a.plan.start(t)
	}
	for _, a := range agents {
		a.ready(t)
	}
	same(t, agents, facts+1, "all killed at once, and back with all")
}

// each calls do for all agents concurrently.
func each(t *testing.T, agents []*agent, do func(*agent) error) {
	t.Helper()
	var running sync.WaitGroup
	for _, a := range agents {
		running.Go(func() {
			if err := do(a); err != nil {
				t.Errorf("%s: %v", a.plan.name, err)
			}
		})
	}
	running.Wait()
	if t.Failed() {
		t.FailNow()
	}
}

// write writes a shared fact. It retries if the agent's peers cannot keep up, or if the agent
// got no CPU time for a while.
func write(a *agent, key, value string) error {
	for begun := time.Now(); ; {
		_, err := ask(func(ctx context.Context) (struct{}, error) {
			return struct{}{}, a.Put(ctx, key, []byte(value), client.Terms{})
		})
		busy := errors.Is(err, context.DeadlineExceeded) || client.ReasonOf(err) == api.ReasonBackpressure
		if !busy || time.Since(begun) > factsLimit {
			return err
		}
	}
}

// same waits until agents hold the same facts, and the given number of them.
func same(t *testing.T, agents []*agent, facts int, what string) {
	t.Helper()
	took := await(t, factsLimit, what, func() error {
		first, err := ask(agents[0].Lag)
		for _, a := range agents {
			lag, wrong := ask(a.Lag)
			if err = errors.Join(err, wrong); err == nil && (lag.Facts != facts || lag.Root != first.Root) {
				err = fmt.Errorf("%s holds %d facts with root %s, %s %d with %s, want %d",
					a.plan.name, lag.Facts, lag.Root, agents[0].plan.name, first.Facts, first.Root, facts)
			}
		}
		return err
	})
	t.Logf("%s: %d facts at %d agents after %v", what, facts, len(agents), took)
}
