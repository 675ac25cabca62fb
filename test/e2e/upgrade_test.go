//go:build e2e && linux

package e2e

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
	"github.com/hearsay-gossip/hearsay/internal/lab/ports"
	"github.com/hearsay-gossip/hearsay/internal/lab/releases"
)

// TestRollingUpgrade replaces the agents of the last release with the current build,
// one after the other, and then downgrades them the same way. The running agents read, write,
// delete, send events and query each other all the time, whatever their release, and no
// data or service is lost. They also hold a sharded map, which is written before each restart.
// The ring key is replaced while both releases run, by an agent of each, and once more before
// the way back.
func TestRollingUpgrade(t *testing.T) {
	old, plans := lastRelease(t), keyed(t, 3)
	for i := range plans {
		plans[i].program, plans[i].bind, plans[i].web = old, ports.Addr(t), ports.Addr(t)
		plans[i].more = append(plans[i].more, "--map", "carts")
	}
	f := fleet{t: t, agents: cluster(t, plans), facts: make(map[string]string), meta: make(map[string]map[string]string)}
	f.judge, f.carts = newJudge(t, f.agents), make(map[string]string)
	for _, a := range f.agents {
		f.answer(a)
	}
	f.replace(0, binary, "upgrade")
	f.replaceKey(f.agents[0])
	f.replace(1, binary, "upgrade")
	f.replaceKey(f.agents[2])
	f.replace(2, binary, "upgrade")
	f.replaceKey(f.agents[1])
	for i := range f.agents {
		f.replace(i, old, "roll back")
	}
	f.judge.end()
}

// replaceKey replaces the ring key of all agents, by commands to one of them.
func (f *fleet) replaceKey(at *agent) {
	t := f.t
	t.Helper()
	keys, err := ask(at.RingKeys)
	must(t, err)
	id := at.step(t, "install").ID
	for _, step := range [][]string{{"install", id}, {"use", id}, {"remove", keys[0].ID}} {
		if s := at.step(t, step...); len(s.Confirmed) != len(f.agents) || len(s.Missing) != 0 {
			t.Errorf("keys %v: %+v", step, s)
		}
	}
}

// lastRelease builds the program of the last release.
func lastRelease(t *testing.T) string {
	t.Helper()
	return buildRelease(t, releases.Last(t))
}

// buildRelease builds the program of a release, beside the one under test.
func buildRelease(t *testing.T, name string) string {
	t.Helper()
	source, program := t.TempDir(), filepath.Join(filepath.Dir(binary), "release-"+name)
	if out, err := exec.CommandContext(t.Context(), "../../tools/release", source, name).CombinedOutput(); err != nil {
		if os.Getenv("CI") != "true" {
			t.Skipf("%s", out)
		}
		t.Fatalf("%v: %s", err, out)
	}
	must(t, launch.Build(t.Context(), source, program, "-trimpath"))
	return program
}

// fleet is a cluster under load, with the data that its agents must hold.
type fleet struct {
	t      *testing.T
	agents []*agent
	phase  int
	judge  *judge
	carts  map[string]string // the keys of the sharded map

	mu    sync.Mutex
	facts map[string]string            // shared ones, by key
	meta  map[string]map[string]string // by node id and key
	ports []int                        // of the instances of the service web, in order
	steps int
}

// replace restarts an agent with another program, on the same data and addresses, while
// the others keep working.
func (f *fleet) replace(i int, program, what string) {
	t := f.t
	t.Helper()
	f.phase++
	f.changeHands()
	f.writeMap()
	gone := f.agents[i]
	stay := others(f.agents, gone)
	f.steps = 0
	rest := f.work(stay)
	f.offer(gone)
	f.judge.stop(i)
	how := "killed"
	if i == 1 {
		gone.Kill()
	} else {
		how = "stopped"
		gone.signal(t, syscall.SIGTERM)
		if code := gone.exit(t, patience); code != exitDone {
			t.Errorf("exit code %d of %s after SIGTERM", code, gone.plan.name)
		}
	}
	p := gone.plan
	p.program, p.seeds = program, []string{stay[0].gossip}
	f.judge.restart(i, p.run(t))
	f.answer(f.agents[i])
	await(t, patience, "all are alive", agree(alive(f.agents...), f.agents...))
	rest()
	await(t, patience, "nothing is lost", f.whole)
	f.checkMap()
	f.judge.look()
	for _, a := range stay {
		await(t, patience, a.plan.name+" has each event once", func() error {
			if got := len(told(t, a, f.topic())); got != f.steps {
				return fmt.Errorf("it has %d of %d", got, f.steps)
			}
			return nil
		})
	}
	t.Logf("%s: %s %s; the others took %d steps", what, p.name, how, f.steps)
}

