package demo

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	mathrand "math/rand/v2"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/internal/agent/reach"
	"github.com/hearsay-gossip/hearsay/internal/frontend/trace"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport/udp"
)

// How many nodes a demonstration has. The story needs one to crash and at least two on each side of
// a cut: one alone has no witness, and calls the others unreachable for half a minute before it
// lists them as dead. Above a hundred, encryption keeps two cores busy, and distorts the measured
// times. The default is above the 25 among which an update goes directly to all, so that it takes two
// hops.
const (
	NodesMin     = 5
	NodesMax     = 100
	NodesDefault = 30
)

// ErrNodes: the number of nodes is out of range.
var ErrNodes = fmt.Errorf("number of nodes must be within %d and %d", NodesMin, NodesMax)

// Reasons why a node is not started or ended, since the terminal and the page may both have asked
// for it.
var (
	errBusy      = errors.New("it is being started or ended")
	errRuns      = errors.New("it runs already")
	errDown      = errors.New("it does not run")
	errPaused    = errors.New("it is paused already")
	errNotPaused = errors.New("it is not paused")
)

// config returns [hearsay.Local] with half of its periods, since people are watching, and without a
// log. With even shorter periods a busy machine would not run each node in time, and healthy ones
// would look dead.
func config() hearsay.Config {
	cfg := hearsay.Local()
	cfg.Timing.ProbePeriod = 250 * time.Millisecond
	cfg.Timing.ProbeTimeout = 60 * time.Millisecond
	cfg.Timing.HealPeriod = time.Second
	cfg.Logger = slog.New(slog.DiscardHandler)
	return cfg
}

// cluster is a number of nodes on the loopback interface and the network
// between them. Nodes are known by their index. Its methods are safe for
// concurrent use, but no two may start or stop the same node at once.
type cluster struct {
	network *network
	ring    *seal.Ring
	journal *journal
	trails  trails
	places  []*place
	index   map[member.NodeID]int
	page    *page // nil: no node serves one

	mu     sync.Mutex // guards the last fields of each place, and the following
	side   []int      // by node while the cluster is cut, else nil
	closed bool
}

// place is where a node runs, has run, or may run again.
type place struct {
	name     string
	identity *seal.Identity
	turn     sync.Mutex // held while the node is started or ended
	epoch    uint64
	away     atomic.Bool // it is down or frozen; for hooks, which must not wait for a lock
	// presetOnly is set while it offers only the services that it starts with. They get no trail.
	presetOnly atomic.Bool

	addr    netip.AddrPort
	node    *hearsay.Node   // nil while it does not run
	close   func() error    // ends node and what was started with it
	watched *sync.WaitGroup // done when the last event of node is in the journal
	frozen  bool
	began   time.Time // when it was started last
	ended   time.Time // when it was ended last
}

// newCluster prepares nodes without starting any.
func newCluster(nodes int) (*cluster, error) {
	if nodes < NodesMin || nodes > NodesMax {
		return nil, fmt.Errorf("%d nodes: %w", nodes, ErrNodes)
	}
	ring, err := seal.NewRing(rand.Reader)
	if err != nil {
		return nil, err
	}
	c := &cluster{
		network: newNetwork(), ring: ring, journal: newJournal(nodes),
		places: make([]*place, nodes), index: make(map[member.NodeID]int, nodes),
	}
	for i := range c.places {
		identity, err := seal.NewIdentity(rand.Reader)
		if err != nil {
			return nil, err
		}
		c.places[i] = &place{name: nameOf(i), identity: identity}
		c.index[identity.ID()] = i
	}
	return c, nil
}

