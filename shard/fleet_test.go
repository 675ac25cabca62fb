package shard_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/shard"
)

// fleet is a cluster in which each node has a map open for as long as its program runs.
type fleet struct {
	*hearsaytest.Cluster
	t *testing.T

	mu        sync.Mutex
	maps      map[int]*shard.Map[string] // of the latest run of each node
	adders    map[int]shard.Op[string, string]
	disks     map[int]*disk        // of the maps, if the nodes have data directories
	all       []*shard.Map[string] // of all runs
	closeErrs []error              // of graceful stops
}

func newFleet(t *testing.T, cluster hearsaytest.Options, options func(i int) shard.Options[string]) *fleet {
	return newFleetWithGuest(t, cluster, noGuest, options)
}

const noGuest = -1

// newFleetWithGuest returns a fleet in which one node uses [shard.Connect].
func newFleetWithGuest(t *testing.T, cluster hearsaytest.Options, guest int, options func(i int) shard.Options[string]) *fleet {
	f := &fleet{t: t, maps: map[int]*shard.Map[string]{}, adders: map[int]shard.Op[string, string]{}, disks: map[int]*disk{}}
	also := cluster.Program
	cluster.Program = func(ctx context.Context, i int, node *hearsay.Node) {
		if also != nil {
			also(ctx, i, node)
		}
		opts := options(i)
		if cluster.Disks {
			opts = shard.WithSpace(shard.WithDisk(opts, f.disk(i).mount()), f.disk(i).space)
		}
		m, err := opener(i == guest)(ctx, node, "m", opts)
		if err != nil {
			t.Error(err)
			return
		}
		adder := m.Op("add", func(e *shard.Edit[string], word string) (string, error) {
			e.Set(e.Value + " " + word)
			if word == "" {
				e.Delete()
			}
			return e.Value, nil
		})
		f.mu.Lock()
		f.maps[i], f.adders[i], f.all = m, adder, append(f.all, m)
		f.mu.Unlock()
		<-ctx.Done()
		crashed := hasStopped(node)
		limit, cancel := context.WithTimeout(context.Background(), 25*time.Second)
		defer cancel()
		if err := m.Close(limit); err != nil && !crashed {
			f.mu.Lock()
			f.closeErrs = append(f.closeErrs, err)
			f.mu.Unlock()
		}
	}
	f.Cluster = hearsaytest.New(t, cluster)
	return f
}

func opener(isGuest bool) func(context.Context, *hearsay.Node, string, shard.Options[string]) (*shard.Map[string], error) {
	if isGuest {
		return shard.Connect[string]
	}
	return shard.Open[string]
}

func hasStopped(node *hearsay.Node) bool {
	select {
	case <-node.Done():
		return true
	default:
		return false
	}
}

func (f *fleet) at(i int) *shard.Map[string] {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.maps[i]
}

// adder returns an operation that does what [adding] does. An empty word makes it delete the key.
func (f *fleet) adder(i int) shard.Op[string, string] {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.adders[i]
}

// total adds a number up over all runs.
func (f *fleet) total(of func(hearsay.ShardStats) uint64) (sum uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, m := range f.all {
		sum += of(m.Stats())
	}
	return sum
}

func (f *fleet) lost() uint64 { return f.total(func(s hearsay.ShardStats) uint64 { return s.Lost }) }

func (f *fleet) merges() uint64 {
	return f.total(func(s hearsay.ShardStats) uint64 { return s.Merges })
}

// settle waits until each running node lists exactly the running ones as alive, and the map has settled.
func (f *fleet) settle() {
	f.t.Helper()
	for waited := time.Duration(0); !f.isSettled(); waited += 50 * time.Millisecond {
		if waited > 5*time.Minute {
			for _, i := range f.Running() {
				f.t.Logf("n%d lists %d members as alive, and has %+v", i, f.Node(i).Stats().Alive, f.at(i).Stats())
			}
			f.t.Fatal("the map does not settle")
		}
		time.Sleep(50 * time.Millisecond)
	}
}

func (f *fleet) isSettled() bool {
	running := f.Running()
	epochs := map[member.NodeID]uint64{}
	for _, i := range running {
		epochs[f.Node(i).Self().ID] = f.Node(i).Self().Epoch
	}
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	for _, i := range running {
		alive := 0
		for _, m := range f.Node(i).Members() {
			if m.State == member.Alive {
				alive++
				if epochs[m.ID] != m.Epoch {
					return false
				}
			}
		}
		if alive != len(running) || f.at(i) == nil || f.at(i).Stats().Moving > 0 || f.at(i).WaitSettled(ended) != nil {
			return false
		}
	}
	return true
}

