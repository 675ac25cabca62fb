package hearsaytest

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/base/bubble"
	"github.com/hearsay-gossip/hearsay/seal"
)

// Options describe a cluster. The zero value of a field means its default.
type Options struct {
	// Nodes is how many nodes start with the cluster. They are numbered from 0, and named n0, n1, and so on.
	Nodes int

	// Program runs in a goroutine of its own at each start of a node. Its context ends when the node is asked to stop, as
	// on SIGTERM, or has crashed, and it must then return within 30 s. The node keeps running if Program returns earlier.
	Program func(ctx context.Context, i int, node *hearsay.Node)

	// Config may change the configuration before each start of a node, for example to set Zone or Subscribe. It must leave
	// Transport and DataDir alone. By default, the seeds are the nodes that run, and the log is discarded.
	Config func(i int, cfg *hearsay.Config)

	// Disks gives each node a data directory, so that it restarts as the same member. The program may keep files of its
	// own in [Cluster.Dir]. Without disks, each start makes a new member with the same name and address.
	Disks bool

	// Latency is how long data takes from one node to another. The default is 1 ms.
	Latency time.Duration
	// Loss is the share of datagrams that are lost, from 0 to 1. Streams lose nothing.
	Loss float64
	// Seed is the random seed for the identities of the nodes, their choices of peers, and the losses.
	Seed uint64
}

// Cluster is a set of nodes and the network between them. Its methods fail the test if they are misused. They are safe
// for concurrent use, as long as one goroutine at a time starts or ends any one node.
type Cluster struct {
	t        testing.TB
	opts     Options
	disks    string // the parent of all data directories
	network  *network
	settling chan struct{} // a lock for synctest.Wait, which unlike a mutex lets its callers block durably

	mu     sync.Mutex // never held while waiting
	runs   []*run     // the latest run of each node; nil before the first
	starts int
	pauses time.Duration // the length of the last pause
}

// run is one life of a node and its program.
type run struct {
	node     *hearsay.Node
	port     *port
	cancel   context.CancelFunc // of the program
	returned chan struct{}      // closed when the program has returned
}

// grace is how long a program and then its node may each take to stop. It is the default of Kubernetes.
const grace = 30 * time.Second

// New starts a cluster, and returns when all its nodes are ready and list each other. It must be called inside
// [synctest.Test]. At the end of the test, all nodes are closed.
func New(t testing.TB, opts Options) *Cluster {
	t.Helper()
	c := &Cluster{t: t, opts: opts, network: newNetwork(opts.Seed), settling: make(chan struct{}, 1)}
	c.settle() // outside a bubble, this panics before any node has started
	c.SetLatency(cmp.Or(opts.Latency, time.Millisecond))
	c.SetLoss(opts.Loss)
	if opts.Disks {
		c.disks = t.TempDir()
	}
	t.Cleanup(c.close)
	for range opts.Nodes {
		c.Add()
	}
	c.Await("all nodes to be ready", func() bool {
		running := c.Running()
		return !slices.ContainsFunc(running, func(i int) bool {
			n := c.Node(i)
			return n.Ready() != nil || n.Stats().Alive < len(running)
		})
	})
	return c
}

// settle waits until all other goroutines are blocked.
func (c *Cluster) settle() {
	c.settling <- struct{}{}
	defer func() { <-c.settling }()
	synctest.Wait()
}

// pause also waits until all other goroutines are blocked, because virtual time passes only then. Unlike synctest.Wait,
// it may be used while the test itself waits. Each pause is a nanosecond longer than the last, so that it does not end
// together with another pause, or with the timers that were set after one.
func (c *Cluster) pause() {
	c.mu.Lock()
	c.pauses++
	d := c.pauses
	c.mu.Unlock()
	time.Sleep(d)
}

