package play

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/seal"
)

const (
	ringName  = "costs"
	factCount = 20
	serialGap = 250 * time.Millisecond // between nodes that start one by one
	aftermath = 5 * time.Second        // counts as a part of the start
)

// start starts the cluster, and reports whether all nodes have got all its data.
func (r *run) start() bool {
	withFacts := r.cell.Has("facts")
	if r.cell.Order == "restart" {
		if !r.startAll(withFacts) {
			return false
		}
		for _, node := range r.nodes {
			must(node.Close())
		}
		time.Sleep(time.Second)
		r.meter("start-", 1) // the second start overwrites these figures
		withFacts = withFacts && !r.cell.Has("disk")
	}
	complete := r.startAll(withFacts)
	r.meter("start-", 1)
	return complete
}

func (r *run) startAll(writeFacts bool) bool {
	var waiting, early atomic.Int64
	waiting.Store(int64(len(r.nodes)))
	for i := range r.nodes {
		if r.cell.Order == "serial" {
			time.Sleep(serialGap)
		}
		time.Sleep(rand.N(200 * time.Microsecond))
		node := r.startNode(i)
		r.nodes[i] = node
		if i == 0 && writeFacts {
			for k := range factCount {
				_, err := node.Facts("config").Put(r.ctx, fmt.Sprint("key", k), strings.Repeat("v", 100))
				must(err)
			}
		}
		go func() {
			r.join(i)
			if r.cell.Has("ready") {
				must(node.WaitReady(r.ctx))
				if !r.hasFacts(node) {
					early.Add(1)
				}
			}
			waiting.Add(-1)
		}()
	}
	took, complete := r.until(func() bool { return waiting.Load() == 0 }, each(r.nodes, r.hasAll))
	r.sleep(aftermath)
	r.figures["ready-ms"] = millis(took)
	r.figures["ready-early"] = float64(early.Load())
	r.figures["start-deaths"] = r.deaths()
	return complete
}

func (r *run) startNode(i int) *hearsay.Node {
	cfg := hearsay.LAN()
	if r.cell.Profile == "wan" {
		cfg = hearsay.WAN()
	}
	if r.cell.Has("local") {
		cfg.Timing = hearsay.Local().Timing
	}
	cfg.Name = fmt.Sprint("n", i)
	cfg.Transport = r.network.listen(i)
	cfg.Ring = seal.DevRing(ringName)
	cfg.Logger = slog.New(slog.DiscardHandler)
	seeds := map[string]int{"seed": 1, "seeds": 3}[r.cell.Contact]
	for k := range min(seeds, len(r.nodes)) {
		cfg.Seeds = append(cfg.Seeds, address(k).String())
	}
	if r.cell.Has("disk") {
		cfg.DataDir = filepath.Join(r.dir, cfg.Name)
	}
	if r.cell.Has("meta") {
		cfg.Meta = map[string][]byte{"role": []byte("web"), "version": []byte("1.4.2")}
	}
	if r.cell.Has("zones") {
		cfg.Zone = fmt.Sprint("region", i%3)
	}
	if r.cell.Has("insecure") {
		cfg.Ring, cfg.Insecure = nil, true
	}
	if r.cell.Has("admit") {
		cfg.Admit = func(hearsay.Candidate) error { return nil }
	}
	node, err := hearsay.Start(context.Background(), cfg)
	must(err)
	return node
}

// join connects a node that has no seeds with the first node, in the cell's direction.
func (r *run) join(i int) {
	caller, contact := i, 0
	switch {
	case i == 0, r.cell.Contact == "seed", r.cell.Contact == "seeds":
		return
	case r.cell.Contact == "invite":
		caller, contact = 0, i
	}
	for {
		if _, err := r.nodes[caller].Join(r.ctx, address(contact).String()); err == nil {
			return
		}
		time.Sleep(time.Second)
	}
}

func (r *run) hasFacts(node *hearsay.Node) bool {
	return !r.cell.Has("facts") || len(slices.Collect(node.Facts("config").All())) == factCount
}

func (r *run) hasAll(node *hearsay.Node) bool {
	if r.cell.Has("meta") && len(node.MetaByMember("role")) < len(r.nodes) {
		return false
	}
	return len(node.LiveMembers()) == len(r.nodes) && r.hasFacts(node)
}
