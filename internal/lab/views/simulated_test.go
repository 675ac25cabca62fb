package views

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/ring"
	"github.com/hearsay-gossip/hearsay/sim"
)

// simulatedHosts run the nodes of a lab. A host that restarts without its disk gets the next unused node.
type simulatedHosts struct {
	w        *world
	t        *testing.T
	lab      *sim.Lab
	unused   int
	starting *program
}

func playSimulated(t *testing.T, s story) map[string]string {
	w := newWorld(s)
	opts := sim.Options{Nodes: s.hosts + len(s.steps), Seed: s.seed, KeepDisk: s.restarts == withDisk}
	if s.far {
		opts.Network = sim.Network{Latency: 20 * time.Millisecond, Loss: 0.05}
	}
	h := &simulatedHosts{w: w, t: t, lab: sim.Prepare(t, opts), unused: s.hosts}
	h.lab.OnStart(h.onStart)
	w.hosts = h
	w.play()
	return w.broken
}

func nodeOf(p *program) *sim.Node { return p.AnyNode.(*sim.Node) }

func (h *simulatedHosts) start(p *program) {
	index := p.host
	if h.lab.Node(index) != nil && h.w.restarts != withDisk {
		index = h.unused
		h.unused++
		if h.w.restarts == sameName {
			h.lab.Rename(index, fmt.Sprint("n", p.host))
		}
	}
	if last := h.lab.Node(index); last != nil {
		_ = last.Close() // it may still be saying goodbye
	}
	var seeds []int
	for _, other := range h.w.running() {
		if other != p {
			seeds = append(seeds, nodeOf(other).Index())
		}
	}
	if seeds == nil {
		seeds = []int{index}
	}
	h.starting, p.ctx = p, h.t.Context()
	h.lab.Start(index, seeds...)
	h.partition()
}

func (h *simulatedHosts) onStart(n *sim.Node) {
	p := h.starting
	meta := metaOf(&h.w.story, p.host)
	for _, key := range slices.Sorted(maps.Keys(meta)) {
		if err := n.SetMeta(p.ctx, key, meta[key]); err != nil {
			h.t.Fatal(err)
		}
	}
	p.begin(n, func(opts ring.Options, changed func(before, after *ring.Ring)) *ring.Keeper {
		return must(ring.Of(p.ctx, n, opts, changed))
	})
	if len(h.w.running()) == 1 { // a lab gives each node seeds, but the first node of a cluster has none
		n.OnLoading(false, nil, func(error) {})
	}
	var await func()
	await = func() {
		if n.WaitReady(p.ctx) == nil {
			p.onReady()
		} else {
			n.After(10*time.Millisecond, await)
		}
	}
	n.After(0, await)
}

// stop makes no difference between kill and powerOff, because the host of a node that a lab has killed is silent.
func (h *simulatedHosts) stop(p *program, verb string) {
	switch n := nodeOf(p); verb {
	case leave:
		_ = n.Shutdown(p.ctx)
	case closing:
		_ = n.Close()
	default:
		h.lab.Kill(n.Index())
	}
}

func (h *simulatedHosts) setCut(*program, bool) { h.partition() }

// partition separates the hosts that are cut off from all other nodes.
func (h *simulatedHosts) partition() {
	var off []int
	for _, p := range h.w.running() {
		if h.w.cutOff[p.host] {
			off = append(off, nodeOf(p).Index())
		}
	}
	h.lab.Heal()
	h.lab.Cut(off, slices.DeleteFunc(sim.Span(0, h.lab.Len()), func(i int) bool { return slices.Contains(off, i) }))
}

func (h *simulatedHosts) pass(d time.Duration) { h.lab.Advance(d) }

func (h *simulatedHosts) elapsed() time.Duration { return h.lab.Now() }

// watch leaves out the services, because Services.Watch cannot wait on a simulated node.
func (*simulatedHosts) watch(p *program, seen *picture) {
	p.facts.Handle(p.ctx, "", func(_ context.Context, c hearsay.Change) { p.handle(seen, func() { p.onChange(seen, &c) }) })
}

// stall does nothing, because the handlers of a lab take no time.
func (*simulatedHosts) stall(*program) {}

func (*simulatedHosts) handleSlowly(p *program, f func(string) (string, error)) {
	p.HandleQueries(p.ctx, slowTopic, func(_ context.Context, q hearsay.Question) ([]byte, error) {
		answer, err := f(string(q.Payload))
		return []byte(answer), err
	})
}

func (*simulatedHosts) requestEntries(p *program) int {
	return nodeOf(p).RequestEntries()
}
