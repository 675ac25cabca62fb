package rotation

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(testseed.Tests{M: m}) }

// cluster is a cluster of real nodes on a network in memory, inside a bubble of
// testing/synctest.
type cluster struct {
	t           *testing.T
	network     *mem.Network
	nodes       []*node
	loss        float64
	restartWait time.Duration // of nodes that start from now on
	moved       map[int]int   // the addresses of nodes that start elsewhere than at their index
	changes     []func(*hearsay.Config)

	mu    sync.Mutex
	drawn *rand.Rand
	walls func(a, b int) bool // whether nothing passes between two nodes; nil: all does
}

// node is a member with what it has on disk.
type node struct {
	*hearsay.Node
	*Keyring
	index  int
	former []hearsay.Member // whom it knew when it last had members
	plain  bool             // it starts without a keyring
	facts  [][]byte         // as of its last call of stop
	peers  []hearsay.Member // the same for its members
	again  atomic.Bool      // its keyring has asked for a restart

	mu   sync.Mutex
	disk *seal.Ring
	file *seal.Ring // what an operator has written since the last read
	full error      // of the disk
	memo []byte
}

func newCluster(t *testing.T, size int, changes ...func(*hearsay.Config)) *cluster {
	c := &cluster{t: t, changes: changes, drawn: rand.New(rand.NewPCG(testseed.Shift[uint64](1), 2))}
	c.network = mem.NewNetwork(mem.Options{
		Latency: func(_, _ netip.AddrPort) time.Duration { return time.Millisecond },
		Ignore:  c.walled,
		Lose: func(from, to netip.AddrPort, _ []byte) bool {
			if c.walled(from, to) {
				return true
			}
			c.mu.Lock()
			defer c.mu.Unlock()
			return c.drawn.Float64() < c.loss
		},
	})
	for i := range size {
		c.nodes = append(c.nodes, &node{index: i, disk: seal.DevRing("test")})
		c.start(i)
	}
	c.await("full views", func() bool {
		return !slices.ContainsFunc(c.nodes, func(n *node) bool { return n.Stats().Alive != size })
	})
	return c
}

func (c *cluster) walled(from, to netip.AddrPort) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.walls != nil && c.walls(int(from.Addr().As4()[3]), int(to.Addr().As4()[3]))
}

func (c *cluster) wall(between func(a, b int) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.walls = between
}

func addrOf(i int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), hearsay.DefaultPort)
}

// start starts a node with what is on its disk.
func (c *cluster) start(i int) {
	c.t.Helper()
	n := c.nodes[i]
	if n.peers != nil {
		n.former = slices.Clone(n.peers)
		for i := range n.former {
			n.former[i].State = max(n.former[i].State, member.Dead)
		}
	} else if n.Node != nil && len(n.Members()) > 1 {
		n.former = nil
		for _, m := range n.Members()[1:] {
			if m.State != member.Left {
				n.former = append(n.former, hearsay.Member{ID: m.ID, Name: m.Name, State: member.Dead})
			}
		}
	}
	place, err := c.network.Listen(addrOf(cmp.Or(c.moved[i], i)))
	if err != nil {
		c.t.Fatal(err)
	}
	cfg := hearsay.Local()
	cfg.Name, cfg.Ring, cfg.Transport = fmt.Sprintf("n%d", i), StartRing(n.memo, n.disk), place
	for _, change := range c.changes {
		change(&cfg)
	}
	identity := [32]byte{byte(i), byte(i >> 8), 1}
	binary.BigEndian.PutUint64(identity[8:], testseed.Shift[uint64](0))
	cfg.Identity = seal.IdentityFromSeed(identity)
	cfg.Logger, cfg.RandomSeed = slog.New(slog.DiscardHandler), testseed.Shift(uint64(i)+1)
	if i > 0 {
		cfg.Seeds = []string{addrOf(0).String()}
	} else if len(c.nodes) > 1 {
		cfg.Seeds = []string{addrOf(1).String()}
	}
	for _, m := range n.peers {
		if m.State != member.Left && len(cfg.Peers) < 15 { // as many as a data directory gives
			cfg.Peers = append(cfg.Peers, m.Addr.String())
		}
		if m.Live() {
			cfg.PeerNames = append(cfg.PeerNames, m.Name)
		}
	}
	if n.facts != nil && !Exposed(n.memo, n.disk) {
		cfg.Facts = slices.Values(n.facts)
	}
	if n.Node, err = hearsay.Start(c.t.Context(), cfg); err != nil {
		c.t.Fatal(err)
	}
	started := n.Node
	c.t.Cleanup(func() { _ = started.Close() })
	if n.plain {
		return
	}
	n.Keyring, err = Start(c.t.Context(), n.Node, Config{
		Ring: n.disk, Save: n.save, SavePrivate: n.save, File: n.changed, Logger: cfg.Logger, Former: n.former, Remember: n.remember, Remembered: n.memo,
		RestartWait: c.restartWait, Restart: func() { n.again.Store(true) },
	})
	if err != nil {
		c.t.Fatal(err)
	}
}

