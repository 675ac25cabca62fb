package maps_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/agent/maps"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/shard"
)

// cluster has nodes that become agents or programs when a test says so.
type cluster struct {
	*hearsaytest.Cluster
	t *testing.T
}

func run(t *testing.T, opts hearsaytest.Options, f func(*testing.T, cluster)) {
	t.Helper()
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) { f(t, cluster{hearsaytest.New(t, opts), t}) })
}

// agent makes a node an agent that holds some maps.
func (c cluster) agent(i int, names ...string) *maps.Maps {
	var held []maps.Config
	for _, name := range names {
		held = append(held, maps.Config{Name: name})
	}
	s := maps.Start(c.Node(i), held)
	c.t.Cleanup(s.StopOpening)
	return s
}

func (c cluster) open(i int, isExposed bool) (*shard.Map[string], error) {
	m, err := shard.Open(c.t.Context(), c.Node(i), "m", shard.Options[string]{Merge: shard.Later[string], Exposed: isExposed})
	if err == nil {
		err = m.WaitSettled(c.t.Context())
	}
	return m, err
}

// program makes a node a program that holds the map m.
func (c cluster) program(i int, isExposed bool) *shard.Map[string] {
	c.t.Helper()
	m, err := c.open(i, isExposed)
	must(c.t, err)
	return m
}