// Await lets time pass until a condition holds. If that takes more than two minutes, it fails the test with a message that
// names what it has waited for. It calls [synctest.Wait], so no other goroutine may do so meanwhile, except through Await.
func (c *Cluster) Await(what string, holds func() bool) {
	c.t.Helper()
	if !bubble.Await(c.settle, holds) {
		c.t.Fatalf("hearsaytest: waited %v for %s", bubble.Patience, what)
	}
}

// Len returns the number of nodes, including those that are down.
func (c *Cluster) Len() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.runs)
}

// Node returns the latest run of a node, even if that has ended.
func (c *Cluster) Node(i int) *hearsay.Node {
	c.t.Helper()
	c.check(i)
	if r := c.latest(i); r != nil {
		return r.node
	}
	return nil // its first start is under way
}

// Running returns the numbers of the nodes that run, in ascending order.
func (c *Cluster) Running() []int {
	var running []int
	for i := range c.Len() {
		if c.latest(i).isRunning() {
			running = append(running, i)
		}
	}
	return running
}

// Dir returns the data directory of a node, or "" without [Options.Disks].
func (c *Cluster) Dir(i int) string {
	if c.disks == "" {
		return ""
	}
	return filepath.Join(c.disks, nameOf(i))
}

func nameOf(i int) string { return fmt.Sprint("n", i) }

func (c *Cluster) latest(i int) *run {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.runs[i]
}

func (r *run) isRunning() bool {
	if r == nil {
		return false
	}
	select {
	case <-r.node.Done():
		return false
	default:
		return true
	}
}

func (c *Cluster) check(nodes ...int) {
	c.t.Helper()
	for _, i := range nodes {
		if i < 0 || i >= c.Len() {
			c.t.Fatalf("hearsaytest: there is no node %d among %d", i, c.Len())
		}
	}
}

// Add starts one more node as [Cluster.Start] does, and returns its number.
func (c *Cluster) Add() int {
	c.t.Helper()
	c.mu.Lock()
	i := len(c.runs)
	c.runs = append(c.runs, nil)
	c.mu.Unlock()
	c.Start(i)
	return i
}