// awaitMap waits until each agent sees the map settled on all agents.
func (f *fleet) awaitMap() {
	f.t.Helper()
	for _, a := range f.agents {
		await(f.t, patience, "the map is settled at "+a.plan.name, func() error {
			status, err := ask(func(ctx context.Context) (api.MapStatus, error) { return a.MapStatus(ctx, "carts") })
			if err == nil && (!status.Settled || status.FewestCopies != len(f.agents)) {
				err = fmt.Errorf("%s, with %d copies", status.Summary, status.FewestCopies)
			}
			return err
		})
	}
}

// writeMap makes each agent add keys to the map, and overwrite and delete keys of the phase before. There are enough
// keys that each agent owns some.
func (f *fleet) writeMap() {
	t := f.t
	t.Helper()
	f.awaitMap()
	for n := range 30 {
		carts, value := f.agents[n%len(f.agents)].Map("carts"), fmt.Sprint("phase ", f.phase)
		added, earlier := fmt.Sprint(f.phase, "/", n), fmt.Sprint(f.phase-1, "/", n)
		for _, key := range []string{added, earlier} {
			_, err := carts.Put(t.Context(), key, []byte(value), client.MapTerms{})
			must(t, err)
			f.carts[key] = value
		}
		if n%2 == 0 {
			must(t, carts.Delete(t.Context(), earlier, client.MapTerms{}))
			delete(f.carts, earlier)
		}
	}
}

// checkMap checks that each agent lists exactly the keys of the map that were written and not deleted.
func (f *fleet) checkMap() {
	t := f.t
	t.Helper()
	f.awaitMap()
	for _, a := range f.agents {
		got := make(map[string]string)
		for e, err := range a.Map("carts").All(t.Context(), "") {
			must(t, err)
			got[string(e.Key)] = string(e.Value)
		}
		if !maps.Equal(got, f.carts) {
			t.Errorf("phase %d: %s lists the map as %v, want %v", f.phase, a.plan.name, got, f.carts)
		}
	}
}

// offer registers one more instance of a service at an agent.
func (f *fleet) offer(a *agent) {
	f.t.Helper()
	port := 8000 + f.phase
	must(f.t, a.Register(f.t.Context(), api.ServiceRegistration{
		ID: fmt.Sprint("web-", port), Name: "web", Port: port, Check: &api.CheckRegistration{TTL: "1h", Status: "passing"},
	}))
	f.ports = append(f.ports, port)
}

// offered returns nil if an agent lists all instances as passing.
func (f *fleet) offered(a *agent) error {
	found, err := ask(func(ctx context.Context) ([]api.ServiceEntry, error) { return a.Instances(ctx, "web") })
	var ports []int
	for _, i := range found {
		if !slices.ContainsFunc(i.Checks, func(c api.HealthCheck) bool { return c.Status != "passing" }) {
			ports = append(ports, i.Service.Port)
		}
	}
	if slices.Sort(ports); err == nil && !slices.Equal(ports, f.ports) {
		err = fmt.Errorf("%s: web passes on the ports %v, want %v", a.plan.name, ports, f.ports)
	}
	return err
}

func (f *fleet) topic() string { return fmt.Sprintf("phase-%d", f.phase) }

// work makes agents write, delete, send events and query until the returned function is
// called.
func (f *fleet) work(agents []*agent) (rest func()) {
	// An agent lists its last 256 events.
	const stepsMax = 100
	ctx, cancel := context.WithCancel(f.t.Context())
	var running sync.WaitGroup
	for i, a := range agents {
		running.Go(func() {
			ticker := time.NewTicker(pollPeriod)
			defer ticker.Stop()
			for n := range stepsMax {
				if err := f.step(a, agents[(i+1)%len(agents)], n); err != nil {
					f.t.Errorf("phase %d, step %d of %s: %v", f.phase, n, a.plan.name, err)
					return
				}
				select {
				case <-ticker.C:
				case <-ctx.Done():
					return
				}
			}
		})
	}
	return func() {
		cancel()
		running.Wait()
	}
}

