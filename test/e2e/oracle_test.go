//go:build e2e && linux

package e2e

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/sim/oracle"
)

// judge makes KV writes at agents, one at a time, and shows the oracle what all agents answer. It is as much of an
// [oracle.Cluster] as the guarantees on data need. Safe for concurrent use.
type judge struct {
	oracle.Cluster
	t     *testing.T
	began time.Time

	mu      sync.Mutex
	oracle  *oracle.Oracle
	agents  []*agent             // shared with the caller
	down    map[int]*oracle.Data // what the agents that are down had
	pairs   map[string]string    // of the agent that was read last
	warned  bool                 // that response had a warning
	current int                  // how many responses had none
}

func newJudge(t *testing.T, agents []*agent) *judge {
	j := &judge{t: t, began: time.Now(), agents: agents, down: make(map[int]*oracle.Data)}
	j.oracle = oracle.New(j, len(agents), oracle.Bounds{}, func(rule oracle.Rule, node int, what string) {
		t.Errorf("guarantee %d, %s: %s", oracle.Rules[rule].Guarantee, agents[node].plan.name, what)
	})
	for i := range agents {
		j.oracle.Started(i, nil)
	}
	return j
}

// write writes a key, or deletes it with "". With copies -1 it waits for all agents.
func (j *judge) write(ctx context.Context, a *agent, key, value string, copies int) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	w := &oracle.Write{Key: key, Value: value, Deletes: value == "", Earliest: j.Now() - time.Second}
	var err error
	if w.Deletes {
		err = a.Delete(ctx, key, client.Terms{Copies: copies})
	} else {
		err = a.Put(ctx, key, []byte(value), client.Terms{Copies: copies})
	}
	i := slices.Index(j.agents, a)
	if err == nil {
		err = j.read(i)
	}
	if err != nil {
		return err
	}
	w.Latest = j.Now() + time.Second
	j.oracle.Wrote(i, w)
	j.oracle.Look(i)
	if copies < 0 {
		j.lookAtAll()
	}
	return nil
}

// stop is called just before an agent is stopped.
func (j *judge) stop(i int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.down[i] = j.oracle.Stopped(i, true)
}

// restart puts the next process of an agent in its place.
func (j *judge) restart(i int, a *agent) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.agents[i] = a
	j.oracle.Started(i, j.down[i])
	delete(j.down, i)
}

func (j *judge) look() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lookAtAll()
}

func (j *judge) lookAtAll() {
	for i := range j.agents {
		if err := j.read(i); err != nil {
			j.t.Error(err)
			return
		}
		j.oracle.Look(i)
	}
}

// end checks that agents which show the same have lost nothing.
func (j *judge) end() {
	var all []int
	for i := range j.agents {
		all = append(all, i)
	}
	j.oracle.End(all)
	if j.current == 0 {
		j.t.Error("every response had a warning, so the order of writes was never checked")
	}
}

func (j *judge) read(i int) error {
	reader := *j.agents[i].Client
	j.warned = false
	reader.OnProblem(func(string) { j.warned = true })
	pairs, err := ask(func(ctx context.Context) ([]api.KVPair, error) { return reader.Pairs(ctx, "") })
	if !j.warned {
		j.current++
	}
	j.pairs = make(map[string]string)
	for _, p := range pairs {
		j.pairs[p.Key] = string(p.Value)
	}
	return err
}

func (j *judge) Now() time.Duration { return time.Since(j.began) }

// Current reports whether the agent that was read last has claimed to be current. It must then show writes in their order.
func (j *judge) Current(int) bool { return !j.warned }

func (j *judge) Fact(_ int, key string) (string, bool) {
	value, exists := j.pairs[key]
	return value, exists
}