// Start starts a node that is down, and its program. It returns when the program first blocks, which is usually before the
// node has joined; see [hearsay.Node.WaitReady].
func (c *Cluster) Start(i int) *hearsay.Node {
	c.t.Helper()
	c.check(i)
	if last := c.latest(i); last.isRunning() {
		c.t.Fatalf("hearsaytest: start of node %d: it runs", i)
	} else if last != nil {
		c.end(i, last) // its program may have closed it
	}
	cfg := c.config(i)
	port, err := c.network.listen(i, cfg.Zone)
	var node *hearsay.Node
	if err == nil {
		cfg.Transport = port
		node, err = hearsay.Start(context.Background(), cfg)
	}
	if err != nil {
		c.t.Fatalf("hearsaytest: node %d: %v", i, err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	r := &run{node: node, port: port, cancel: cancel, returned: make(chan struct{})}
	c.mu.Lock()
	c.runs[i] = r
	c.mu.Unlock()
	go func() {
		defer close(r.returned)
		if c.opts.Program != nil {
			c.opts.Program(ctx, i, node)
		}
	}()
	c.pause()  // the test may be in synctest.Wait until then
	c.settle() // unlike a pause, this tells the race detector that the program has run
	return node
}

// config returns the configuration for the next start of a node, without its transport.
func (c *Cluster) config(i int) hearsay.Config {
	c.mu.Lock()
	c.starts++
	start := c.starts
	c.mu.Unlock()
	life := start
	if c.opts.Disks {
		life = 0
	}
	cfg := hearsay.Config{
		Name: nameOf(i), Ring: seal.DevRing("hearsaytest"), DataDir: c.Dir(i), Logger: slog.New(slog.DiscardHandler),
		Identity:   seal.IdentityFromSeed(sha256.Sum256(fmt.Append(nil, c.opts.Seed, i, life))),
		RandomSeed: c.opts.Seed<<20 + uint64(start),
	}
	for _, other := range c.Running() {
		cfg.Seeds = append(cfg.Seeds, addrOf(other).String())
	}
	if c.opts.Config != nil {
		c.opts.Config(i, &cfg)
	}
	return cfg
}

// Stop stops a node gracefully. It ends the context of the program, waits until the program has returned, and then calls
// [hearsay.Node.Shutdown], whose error it returns. It does nothing more if the node is down by then.
func (c *Cluster) Stop(i int) (err error) {
	c.t.Helper()
	c.check(i)
	r := c.latest(i)
	r.port.thaw()
	c.endProgram(i, r)
	if r.isRunning() {
		ctx, cancel := context.WithTimeout(context.Background(), grace)
		defer cancel()
		err = r.node.Shutdown(ctx)
	}
	c.end(i, r)
	return err
}

// Crash ends a node as if its process had been killed. The node sends nothing more, and its host refuses connections. Its
// directory keeps only what had been written to it, and loses whatever the node or the program saves while it ends.
// For a host that falls silent, call [Cluster.Partition] first. Crash does nothing if the node is down.
func (c *Cluster) Crash(i int) {
	c.t.Helper()
	c.check(i)
	r := c.latest(i)
	if !r.isRunning() {
		return
	}
	c.pause()
	dir, image := c.Dir(i), c.Dir(i)+".crashed"
	var err error
	if c.opts.Disks {
		err = bubble.CopyDisk(image, dir)
	}
	r.port.kill()
	c.end(i, r)
	if err == nil && c.opts.Disks {
		err = errors.Join(os.RemoveAll(dir), os.Rename(image, dir))
	}
	if err != nil {
		c.t.Fatalf("hearsaytest: crash of node %d: %v", i, err)
	}
}

// Freeze stops a node for some time, as SIGSTOP or the pause of a virtual machine would, and returns at once. The node
// sends and receives nothing, but its host accepts connections. What arrives meanwhile waits for the node.
//
// Go cannot stop goroutines, so the program and its timers keep running. The node itself stops when it next tries to
// send a datagram. From then on, calls that need it, such as writes and [hearsay.Node.Stats], wait for the end of the freeze.
//
// A later call replaces the time that is left, so 0 ends a freeze. So do [Cluster.Stop] and [Cluster.Crash].
func (c *Cluster) Freeze(i int, d time.Duration) {
	c.t.Helper()
	c.check(i)
	r := c.latest(i)
	if !r.isRunning() {
		c.t.Fatalf("hearsaytest: freeze of node %d: it is down", i)
	}
	r.port.freezeFor(d)
}

// Restart is [Cluster.Stop] and then [Cluster.Start], as in a deployment. It returns the error of Stop.
func (c *Cluster) Restart(i int) error {
	c.t.Helper()
	err := c.Stop(i)
	c.Start(i)
	return err
}

// end closes a node, and waits for its program. It may be called more than once.
func (c *Cluster) end(i int, r *run) {
	c.t.Helper()
	r.port.thaw()
	if err := errors.Join(r.node.Close(), r.node.Err()); err != nil {
		c.t.Errorf("hearsaytest: node %d: %v", i, err)
	}
	c.endProgram(i, r)
}

func (c *Cluster) endProgram(i int, r *run) {
	c.t.Helper()
	r.cancel()
	select {
	case <-r.returned:
	case <-time.After(grace):
		c.t.Errorf("hearsaytest: the program of node %d has not returned within %v after its context ended", i, grace)
	}
}

// close ends all nodes together, so that no program reacts to the end of another.
func (c *Cluster) close() {
	var ending sync.WaitGroup
	for i := range c.Len() {
		if r := c.latest(i); r != nil {
			ending.Go(func() { c.end(i, r) })
		}
	}
	ending.Wait()
	time.Sleep(grace) // for handlers that still sleep, since time stops with the test
}
