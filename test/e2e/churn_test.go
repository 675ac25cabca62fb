//go:build e2e && linux

package e2e

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
)

// churnFor is how long TestChurn goes on. A thorough run takes -churn 2h -timeout 3h.
var churnFor = flag.Duration("churn", 20*time.Second, "for how long agents come and go in TestChurn")

const (
	// churnSteady is how many of the ten agents stay.
	churnSteady = 4
	// churnLong is the shortest run whose memory use is checked. A shorter run measures only the warm-up.
	churnLong = 20 * time.Minute
	// churnSamples is how often a run measures the agents that stay.
	churnSamples = 24
)

// TestChurn keeps replacing six of ten agents while all of them write, delete and send events. The
// other four must not leak memory or descriptors, and in the end all agents agree.
func TestChurn(t *testing.T) {
	t.Parallel()
	plans := members(t, 10)
	for i := range plans {
		plans[i].more = []string{"--pprof"} // to inspect the heap during a long run
	}
	agents := cluster(t, plans)
	random := rand.New(rand.NewPCG(1, 2))
	var usage []footprint
	began, step := time.Now(), time.NewTicker(time.Second)
	defer step.Stop()
	for turn := 0; time.Since(began) < *churnFor; turn++ {
		each(t, agents[:churnSteady], func(a *agent) error { return work(a, turn) })
		if turn%5 == 0 {
			i := churnSteady + random.IntN(len(agents)-churnSteady)
			agents[i] = replace(t, agents[i], turn, agents[0].gossip)
		}
		if time.Since(began) >= time.Duration(len(usage))**churnFor/churnSamples {
			usage = append(usage, measure(t, agents[:churnSteady]))
			t.Logf("after %v: %v", time.Since(began).Round(time.Second), usage[len(usage)-1])
		}
		<-step.C
	}
	await(t, factsLimit, "all agree", func() error { return settled(agents) })

	third := len(usage) / 3
	early, late := middle(usage[third:2*third]), middle(usage[2*third:])
	t.Logf("second third: %v; last third: %v", early, late)
	if late.files > early.files+10 {
		t.Errorf("descriptors grew from %d to %d", early.files, late.files)
	}
	if *churnFor >= churnLong && late.memory > early.memory*11/10 {
		t.Errorf("memory grew from %d to %d kB", early.memory, late.memory)
	}
}

// work is what an application does with its agent in one turn.
func work(a *agent, turn int) error {
	key := func(n int) string { return fmt.Sprintf("churn/%s/%03d", a.plan.name, n%500) }
	for i := range 5 {
		if err := write(a, key(turn*5+i), fmt.Sprintf("written in turn %d", turn)); err != nil {
			return err
		}
	}
	_, err := ask(func(ctx context.Context) (struct{}, error) {
		if err := a.Delete(ctx, key(turn*7), client.Terms{}); err != nil {
			return struct{}{}, err
		}
		if err := a.Put(ctx, "brief/"+a.plan.name, []byte(strconv.Itoa(turn)), client.Terms{TTL: 10 * time.Second}); err != nil {
			return struct{}{}, err
		}
		if _, err := a.SetMeta(ctx, "turn", []byte(strconv.Itoa(turn))); err != nil {
			return struct{}{}, err
		}
		_, err := a.Send(ctx, client.Message{Topic: "churn", Payload: []byte(strconv.Itoa(turn))})
		return struct{}{}, err
	})
	return err
}

// replace stops an agent and starts another in its place. It takes turns among four cases: the same
// agent after a crash, the same after a leave, one with the same name and an empty disk, and one with
// a new name, like a new container.
func replace(t *testing.T, a *agent, turn int, seed string) *agent {
	t.Helper()
	p := a.plan
	p.seeds = []string{seed}
	switch way := turn / 5 % 4; way {
	case 1, 3:
		a.signal(t, syscall.SIGTERM)
		if code := a.exit(t, patience); code != 0 {
			t.Errorf("%s exited with %d after leaving", p.name, code)
		}
		if way == 3 {
			p.name, p.data = fmt.Sprintf("node-%d", 100+turn), private(t)
		}
	case 2:
		a.Kill()
		p.data = private(t)
	default:
		a.Kill()
	}
	return p.run(t)
}

// settled returns an error unless each agent lists exactly the running agents as alive, and all hold
// the same facts.
func settled(agents []*agent) error {
	var names []string
	for _, a := range agents {
		names = append(names, a.plan.name)
	}
	slices.Sort(names)
	var root string
	for _, a := range agents {
		listed, err := ask(a.Members)
		if err != nil {
			return err
		}
		var living []string
		for _, m := range listed {
			if m.State == "alive" {
				living = append(living, m.Name)
			}
		}
		if slices.Sort(living); !slices.Equal(living, names) {
			return fmt.Errorf("%s lists %v alive, want %v", a.plan.name, living, names)
		}
		lag, err := ask(a.Lag)
		if err != nil {
			return err
		}
		if root == "" {
			root = lag.Root
		}
		if lag.Root != root {
			return fmt.Errorf("%s holds other facts than %s", a.plan.name, agents[0].plan.name)
		}
	}
	return nil
}

// footprint is the resource use of a process.
type footprint struct{ memory, files int } // kB, descriptors

func (f footprint) String() string { return fmt.Sprintf("%d kB, %d descriptors", f.memory, f.files) }

// measure returns the median footprint of the agents.
func measure(t *testing.T, agents []*agent) footprint {
	t.Helper()
	var all []footprint
	for _, a := range agents {
		dir := fmt.Sprintf("/proc/%d/", a.Pid())
		open, err := os.ReadDir(dir + "fd")
		if err != nil {
			t.Fatal(err)
		}
		status, err := os.ReadFile(dir + "status")
		if err != nil {
			t.Fatal(err)
		}
		_, rest, _ := strings.Cut(string(status), "VmRSS:")
		size, err := strconv.Atoi(strings.Fields(rest)[0])
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, footprint{memory: size, files: len(open)})
	}
	return middle(all)
}

// middle returns the medians.
func middle(all []footprint) footprint {
	var memory, files []int
	for _, f := range all {
		memory, files = append(memory, f.memory), append(files, f.files)
	}
	slices.Sort(memory)
	slices.Sort(files)
	return footprint{memory: memory[len(memory)/2], files: files[len(files)/2]}
}