// await waits until an agent's lookup of the map m has some result.
func (c cluster) await(s *maps.Maps, want error) (m maps.Map) {
	c.t.Helper()
	c.Await(fmt.Sprint("a lookup that returns ", want), func() bool {
		var err error
		m, err = s.Lookup("m")
		return errors.Is(err, want)
	})
	return m
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantValue(t *testing.T, m maps.Map, key, want string) {
	t.Helper()
	if got, _, err := m.Get(t.Context(), key); string(got) != want || err != nil {
		t.Fatalf("%s is %q with the error %v, want %q", key, got, err, want)
	}
}

func TestAllAgentsAndProgramsReachAMapOfAgents(t *testing.T) {
	run(t, hearsaytest.Options{Nodes: 4}, func(t *testing.T, c cluster) {
		other := c.agent(2)
		c.await(other, maps.ErrUnknown)
		holder := c.agent(0, "m")
		c.agent(1, "m")
		must(t, c.await(holder, nil).Put(t.Context(), "k", []byte("v")))
		m := c.await(other, nil)
		if wantValue(t, m, "k", "v"); !m.OfAgents {
			t.Error("the map is said to be a program's")
		}
		connected, err := shard.Connect(t.Context(), c.Node(3), "m", shard.Options[string]{})
		must(t, err)
		must(t, connected.Put(t.Context(), "k", "from a program"))
		wantValue(t, m, "k", "from a program")
	})
}

func TestAProgramsMapIsOpenOnlyWhileAllExposeIt(t *testing.T) {
	run(t, hearsaytest.Options{Nodes: 3}, func(t *testing.T, c cluster) {
		agent := c.agent(0)
		must(t, c.program(1, true).Put(t.Context(), "k", "v"))
		m := c.await(agent, nil)
		if wantValue(t, m, "k", "v"); m.OfAgents {
			t.Error("the map is said to be of agents")
		}

		private := c.program(2, false)
		c.await(agent, maps.ErrNotExposed)
		if got, _, err := m.Get(t.Context(), "k"); !errors.Is(err, shard.ErrUnavailable) {
			t.Errorf("a map from an earlier lookup gives %q and %v", got, err)
		}

		// A client of the agent writes a newer member status for the private member.
		var status map[string]json.RawMessage
		must(t, json.Unmarshal(c.Node(0).LastMetaOf(c.Node(2).Self().ID)["shard/m"], &status))
		status["Exposed"], status["Revision"] = json.RawMessage("true"), json.RawMessage("999")
		forged, err := json.Marshal(status)
		must(t, err)
		must(t, c.Node(0).SetMeta(t.Context(), "shard/m", forged))
		time.Sleep(time.Second)
		if _, err := agent.Lookup("m"); !errors.Is(err, maps.ErrNotExposed) {
			t.Errorf("after a member status from another member, the lookup returns %v", err)
		}

		must(t, private.Close(t.Context()))
		wantValue(t, c.await(agent, nil), "k", "v")
	})
}

func TestAnAgentIsRefusedAProgramsMap(t *testing.T) {
	run(t, hearsaytest.Options{Nodes: 2}, func(t *testing.T, c cluster) {
		program := c.program(0, false)
		must(t, program.Put(t.Context(), "k", "v"))
		agent := c.agent(1, "m")
		c.Await("a fault", func() bool { return len(agent.Faults()) == 1 })
		if f := agent.Faults()[0]; f.Name != "m" || !errors.Is(f.Err, shard.ErrTaken) {
			t.Errorf("the fault is %v", f)
		}
		c.await(agent, maps.ErrNotExposed)
		if homes := program.Locate("k"); len(homes) != 1 {
			t.Errorf("the key is at %d members", len(homes))
		}
	})
}

func TestAProgramIsRefusedAMapOfAgentsEvenIfTheyAreDown(t *testing.T) {
	run(t, hearsaytest.Options{Nodes: 3, Disks: true}, func(t *testing.T, c cluster) {
		other := c.agent(2)
		must(t, c.await(c.agent(0, "m"), nil).Put(t.Context(), "k", []byte("v")))
		time.Sleep(3 * time.Second) // for the holder's fact
		if _, err := c.open(1, true); !errors.Is(err, shard.ErrTaken) {
			t.Errorf("beside a running agent, Open returns %v", err)
		}
		must(t, c.Stop(0))
		c.await(other, shard.ErrUnavailable)
		if _, err := c.open(1, true); !errors.Is(err, shard.ErrTaken) {
			t.Errorf("beside a stopped agent, Open returns %v", err)
		}
		c.Start(0)
		c.agent(0, "m")
		wantValue(t, c.await(other, nil), "k", "v")
	})
}

func TestOneKindGetsAMapThatBothOpenAtOnce(t *testing.T) {
	run(t, hearsaytest.Options{Nodes: 2}, func(t *testing.T, c cluster) {
		var errProgram error
		var opening sync.WaitGroup
		opening.Go(func() { _, errProgram = c.open(0, true) })
		agent := c.agent(1, "m")
		opening.Wait()
		time.Sleep(5 * time.Second)
		if errors.Is(errProgram, shard.ErrTaken) == (len(agent.Faults()) == 1) {
			t.Errorf("the program has the error %v, and the agent the faults %v", errProgram, agent.Faults())
		}
	})
}

func TestTheLaterKindYieldsAfterAPartition(t *testing.T) {
	run(t, hearsaytest.Options{Nodes: 4}, func(t *testing.T, c cluster) {
		c.Partition([]int{0, 1}, []int{2, 3})
		time.Sleep(time.Minute)
		holder := c.agent(0, "m")
		must(t, c.await(holder, nil).WaitSettled(t.Context()))
		time.Sleep(time.Second)
		program := c.program(2, true)
		c.Heal()
		c.Await("the end of the program's map", func() bool { return errors.Is(program.WaitSettled(context.Background()), shard.ErrTaken) })
		if err := program.Put(t.Context(), "k", "v"); !errors.Is(err, shard.ErrTaken) {
			t.Errorf("a write of the program returns %v", err)
		}
		if faults := holder.Faults(); len(faults) > 0 {
			t.Error(faults)
		}
	})
}

func TestOnlyTheNamedAgentsRemoveFilesThatTheyDoNotHold(t *testing.T) {
	run(t, hearsaytest.Options{Nodes: 5, Disks: true}, func(t *testing.T, c cluster) {
		var agents []*maps.Maps
		for i := range 5 {
			agents = append(agents, c.agent(i, "m"))
		}
		time.Sleep(time.Minute)
		m := c.await(agents[0], nil)
		for k := range 50 {
			must(t, m.Put(t.Context(), fmt.Sprint(k), []byte("v")))
		}
		time.Sleep(time.Minute)
		agents[0].AnswerRemovals(t.Context())
		for i := 1; i <= 3; i++ { // the third is of a release that does not answer
			must(t, agents[i].Close())
			agents[i] = c.agent(i)
		}
		agents[2].AnswerRemovals(t.Context())
		c.Crash(4)
		time.Sleep(time.Minute)
		want := func(states string, at ...int) {
			t.Helper()
			var ids, got []string
			for _, i := range at {
				ids = append(ids, c.Node(i).Self().ID.String())
			}
			all, err := agents[1].Remove(t.Context(), "m", ids)
			must(t, err)
			for _, f := range all {
				got = append(got, f.Member+" "+f.State)
			}
			if strings.Join(got, ", ") != states {
				t.Errorf("got %+v, want %s", all, states)
			}
		}
		want("n0 held, n1 unused, n2 unused, n3 failed, n4 away")
		want("n0 held, n2 removed, n3 failed", 0, 2, 3)
		time.Sleep(time.Second)
		want("n0 held, n1 unused, n3 failed, n4 away")
		for i, wanted := range []int{1, 1, 0} {
			if left, err := os.ReadDir(filepath.Join(c.Dir(i), "maps")); len(left) != wanted || err != nil {
				t.Errorf("agent %d has %v, %v", i, left, err)
			}
		}
	})
}
