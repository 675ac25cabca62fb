package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/sim"
)

// world holds the peers of a lab.
type world struct {
	t     *testing.T
	lab   *sim.Lab
	peers []*Peer
}

func newWorld(t *testing.T, opts sim.Options) *world {
	lab := sim.Prepare(t, opts)
	w := &world{t: t, lab: lab, peers: make([]*Peer, lab.Len())}
	lab.OnStart(func(n *sim.Node) {
		random := rand.New(rand.NewPCG(opts.Seed, uint64(n.Index())))
		p := NewPeer(t.Context(), n, random.IntN, func(Block) {})
		var again func()
		again = func() {
			p.CatchUp()
			n.After(catchUp, again)
		}
		n.After(catchUp, again)
		w.peers[n.Index()] = p
	})
	return w
}

// start runs nodes and waits until they know each other.
func (w *world) start(nodes ...int) {
	w.t.Helper()
	for _, i := range nodes {
		w.lab.Start(i)
	}
	w.lab.AdvanceUntil(time.Minute, "a formed cluster", w.lab.Full)
}

func (w *world) extend(node, size int) Block {
	w.t.Helper()
	b, err := w.peers[node].Extend(w.t.Context(), make([]byte, size))
	if err != nil {
		w.t.Fatal(err)
	}
	return b
}

// until lets time pass until nodes have a block at the end of their chain.
func (w *world) until(limit time.Duration, tip Block, nodes ...int) {
	w.t.Helper()
	w.lab.AdvanceUntil(limit, fmt.Sprintf("block %d at all", tip.Height), func() bool {
		return !slices.ContainsFunc(nodes, func(i int) bool { return w.peers[i].chain.Tip().Hash != tip.Hash })
	})
}

// Under heavy loss, with a node that is cut off for a while and one that joins at the end,
// all nodes end with the same chain.
func TestAllHoldOneChain(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	const nodes, late, lost, size = 12, 11, 5, 100_000
	for seed := range uint64(2) {
		w := newWorld(t, sim.Options{Nodes: nodes, Seed: seed, Network: sim.Network{Latency: time.Millisecond, Jitter: time.Millisecond, Loss: .1}})
		first := sim.Span(0, late)
		w.start(first...)
		var b Block
		for i := range 3 {
			b = w.extend(i, size)
			w.until(time.Minute, b, first...)
		}
		w.lab.Cut([]int{lost}, append(sim.Span(0, lost), sim.Span(lost+1, late)...))
		others := slices.DeleteFunc(sim.Span(0, late), func(i int) bool { return i == lost })
		for i := 6; i < 9; i++ {
			b = w.extend(i, size)
			w.until(time.Minute, b, others...)
		}
		w.lab.Advance(2 * time.Minute) // the messages are no longer kept
		w.lab.Heal()
		w.start(late)
		w.until(time.Minute, b, sim.Span(0, nodes)...)
		want := w.peers[0].chain.Hashes()
		for i, p := range w.peers {
			if hashes := p.chain.Hashes(); len(hashes) != 6 || !slices.Equal(hashes, want) {
				t.Errorf("seed %d: node %d has %v, want %v", seed, i, hashes, want)
			}
		}
		if w.peers[late].Asked() != 6 || w.peers[lost].Asked() < 3 {
			t.Errorf("seed %d: late node asked for %d blocks, cut-off node for %d", seed, w.peers[late].Asked(), w.peers[lost].Asked())
		}
	}
}

// Two nodes that make a block at once fork the chain; the next block decides.
func TestForksEnd(t *testing.T) {
	w := newWorld(t, sim.Options{Nodes: 8, Seed: 1})
	all := sim.Span(0, 8)
	w.start(all...)
	w.until(time.Second, w.extend(0, 10), all...)
	left, right := w.extend(2, 20), w.extend(3, 30)
	if left.Height != right.Height || left.Hash == right.Hash {
		t.Fatalf("no fork: %+v and %+v", left, right)
	}
	w.lab.Advance(time.Second)
	for i, p := range w.peers {
		if p.chain.Tip().Hash != w.peers[0].chain.Tip().Hash {
			t.Errorf("node %d holds %s, node 0 %s", i, p.chain.Tip().Hash, w.peers[0].chain.Tip().Hash)
		}
	}
	b := w.extend(5, 40)
	w.until(time.Second, b, all...)
	if b.Parent != left.Hash && b.Parent != right.Hash {
		t.Errorf("%+v follows neither block of the fork", b)
	}
}

// A node that has missed the last block finds it by asking, although no other block
// follows.
func TestTheLastBlockIsFoundByAsking(t *testing.T) {
	w := newWorld(t, sim.Options{Nodes: 4, Seed: 1})
	w.start(0, 1, 2)
	b := w.extend(1, 1000)
	w.until(time.Second, b, 0, 1, 2)
	w.start(3)
	w.until(2*catchUp, b, 3)
	if asked := w.peers[3].Asked(); asked != 1 {
		t.Errorf("node 3 asked for %d blocks, want 1", asked)
	}
}