// homes returns the nodes that have a key in a settled map, with the owner first.
func (f *fleet) homes(key string) (nodes []int) {
	running := f.Running()
	for _, id := range f.at(running[0]).Locate(key) {
		nodes = append(nodes, running[slices.IndexFunc(running, func(i int) bool { return f.Node(i).Self().ID == id })])
	}
	return nodes
}

// union merges two sets of words.
func union(a, b string) string {
	words := strings.Fields(a + " " + b)
	slices.Sort(words)
	return strings.Join(slices.Compact(words), " ")
}

func adding(word string) func(string, bool) (string, error) {
	return func(words string, _ bool) (string, error) { return words + " " + word, nil }
}

// withFleet runs a test on a settled map with few shards. Its Merge shows the order of its arguments, unless opts has one.
func withFleet(t *testing.T, nodes int, opts shard.Options[string], test func(t *testing.T, f *fleet)) {
	withCluster(t, hearsaytest.Options{Nodes: nodes}, opts, test)
}

// withDisks is withFleet for nodes with data directories.
func withDisks(t *testing.T, nodes int, opts shard.Options[string], test func(t *testing.T, f *fleet)) {
	withCluster(t, hearsaytest.Options{Nodes: nodes, Disks: true}, opts, test)
}

func withCluster(t *testing.T, cluster hearsaytest.Options, opts shard.Options[string], test func(t *testing.T, f *fleet)) {
	cluster.Seed = testseed.Shift(cluster.Seed)
	if opts.Merge == nil {
		opts.Merge = func(earlier, later string) string { return earlier + "+" + later }
	}
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, cluster, func(int) shard.Options[string] { return shard.WithShards(opts, 8) })
		f.settle()
		test(t, f)
	})
}

func (f *fleet) put(i int, key, value string) {
	f.t.Helper()
	if err := f.at(i).Put(f.t.Context(), key, value); err != nil {
		f.t.Fatal(err)
	}
}

func (f *fleet) remove(i int, key string) {
	f.t.Helper()
	if err := f.at(i).Delete(f.t.Context(), key); err != nil {
		f.t.Fatal(err)
	}
}

// expect reads a key at a node. An empty value stands for a missing key.
func (f *fleet) expect(i int, key, want string) {
	f.t.Helper()
	got, found, err := f.at(i).Get(f.t.Context(), key)
	if got != want || found != (want != "") || err != nil {
		f.t.Fatalf("%s at n%d is %.40q, %t, %v; want %.40q", key, i, got, found, err, want)
	}
}

func (f *fleet) fill(keys int, value string) {
	for k := range keys {
		f.put(f.Running()[0], fmt.Sprint(k), value)
	}
}

func (f *fleet) expectFilled(keys int, value string) {
	f.t.Helper()
	for k := range keys {
		f.expect(f.Running()[0], fmt.Sprint(k), value)
	}
}

func (f *fleet) copies() (n int) {
	for _, i := range f.Running() {
		n += f.at(i).Stats().Keys
	}
	return n
}

func (f *fleet) others(nodes ...int) []int {
	return slices.DeleteFunc(f.Running(), func(i int) bool { return slices.Contains(nodes, i) })
}

func wantError(t *testing.T, err, want error, uncertain bool) {
	t.Helper()
	if !errors.Is(err, want) || errors.Is(err, shard.ErrUncertain) != uncertain {
		t.Fatalf("got %v, want %v, uncertain: %t", err, want, uncertain)
	}
}

// zoned puts node i into zone i%zones.
func zoned(zones int) func(int, *hearsay.Config) {
	return func(i int, cfg *hearsay.Config) { cfg.Zone = fmt.Sprint("z", i%zones) }
}

// together calls f for some nodes at the same time.
func together(nodes []int, f func(i int)) {
	var running sync.WaitGroup
	for _, i := range nodes {
		running.Go(func() { f(i) })
	}
	running.Wait()
}

// elapsed returns how much virtual time a function takes.
func elapsed(f func()) time.Duration {
	began := time.Now()
	f()
	return time.Since(began)
}

// keyAt returns a key whose homes begin with some nodes.
func (f *fleet) keyAt(nodes ...int) string {
	f.t.Helper()
	for k := range 1000 {
		if key := fmt.Sprint("key", k); slices.Equal(f.homes(key)[:len(nodes)], nodes) {
			return key
		}
	}
	f.t.Fatalf("no key is at %v", nodes)
	return ""
}