// start runs a node that does not run: for the first time, or again at the same
// address with the same identity.
func (c *cluster) start(ctx context.Context, i int) error {
	p := c.places[i]
	if !p.turn.TryLock() {
		return fmt.Errorf("start %s: %w", p.name, errBusy)
	}
	defer p.turn.Unlock()
	if c.node(i) != nil {
		return fmt.Errorf("start %s: %w", p.name, errRuns)
	}
	bind := "127.0.0.1:0"
	if addr := c.addr(i); addr.IsValid() {
		bind = addr.String()
	}
	socket, err := udp.Listen(ctx, bind)
	if err != nil {
		return fmt.Errorf("start %s: %w", p.name, err)
	}
	c.mu.Lock()
	p.addr, p.began = socket.Addr(), time.Now()
	p.epoch = uint64(member.NextEpoch(member.Epoch(p.epoch), time.Now().UnixNano(), mathrand.Uint64()))
	if c.side != nil {
		c.part() // it may be at an address of which no side is known
	}
	seeds := c.seeds(i)
	c.mu.Unlock()

	cfg := config()
	cfg.Name, cfg.Identity, cfg.Epoch, cfg.Ring = p.name, p.identity, p.epoch, c.ring
	port := c.network.attach(socket)
	cfg.Seeds, cfg.Transport = seeds, port
	p.away.Store(false)
	node, end, err := c.run(trace.With(ctx, c.hooks(i, port)), i, cfg)
	if err != nil {
		return fmt.Errorf("start %s: %w", p.name, err)
	}
	return c.watch(i, node, end)
}

// startAll starts the nodes that do not run yet, and returns the goal that all see each other alive.
func (c *cluster) startAll(ctx context.Context) (*goal, error) {
	all := make([]int, len(c.places))
	for i := range all {
		all[i] = i
	}
	whole := c.journal.expect(all, c.seesAlive(all))
	for _, i := range all {
		if err := c.start(ctx, i); err != nil && !errors.Is(err, errRuns) {
			return nil, err
		}
	}
	return whole, nil
}

// run starts a node, as an agent if it is to serve the page. end closes all of it.
func (c *cluster) run(ctx context.Context, i int, cfg hearsay.Config) (node *hearsay.Node, end func() error, err error) {
	if c.page == nil || i != server {
		node, err = hearsay.Start(ctx, cfg)
		if err != nil {
			return nil, nil, err
		}
		reach.Serve(context.Background(), node) // as agents do; ends with the node
		if c.page != nil {
			if err := c.page.equip(ctx, i, node); err != nil {
				return nil, nil, errors.Join(err, c.end(node))
			}
		}
		return node, func() error { return c.end(node) }, nil
	}
	a, err := agent.Start(ctx, c.page.agent(&cfg))
	if err != nil {
		return nil, nil, errors.Join(err, cfg.Transport.Close())
	}
	c.page.served(a)
	return a.Node(), a.Close, nil
}

// end closes a node that is no agent.
func (c *cluster) end(node *hearsay.Node) error {
	if c.page != nil {
		c.page.forget(node)
	}
	return node.Close()
}

// seedsMax is how many seeds a node gets. One would do for most, but a node that is started
// again may find the first of them down.
const seedsMax = 3

// seeds returns the addresses of a few other nodes that run.
func (c *cluster) seeds(except int) []string {
	var seeds []string
	for i, p := range c.places {
		if i != except && p.node != nil && len(seeds) < seedsMax {
			seeds = append(seeds, p.addr.String())
		}
	}
	return seeds
}

// watch begins to write down what a node notices. If the cluster was closed
// while the node started, so is the node.
func (c *cluster) watch(i int, node *hearsay.Node, end func() error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.places[i]
	if c.closed {
		return errors.Join(fmt.Errorf("start %s: %w", p.name, hearsay.ErrClosed), end())
	}
	watched := new(sync.WaitGroup)
	events := node.Events(context.Background()) // ends when the node is closed
	c.journal.begin(i, node)
	watched.Go(func() {
		for e := range events {
			c.journal.note(i, node, e)
		}
	})
	p.node, p.close, p.watched, p.frozen = node, end, watched, false
	return nil
}

// kill ends a node as a crash does: from the first moment on, not a byte leaves
// it.
func (c *cluster) kill(i int) error {
	p := c.places[i]
	if !p.turn.TryLock() {
		return fmt.Errorf("kill %s: %w", p.name, errBusy)
	}
	defer p.turn.Unlock()
	addr := c.addr(i)
	c.network.unplug(addr)
	defer c.network.plug(addr) // nothing listens there any more
	return c.stop(i)
}