// step runs one operation of each kind at an agent.
func (f *fleet) step(a, peer *agent, n int) error {
	ctx, cancel := context.WithTimeout(f.t.Context(), patience)
	defer cancel()
	key, value := fmt.Sprintf("%s/%d", a.plan.name, n%10), fmt.Sprintf("phase %d, step %d", f.phase, n)
	old := fmt.Sprintf("%s/%d", a.plan.name, (n+5)%10)
	if err := f.judge.write(ctx, a, key, value, 0); err != nil {
		return fmt.Errorf("put: %w", err)
	}
	if err := f.judge.write(ctx, a, old, "", 0); err != nil {
		return fmt.Errorf("delete: %w", err)
	}
	if _, err := a.SetMeta(ctx, "step", []byte(value)); err != nil {
		return fmt.Errorf("metadata: %w", err)
	}
	if _, err := a.Send(ctx, client.Message{Topic: f.topic(), Payload: []byte(value)}); err != nil {
		return fmt.Errorf("event: %w", err)
	}
	if err := question(ctx, a, peer); err != nil {
		return fmt.Errorf("query: %w", err)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.steps++
	f.facts[key] = value
	delete(f.facts, old)
	if f.meta[a.id] == nil {
		f.meta[a.id] = make(map[string]string)
	}
	f.meta[a.id]["step"] = value
	return nil
}

// question sends a query to one member, which must answer.
func question(ctx context.Context, a, peer *agent) error {
	ask := api.QueryRequest{Topic: "who", Filter: api.Filter{Names: []string{peer.plan.name}}, TimeoutSeconds: patience.Seconds()}
	for news, err := range a.Query(ctx, ask) {
		if err != nil {
			return err
		}
		if news.Answer != nil && string(news.Answer.Payload) == peer.plan.name {
			return nil
		}
	}
	return fmt.Errorf("%s does not answer", peer.plan.name)
}

// answer answers the queries that an agent is asked, as long as it runs.
func (f *fleet) answer(a *agent) {
	f.t.Helper()
	go func() {
		for q, err := range a.Questions(f.t.Context(), "who") {
			if err == nil {
				err = a.Answer(f.t.Context(), q.ID, []byte(a.plan.name))
			}
			if err != nil {
				return // the agent was replaced, or the asker gave up; the query then fails
			}
		}
	}()
	await(f.t, patience, a.plan.name+" answers queries", func() error {
		ctx, cancel := context.WithTimeout(f.t.Context(), time.Second)
		defer cancel()
		return question(ctx, a, a)
	})
}

// changeHands makes each agent overwrite one value of the next agent, and delete
// another. All agents have seen both values before, and have the result when
// changeHands returns.
func (f *fleet) changeHands() {
	t := f.t
	t.Helper()
	for i, a := range f.agents {
		next := f.agents[(i+1)%len(f.agents)].plan.name
		overwritten, deleted := next+"/0", next+"/1"
		value := fmt.Sprintf("phase %d, of %s", f.phase, a.plan.name)
		_, err := ask(func(ctx context.Context) (struct{}, error) {
			return struct{}{}, errors.Join(
				f.judge.write(ctx, a, overwritten, value, -1),
				f.judge.write(ctx, a, deleted, value, -1),
				f.judge.write(ctx, a, deleted, "", -1),
			)
		})
		if err != nil {
			t.Fatalf("phase %d, %s: %v", f.phase, a.plan.name, err)
		}
		f.facts[overwritten] = value
		delete(f.facts, deleted)
	}
}

// whole returns nil when each agent knows all that was written and has forgotten
// what was deleted.
func (f *fleet) whole() error {
	var errs []error
	for _, a := range f.agents {
		pairs, err := ask(func(ctx context.Context) ([]api.KVPair, error) { return a.Pairs(ctx, "") })
		got := make(map[string]string)
		for _, p := range pairs {
			got[p.Key] = string(p.Value)
		}
		if err == nil && !maps.Equal(got, f.facts) {
			err = fmt.Errorf("facts are %v, want %v", got, f.facts)
		}
		errs = append(errs, err, f.offered(a))
		for id, want := range f.meta {
			facts, err := ask(func(ctx context.Context) ([]api.MetaEntry, error) { return a.MetaOf(ctx, id) })
			if err == nil && !slices.ContainsFunc(facts, func(fact api.MetaEntry) bool { return string(fact.Value) == want["step"] }) {
				err = fmt.Errorf("%s: metadata of %s is %v, want %v", a.plan.name, id, facts, want)
			}
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}
