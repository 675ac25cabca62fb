package main

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

const (
	step    = 10 * time.Millisecond // of virtual time
	latency = 100 * time.Millisecond
)

// The ways of running the node; the package comment has them as flags.
var (
	plain    = Config{AckDelay: AckDelay, Compare: Compare}
	straight = Config{AckDelay: 30 * time.Second, Compare: Compare}
	fast     = Config{Batch: 300 * time.Millisecond, AckDelay: AckDelay, Compare: Compare}
	thrifty  = Config{Batch: 1300 * time.Millisecond, AckDelay: AckDelay, Compare: Compare}
)

// network carries lines between nodes in virtual time. The name of a node is its index.
type network struct {
	t     *testing.T
	rand  *rand.Rand
	nodes []*Node
	now   time.Duration
	lines []transit               // in the order of their arrival
	drops func(from, to int) bool // nil if no line is lost

	messages int             // between nodes
	began    []time.Duration // when each value was broadcast
	holders  []int           // how many nodes have each value
	counted  []int           // how many values of each node are in holders
	slowest  time.Duration   // the longest time that a value took to the last node
}

// transit is a line on its way to a node.
type transit struct {
	at   time.Duration
	to   int
	line []byte
}

func newNetwork(t *testing.T, nodes int, cfg Config) *network {
	w := &network{t: t, rand: rand.New(rand.NewPCG(1, 1)), counted: make([]int, nodes)}
	cfg.Rand, cfg.Log = w.rand, slog.New(slog.NewTextHandler(t.Output(), nil))
	var names []string
	for i := range nodes {
		w.nodes, names = append(w.nodes, NewNode(cfg)), append(names, strconv.Itoa(i))
	}
	for i, name := range names {
		w.request(i, answer{"type": "init", "node_id": name, "node_ids": names})
	}
	return w
}

// request hands a client's request to a node.
func (w *network) request(to int, body answer) {
	line, err := json.Marshal(answer{"src": "client", "body": body})
	if err != nil {
		w.t.Fatal(err)
	}
	w.nodes[to].Line(w.now, line)
}

// broadcast gives the values 0, 1, 2 and so on to random nodes for some time, with a pause after each.
func (w *network) broadcast(d, pause time.Duration) {
	for range d / pause {
		w.request(w.rand.IntN(len(w.nodes)), answer{"type": "broadcast", "message": len(w.began)})
		w.began, w.holders = append(w.began, w.now), append(w.holders, 0)
		w.advance(pause)
	}
}

// advance lets time pass.
func (w *network) advance(d time.Duration) {
	for end := w.now + d; w.now < end; w.now += step {
		for ; len(w.lines) > 0 && w.lines[0].at <= w.now; w.lines = w.lines[1:] {
			w.nodes[w.lines[0].to].Line(w.now, w.lines[0].line)
		}
		for i, n := range w.nodes {
			if at, _ := n.Deadline(); at <= w.now {
				n.Tick(w.now)
			}
			w.send(i)
			w.count(i)
		}
	}
}

// send puts what a node has written for other nodes on its way.
func (w *network) send(from int) {
	for _, line := range w.nodes[from].Output() {
		var m message
		if err := json.Unmarshal(line, &m); err != nil {
			w.t.Fatal(err)
		}
		to, err := strconv.Atoi(m.Dest)
		if err != nil { // it is for the client
			continue
		}
		w.messages++
		if w.drops == nil || !w.drops(from, to) {
			w.lines = append(w.lines, transit{w.now + latency, to, line})
		}
	}
}

// count takes note of the values that are new at a node.
func (w *network) count(node int) {
	values := w.nodes[node].messages
	for _, text := range values[w.counted[node]:] {
		value, err := strconv.Atoi(string(text))
		if err != nil {
			w.t.Fatal(err)
		}
		w.holders[value]++
		w.slowest = max(w.slowest, w.now-w.began[value])
	}
	w.counted[node] = len(values)
}

// checkDelivery fails unless each node has each value exactly once.
func (w *network) checkDelivery() {
	w.t.Helper()
	for i, n := range w.nodes {
		distinct := make(map[string]bool)
		for _, value := range n.messages {
			distinct[string(value)] = true
		}
		if len(n.messages) != len(w.began) || len(distinct) != len(w.began) {
			w.t.Errorf("node %d has %d values, %d of them distinct; want %d", i, len(n.messages), len(distinct), len(w.began))
		}
	}
}

// Challenge 3c, and 5 % of the messages are lost. Maelstrom gives the nodes ten seconds to recover.
func TestEachValueReachesAllNodesOnceAfterAPartition(t *testing.T) {
	for name, cfg := range map[string]Config{"plain": plain, "straight": straight, "fast": fast, "thrifty": thrifty} {
		t.Run(name, func(t *testing.T) {
			w := newNetwork(t, 5, cfg)
			lossy := func(int, int) bool { return w.rand.IntN(20) == 0 }
			w.drops = func(from, to int) bool { return from%2 != to%2 || lossy(from, to) }
			w.broadcast(10*time.Second, 200*time.Millisecond)
			if slices.Max(w.holders) == len(w.nodes) {
				t.Fatal("a value has crossed the partition")
			}
			w.drops = lossy
			w.advance(10 * time.Second)
			w.checkDelivery()
		})
	}
}

// Challenges 3d and 3e. Half of their 100 requests a second are reads, which cause no messages.
func TestBatchesTradeTimeForMessages(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	for _, c := range []struct {
		cfg      Config
		messages float64 // per request
		slowest  time.Duration
	}{
		{straight, 12.1, latency},
		{fast, 1.6, fast.Batch + 2*latency},
		{thrifty, 0.8, thrifty.Batch + 2*latency},
	} {
		t.Run(fmt.Sprint(c.cfg.Batch), func(t *testing.T) {
			w := newNetwork(t, 25, c.cfg)
			w.broadcast(20*time.Second, 20*time.Millisecond)
			w.advance(2 * time.Second)
			w.checkDelivery()
			messages := float64(w.messages) / float64(2*len(w.began))
			t.Logf("%.2f messages per request, at most %v to the last node", messages, w.slowest)
			if messages > c.messages || w.slowest > c.slowest {
				t.Errorf("want at most %v and %v", c.messages, c.slowest)
			}
		})
	}
}
