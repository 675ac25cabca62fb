package main

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/sim"
)

// All nodes get every transaction in the end, also a node that joins late, although
// each filter hides a few transactions.
func TestPoolsBecomeOne(t *testing.T) {
	const nodes, late, transactions = 5, 4, 2_000
	lab := sim.Prepare(t, sim.Options{Nodes: nodes, Seed: 1, Network: sim.Network{Latency: time.Millisecond}})
	pools := make([]*Pool, nodes)
	lab.OnStart(func(n *sim.Node) {
		p := NewPool(t.Context(), n, rand.New(rand.NewPCG(1, uint64(n.Index()))).IntN)
		var again func()
		again = func() {
			p.CatchUp()
			n.After(catchUp, again)
		}
		n.After(catchUp, again)
		pools[n.Index()] = p
	})
	for i := range late {
		lab.Start(i)
	}
	lab.AdvanceUntil(time.Minute, "a formed cluster", lab.Full)
	for i := range transactions { // these transactions are not broadcast
		pools[i%late].add(fmt.Appendf(nil, "transaction %d", i))
	}
	lab.Start(late)
	lab.AdvanceUntil(time.Minute, "equal pools", func() bool {
		for _, p := range pools {
			if p.Len() < transactions {
				return false
			}
		}
		return true
	})
}

func TestAFilterHidesFewTransactions(t *testing.T) {
	draw := rand.New(rand.NewPCG(1, 2)).IntN
	asker, asked := &Pool{draw: draw, known: map[Hash]bool{}}, &Pool{draw: draw, known: map[Hash]bool{}}
	for i := range 2_000 {
		transaction := fmt.Appendf(nil, "%04d", i)
		asked.add(transaction)
		if i%2 == 0 {
			asker.add(transaction)
		}
	}
	question := asker.filter()
	// Each transaction has one more byte for its length.
	if answer := asked.lacking(question); len(answer) > 1_000*5 || len(answer) < 980*5 || len(question) > 1_400 {
		t.Errorf("%d bytes for a question of %d, want just under 5,000", len(answer), len(question))
	}
	if answer := asker.lacking(asked.filter()); len(answer) != 0 {
		t.Errorf("%q was sent, although the filter holds all transactions", answer)
	}
	for _, question := range [][]byte{nil, make([]byte, 8), make([]byte, 17)} {
		if answer := asked.lacking(question); answer != nil {
			t.Errorf("a malformed filter of %d bytes was answered", len(question))
		}
	}
}