// stop ends a node, and keeps its facts and peers as a data directory would.
func (c *cluster) stop(i int, gracefully bool) {
	n := c.nodes[i]
	n.facts = nil
	for record := range n.ExportFacts() {
		n.facts = append(n.facts, slices.Clone(record))
	}
	met := slices.Clone(n.Members()[1:])
	for _, old := range n.peers {
		if old.State == member.Left && !containsMember(met, old.ID) {
			met = append(met, old)
		}
	}
	if n.peers == nil || !n.isCutOff() {
		n.peers = met
	}
	if gracefully {
		ctx, cancel := context.WithTimeout(c.t.Context(), time.Second)
		defer cancel()
		_, _ = n.Leave(ctx) // it may have nobody to tell
	}
	_ = n.Close()
	synctest.Wait()
	n.again.Store(false)
}

// serveRestarts starts the nodes again whose keyrings have asked for it.
func (c *cluster) serveRestarts() {
	for i, n := range c.nodes {
		if n.again.Load() {
			c.stop(i, false)
			c.start(i)
		}
	}
}

func (n *node) save(ring *seal.Ring) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.full == nil {
		n.disk = ring
	}
	return n.full
}

func (n *node) remember(memo []byte) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.full == nil {
		n.memo = memo
	}
	return n.full
}

func (n *node) changed() (*seal.Ring, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	file := n.file
	n.file = nil
	return file, nil
}

// write replaces the ring's file, as an operator does.
func (n *node) write(ring *seal.Ring) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.disk, n.file = ring, ring
}

func (n *node) breakDisk(err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.full = err
}

func (n *node) isCutOff() bool {
	n.Keyring.mu.Lock()
	defer n.Keyring.mu.Unlock()
	return n.cutOff()
}

func (n *node) isAlone() bool {
	return !slices.ContainsFunc(n.Members(), func(m hearsay.Member) bool { return !m.Self && m.Live() })
}

// crash ends a node without a goodbye, and waits until the others know.
func (c *cluster) crash(i int) {
	c.t.Helper()
	_ = c.nodes[i].Close()
	c.await("a verdict", func() bool {
		return !slices.ContainsFunc(c.nodes, func(n *node) bool { return n.index != i && n.Stats().Alive != len(c.nodes)-1 })
	})
}

// patience is virtual time.
const patience = 3 * time.Minute

// await lets virtual time pass until a condition holds, and returns how long that took.
func (c *cluster) await(what string, holds func() bool) time.Duration {
	c.t.Helper()
	begun := time.Now()
	for time.Since(begun) < patience {
		synctest.Wait()
		c.serveRestarts()
		if holds() {
			return time.Since(begun)
		}
		time.Sleep(10 * time.Millisecond)
	}
	for _, n := range c.nodes {
		var members []string
		for _, m := range n.Members()[1:] {
			members = append(members, m.Name+" "+m.State.String())
		}
		s := n.Status()
		c.t.Logf("n%d: %q, keys %v, lacks %v, awaits %q, %s %s", n.index, members, n.Ring().KeyIDs(), s.Lacks, namesOf(s.Awaited), n.Freshness().Cause, s.Problem)
	}
	c.t.Fatalf("%s: not within %v", what, patience)
	return 0
}

// all reports whether all nodes have exactly these keys, the primary one first.
func (c *cluster) all(keys ...seal.KeyID) func() bool {
	return func() bool {
		return !slices.ContainsFunc(c.nodes, func(n *node) bool { return !slices.Equal(n.Ring().KeyIDs(), keys) })
	}
}

// lose makes the network lose a share of the datagrams.
func (c *cluster) lose(share float64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.loss = share
}

// suspicions returns the total number of suspicions on all nodes.
func (c *cluster) suspicions() (sum uint64) {
	for _, n := range c.nodes {
		sum += n.Stats().Suspicions
	}
	return sum
}

// quiet fails the test if any member was ever suspected.
func (c *cluster) quiet() {
	c.t.Helper()
	for _, n := range c.nodes {
		if s := n.Stats(); s.Suspicions != 0 || s.Alive != len(c.nodes) {
			c.t.Errorf("n%d has %d suspicions, and sees %d alive", n.index, s.Suspicions, s.Alive)
		}
	}
}

func TestAResyncDropsTheAccountsOfForgottenMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		k, other, forgotten := c.nodes[0].Keyring, c.nodes[1].Self(), c.nodes[1].Self()
		forgotten.ID[0]++
		k.onEvent(&hearsay.Event{Kind: hearsay.MetaSet, Member: forgotten, Value: c.nodes[1].MetaOf(other.ID)[MetaKey]})
		k.onEvent(&hearsay.Event{Kind: hearsay.Resync})
		k.mu.Lock()
		defer k.mu.Unlock()
		if peers := k.machine.peers; len(peers) != 1 || peers[other.ID] == nil {
			t.Errorf("the accounts are %v", peers)
		}
	})
}
