//go:build e2e && linux

package locks

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
)

const (
	// faultLength exceeds the 5 s for which an agent tries to reach etcd, so that requests fail.
	faultLength = 7 * time.Second
	// progress is the number of successful writes that each client must make in each phase of a round.
	progress = 8
	// impatience is a client's timeout that is shorter than the 2 s after which an agent tries another member.
	impatience = 1500 * time.Millisecond
)

// Two clients at each agent compete for one key. Each round has one fault and a new key, so that writes with an
// unknown outcome do not accumulate in a history.
func TestHistoriesUnderFaultsAreLinearizable(t *testing.T) {
	t.Parallel()
	c := startCluster(t, "locks/")
	random := rand.New(rand.NewPCG(testseed.Shift(uint64(1)), 0))
	var clients []*client
	for _, a := range slices.Repeat(c.agents, 2) {
		var session struct{ ID string }
		await(t, "a session", func() error { return a.call(t.Context(), "PUT", agentURL+"session/create", `{"TTL":"1h"}`, &session) })
		clients = append(clients, &client{t: t, agent: a, session: session.ID, random: rand.New(rand.NewPCG(random.Uint64(), 0))})
	}
	agent := func() []*server { return []*server{c.agents[random.IntN(size)]} }
	leader := func() []*server { return []*server{c.leader()} }
	var all []operation
	for i, r := range []round{
		{name: "kill an agent", fault: c.kill, victims: agent},
		// Each agent still uses the member that it prefers.
		{name: "pause a member of impatient clients", fault: c.pause, victims: func() []*server { return c.members[random.IntN(size):][:1] }, timeout: impatience},
		{name: "reboot an agent", fault: c.reboot, victims: agent},
		{name: "pause an agent", fault: c.pause, victims: agent},
		{name: "cut off an agent", fault: c.partition, victims: agent},
		{name: "cut off the leader with an agent", fault: c.partition, victims: func() []*server { return append(leader(), agent()...) }},
		{name: "drop etcd's responses", fault: c.dropResponses, victims: func() []*server { return c.agents }},
		{name: "kill the leader", fault: c.kill, victims: leader},
		{name: "pause the leader", fault: c.pause, victims: leader},
		{name: "hang the leader's disk", fault: c.hangDisk, victims: leader},
		{name: "pause two members", fault: c.pause, victims: func() []*server { return c.members[1:] }, losesQuorum: true},
		{name: "kill all members", fault: c.kill, victims: func() []*server { return c.members }, losesQuorum: true},
	} {
		history := r.record(t, clients, fmt.Sprint("locks/", i))
		t.Logf("%s: %v", r.name, outcomes(history, mix...))
		if result := check(history); result != porcupine.Ok {
			for _, op := range history {
				t.Logf("%+v", op)
			}
			t.Fatalf("%s: the result of the linearizability check is %s", r.name, result)
		}
		if i == 0 { // a rejection needs an exhaustive search, and this round has few unknown outcomes
			if result := check(withStaleRead(history)); result != porcupine.Illegal {
				t.Errorf("with a stale read, the result of the check is %s", result)
			}
		}
		all = append(all, history...)
	}
	requireCoverage(t, all)
}

// round is a fault, with some time before and after it.
type round struct {
	name        string
	fault       fault
	victims     func() []*server
	losesQuorum bool
	timeout     time.Duration // of the clients, if they are impatient
}

// record returns the history of a key, ordered by the start of the operations. All clients must make progress
// before and after the fault. As long as etcd has a quorum, the clients of unaffected agents must do so during it.
func (r round) record(t *testing.T, clients []*client, key string) []operation {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	histories := make([][]operation, len(clients))
	for i, c := range clients {
		c.timeout = cmp.Or(r.timeout, patience)
		running.Go(func() { histories[i] = c.run(ctx, key) })
	}
	awaitProgress(t, "before: "+r.name, clients)
	victims := r.victims()
	repair := r.fault(victims...)
	over := time.Now().Add(faultLength)
	if !r.losesQuorum {
		unaffected := slices.DeleteFunc(slices.Clone(clients), func(c *client) bool { return slices.Contains(victims, c.agent) })
		awaitProgress(t, "during: "+r.name, unaffected)
	}
	sleep.For(ctx, time.Until(over))
	repair()
	awaitProgress(t, "after: "+r.name, clients)
	stop()
	running.Wait()
	history := slices.Concat(histories...)
	slices.SortFunc(history, func(a, b operation) int { return cmp.Compare(a.start, b.start) })
	return history
}

func awaitProgress(t *testing.T, phase string, clients []*client) {
	t.Helper()
	var before []int64
	for _, c := range clients {
		before = append(before, c.written.Load())
	}
	await(t, "writes "+phase, func() error {
		for i, c := range clients {
			if n := c.written.Load() - before[i]; n < progress {
				return fmt.Errorf("a client at %s has made %d of %d", c.agent.Addr(), n, progress)
			}
		}
		return nil
	})
}

// withStaleRead returns a copy of a history in which the last read of a value returns the result of the first.
func withStaleRead(history []operation) []operation {
	var reads []int
	for i, op := range history {
		if op.verb == get && op.seen.value != "" {
			reads = append(reads, i)
		}
	}
	history = slices.Clone(history)
	history[reads[len(reads)-1]].seen = history[reads[0]].seen
	return history
}

// requireCoverage fails the test if the histories were linearizable only because too little has happened.
func requireCoverage(t *testing.T, all []operation) {
	const enough = 20
	for _, v := range slices.Compact(slices.Clone(mix)) {
		count := outcomes(all, v)
		t.Logf("%s: %v", v, count)
		isConditional := v == cas || v == acquire || v == release
		if count[succeeded] < enough || (isConditional && count[refused] < enough) {
			t.Errorf("%s: want at least %d operations with each possible result", v, enough)
		}
	}
	if outcomes(all, mix...)[unknown] == 0 {
		t.Error("no fault has interrupted a write")
	}
}

// outcomes counts the operations that have one of the verbs.
func outcomes(history []operation, verbs ...verb) map[outcome]int {
	count := make(map[outcome]int)
	for _, op := range history {
		if slices.Contains(verbs, op.verb) {
			count[op.outcome]++
		}
	}
	return count
}