// stop closes a node, if it runs.
func (c *cluster) stop(i int) error {
	p := c.places[i]
	c.mu.Lock()
	end, watched := p.close, p.watched
	if p.node != nil {
		p.ended = time.Now()
	}
	p.node, p.close, p.watched, p.frozen = nil, nil, nil, false
	p.away.Store(true)
	c.mu.Unlock()
	if end == nil {
		return nil
	}
	c.network.thaw(c.addr(i)) // a frozen node cannot end
	err := end()
	watched.Wait()
	if err != nil {
		return fmt.Errorf("close %s: %w", p.name, err)
	}
	return nil
}

// leave lets a node say goodbye before it is closed.
func (c *cluster) leave(ctx context.Context, i int) (hearsay.LeaveReport, error) {
	p := c.places[i]
	if !p.turn.TryLock() {
		return hearsay.LeaveReport{}, fmt.Errorf("leave of %s: %w", p.name, errBusy)
	}
	defer p.turn.Unlock()
	node := c.node(i)
	if node == nil {
		return hearsay.LeaveReport{}, nil
	}
	report, err := node.Leave(ctx)
	if err != nil {
		err = fmt.Errorf("leave of %s: %w", p.name, err)
	}
	return report, errors.Join(err, c.stop(i))
}

// freeze stops a node that runs without ending it, as SIGSTOP does with a process, or lets it go on.
func (c *cluster) freeze(i int, frozen bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.places[i]
	switch {
	case p.node == nil:
		return fmt.Errorf("%s: %w", p.name, errDown)
	case p.frozen && frozen:
		return fmt.Errorf("%s: %w", p.name, errPaused)
	case !p.frozen && !frozen:
		return fmt.Errorf("%s: %w", p.name, errNotPaused)
	}
	p.away.Store(frozen)
	if p.frozen = frozen; frozen {
		c.network.freeze(p.addr)
	} else {
		c.network.thaw(p.addr)
	}
	return nil
}

// cut parts the cluster in two halves, those that do not run included.
func (c *cluster) cut() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.side = make([]int, len(c.places))
	for i := range c.side {
		c.side[i] = c.sideOf(i)
	}
	c.part()
}

// part makes the network keep the sides apart.
func (c *cluster) part() {
	side := make(map[netip.AddrPort]int, len(c.places))
	for i, p := range c.places {
		side[p.addr] = c.side[i]
	}
	c.network.cut(side)
}

// heal ends the cut.
func (c *cluster) heal() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.side = nil
	c.network.heal()
}

// set lets a node that runs write an [entry].
func (c *cluster) set(ctx context.Context, i int, key, value string) (entry, error) {
	e := entry{c.places[i].identity.ID(), key}
	var err error
	switch node := c.node(i); {
	case node == nil:
		err = hearsay.ErrClosed
	case e.isFact():
		_, err = node.Facts("").Put(ctx, key, value)
	default:
		err = node.Meta().Set(ctx, key, []byte(value))
	}
	if err != nil {
		return entry{}, fmt.Errorf("set %s of %s: %w", key, c.places[i].name, err)
	}
	return e, nil
}

// node returns a node, or nil while it does not run.
func (c *cluster) node(i int) *hearsay.Node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.places[i].node
}

// addr returns where a node was started last; invalid if it never was.
func (c *cluster) addr(i int) netip.AddrPort {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.places[i].addr
}

// running returns the nodes that run and are not frozen, in order.
func (c *cluster) running() []int {
	c.mu.Lock()
	defer c.mu.Unlock()
	var running []int
	for i, p := range c.places {
		if p.node != nil && !p.frozen {
			running = append(running, i)
		}
	}
	return running
}

// close ends all nodes at once, as if the machine had lost its power.
func (c *cluster) close() error {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	if c.page != nil {
		c.page.rest()
	}
	errs := make([]error, len(c.places))
	var all sync.WaitGroup
	for i := range c.places {
		c.network.unplug(c.addr(i))
		all.Go(func() { errs[i] = c.stop(i) })
	}
	all.Wait()
	return errors.Join(errs...)
}

// name returns what people call the node of an identity.
func (c *cluster) name(id member.NodeID) string {
	if i, ok := c.index[id]; ok {
		return c.places[i].name
	}
	return id.Short()
}
