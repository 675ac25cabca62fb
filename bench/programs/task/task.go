// Package task measures how a change that one node makes reaches all others: the work that
// programs embed memberlist for.
package task

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/sigcache"
	"github.com/hearsay-gossip/hearsay/internal/command/benchcluster"
	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
	"github.com/hearsay-gossip/hearsay/internal/lab/loopback"
)

const (
	// Changes is how many are made, one after another, each by a random node.
	Changes = 30
	// period is from one to the next, so that each travels alone, and both libraries get as many a second.
	period = 1500 * time.Millisecond
	// warmup is how many changes come before those that count. They show that the cluster
	// is complete.
	warmup = 3
	// settle is left for the messages of the joins.
	settle = 10 * time.Second
	// patience covers an exchange of states, which repairs what gossip has missed.
	patience = 3 * time.Minute

	basePort = 10_000
)

// Node is a node of the program.
type Node interface {
	// Change makes the change with a number, which others must see.
	Change(ctx context.Context, number int) error
}

// Start starts the node with an index at an address of the loopback interface. It joins the
// seed, unless that is empty, and calls seen with the number of each change that it sees. It
// may call seen again.
type Start func(ctx context.Context, index int, addr, seed string, seen func(number int)) (Node, error)

// Main runs as many nodes as the first argument says, and prints the figures as JSON. The harness
// has given it a network namespace of its own.
func Main(start Start) { exit(run(context.Background(), start, os.Args[1:], measure)) }

// Idle is [Main] for nodes that make no changes, and may be nil.
func Idle(start Start) { exit(run(context.Background(), start, os.Args[1:], rest)) }

func exit(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context, start Start, args []string, work func(context.Context, []Node, *watch) (harness.Figures, error)) error {
	if len(args) != 1 {
		return errors.New("want the number of nodes; this program is started by bench/programs")
	}
	count, err := strconv.Atoi(args[0])
	if err != nil {
		return err
	}
	if err := benchcluster.RaiseFiles(count); err != nil {
		return err
	}
	sigcache.Separate()
	watch := newWatch(count)
	nodes := make([]Node, count)
	addr := func(i int) string { return fmt.Sprintf("127.0.0.1:%d", basePort+i) }
	for i := range nodes {
		seed := ""
		if i > 0 {
			seed = addr(0)
		}
		if nodes[i], err = start(ctx, i, addr(i), seed, func(number int) { watch.saw(i, number) }); err != nil {
			return fmt.Errorf("node %d: %w", i, err)
		}
	}
	r, err := work(ctx, nodes, watch)
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(r)
}

// rest measures for as long as the interval of push/pull among 100 nodes, after as long a time.
func rest(ctx context.Context, nodes []Node, _ *watch) (r harness.Figures, err error) {
	const span = 90 * time.Second
	time.Sleep(span)
	cost, err := loopback.Measure(func() error { return harness.Sleep(ctx, span) })
	r.Add("traffic of a node", "B/s", harness.Per(cost.Bytes, len(nodes))/span.Seconds())
	r.Add("CPU of a node", "ms/s", 1e3*cost.Processor.Seconds()/float64(len(nodes))/span.Seconds())
	return r, err
}

func measure(ctx context.Context, nodes []Node, watch *watch) (r harness.Figures, err error) {
	time.Sleep(settle)
	change := func(number int) error {
		origin := rand.IntN(len(nodes))
		watch.saw(origin, number)
		return nodes[origin].Change(ctx, number)
	}
	for i := range warmup {
		if _, err := watch.follow(i, change); err != nil {
			return r, err
		}
	}
	var times, halves []time.Duration
	begin := time.Now()
	cost, err := loopback.Measure(func() error {
		for i := range Changes {
			took, err := watch.follow(warmup+i, change)
			if err != nil {
				return err
			}
			times, halves = append(times, took), append(halves, watch.toHalf())
			time.Sleep(time.Until(begin.Add(time.Duration(i+1) * period)))
		}
		return nil
	})
	span := time.Since(begin).Seconds()
	r.Millis("a change at half of the nodes, median", harness.Quantile(halves, Changes, 0.5, 0))
	r.Millis("a change at all nodes, median", harness.Quantile(times, Changes, 0.5, 0))
	r.Millis("a change at all nodes, slowest", harness.Quantile(times, Changes, 1, 0))
	r.Add("traffic of all nodes", "kB/s", float64(cost.Bytes)/1e3/span)
	r.Add("CPU of all nodes", "ms/s", 1e3*cost.Processor.Seconds()/span)
	return r, err
}

// watch knows which nodes have seen the change that is on its way.
type watch struct {
	mu          sync.Mutex
	nodes       int
	number      int
	seen        map[int]bool
	begun, half time.Time     // when it was made, and when half of the nodes had seen it
	reached     chan struct{} // closed when all have seen it
}

func newWatch(nodes int) *watch { return &watch{nodes: nodes, number: -1} }

func (w *watch) saw(node, number int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if number != w.number || w.seen[node] {
		return
	}
	w.seen[node] = true
	if len(w.seen) == (w.nodes+1)/2 {
		w.half = time.Now()
	}
	if len(w.seen) == w.nodes {
		close(w.reached)
	}
}

// toHalf returns after which time half of the nodes had the last change.
func (w *watch) toHalf() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.half.Sub(w.begun)
}

// follow makes a change, and returns after which time all nodes had it.
func (w *watch) follow(number int, change func(int) error) (time.Duration, error) {
	w.mu.Lock()
	w.number, w.seen, w.reached = number, make(map[int]bool), make(chan struct{})
	reached, begin := w.reached, time.Now()
	w.begun = begin
	w.mu.Unlock()
	if err := change(number); err != nil {
		return 0, fmt.Errorf("change %d: %w", number, err)
	}
	select {
	case <-reached:
		return time.Since(begin), nil
	case <-time.After(patience):
		w.mu.Lock()
		defer w.mu.Unlock()
		return 0, fmt.Errorf("change %d reached %d of %d nodes in %v", number, len(w.seen), w.nodes, patience)
	}
}
