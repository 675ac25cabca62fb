package play

import (
	"context"
	crand "crypto/rand"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/costs/cell"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
)

const (
	restTime               = 5 * time.Minute
	partitionTime          = time.Minute // is enough for the profile lan to declare the other side dead
	smallStore, largeStore = 200, 2000   // facts
)

// An operation is something that users do with a running cluster.
type operation struct {
	prepare func(*run)                       // is not measured, and may be nil
	do      func(*run, context.Context) bool // reports whether the result was right
}

var operations = map[string]operation{
	"rest":       {do: func(r *run, _ context.Context) bool { r.sleep(restTime); return r.deaths() == 0 }},
	"exit":       {do: func(r *run, _ context.Context) bool { return r.last().Close() == nil && r.lastIs(member.Dead) }},
	"leave":      {do: func(r *run, ctx context.Context) bool { return r.last().Shutdown(ctx) == nil && r.lastIs(member.Left) }},
	"return":     {(*run).stopBriefly, (*run).startLast},
	"roll":       {do: (*run).roll},
	"newcomer":   {(*run).makeRoom, (*run).startLast},
	"heal":       {(*run).divide, (*run).heal},
	"rekey":      {do: (*run).rekey},
	"send":       {do: series{count: 100, size: 256, call: send}.play},
	"unreliable": {do: series{count: 100, size: 256, call: sendUnreliable}.play},
	"filtered":   {do: series{count: 100, size: 256, call: broadcastToOne}.play},
	"ordered":    {do: series{count: 500, size: 256, call: broadcastInOrder, toAll: true}.play},
	"bulk":       {do: series{count: 2, size: 3 << 20, call: broadcastAndWait, toAll: true}.play},
	"bulksend":   {do: series{count: 1, size: 3 << 20, call: send}.play},
	"turns":      {do: (*run).takeTurns},
	"query":      {do: (*run).query},
	"bigmeta":    {do: (*run).setLargeMeta},
	"put":        {do: func(r *run, _ context.Context) bool { return r.fill() }},
	"delete":     {func(r *run) { r.fill() }, (*run).deleteAll},
	"count":      {do: (*run).count},
	"sync":       {do: (*run).writeDurably},
	"lease":      {(*run).takeLease, (*run).endLease},
}

// operate measures the cell's operation. The load leaves out the last node, which the operation may stop.
func (r *run) operate() {
	op := operations[r.cell.Operation]
	// Other cells measure the start.
	maps.DeleteFunc(r.figures, func(name string, _ float64) bool { return name != "stuck" })
	r.network.change()
	if op.prepare != nil {
		op.prepare(r)
	}
	// At a fixed moment, a time would depend on how the start happens to align the timers of the protocol.
	r.sleep(aftermath + rand.N(aftermath))
	r.meter("", 1) // the next call overwrites these figures
	load := r.startLoad("work", r.nodes[:len(r.nodes)-1])
	r.sleep(cell.CallDeadline)
	ctx, cancel := context.WithTimeout(r.ctx, patience)
	defer cancel()
	began := time.Now()
	r.figures["undone"] = 0
	if !op.do(r, ctx) {
		r.figures["undone"] = 1
	}
	r.figures["done-ms"] = millis(time.Since(began))
	r.sleep(aftermath)
	r.meter("", load.finish())
}

func (r *run) last() *hearsay.Node { return r.nodes[len(r.nodes)-1] }

// atAll waits until f has been true for each node, within patience.
func (r *run) atAll(f func(*hearsay.Node) bool) bool {
	_, met := r.until(each(r.nodes, f))
	return met
}

// lastIs waits until the others list the last node in a state.
func (r *run) lastIs(state member.State) bool {
	id := r.last().Self().ID
	return r.atAll(func(node *hearsay.Node) bool {
		m, listed := node.LookupID(id)
		return node == r.last() || (listed && m.State == state)
	})
}

// stopBriefly stops the last node, which then misses a few writes.
func (r *run) stopBriefly() {
	r.fill()
	r.sleep(aftermath)
	must(r.last().Close())
	r.put(5, r.nodes[0])
}

// makeRoom lets the last node leave, and fills the store of the others.
func (r *run) makeRoom() {
	must(r.last().Shutdown(r.ctx))
	r.put(largeStore, r.nodes[0])
}

func (r *run) startLast(ctx context.Context) bool { return r.startAgain(ctx, len(r.nodes)-1) }

// roll restarts one node after the other.
func (r *run) roll(ctx context.Context) bool {
	for i, node := range r.nodes {
		if node.Close() != nil || !r.startAgain(ctx, i) {
			return false
		}
		r.sleep(time.Second)
	}
	return true
}

func (r *run) startAgain(ctx context.Context, i int) bool {
	r.nodes[i] = r.startNode(i)
	r.join(i)
	return r.nodes[i].WaitReady(ctx) == nil && r.atAll(r.hasAll) && r.atAll(r.hasStore)
}

// divide begins a partition, and writes on both of its sides.
func (r *run) divide() {
	r.network.partition(true)
	r.put(factCount, r.nodes...)
	r.sleep(partitionTime)
}

func (r *run) heal(context.Context) bool {
	r.network.partition(false)
	return r.atAll(r.hasStore) && r.atAll(func(node *hearsay.Node) bool {
		return r.hasAll(node) && !slices.ContainsFunc(node.Members(), func(m hearsay.Member) bool { return m.State != member.Alive })
	})
}

// rekey replaces the ring key in the three steps of a rotation.
func (r *run) rekey(context.Context) bool {
	old := seal.DevRing(ringName)
	key, err := seal.NewKey(crand.Reader)
	must(err)
	added, err := old.With(key)
	must(err)
	ids := added.KeyIDs()
	used, err := added.Use(ids[1-slices.Index(ids, old.Primary())])
	must(err)
	alone, err := used.Without(old.Primary())
	must(err)
	for _, ring := range []*seal.Ring{added, used, alone} {
		for _, node := range r.nodes {
			must(node.SetRing(ring))
			r.sleep(serialGap)
		}
	}
	return r.deaths() == 0
}

// setLargeMeta publishes one large value and many small ones.
func (r *run) setLargeMeta(ctx context.Context) bool {
	owner := r.last()
	must(owner.SetMeta(ctx, "large", make([]byte, 60<<10)))
	for i := range 50 {
		must(owner.SetMeta(ctx, fmt.Sprint("key", i), make([]byte, 200)))
	}
	id := owner.Self().ID
	keys := len(owner.MetaOf(id))
	return r.atAll(func(node *hearsay.Node) bool { return len(node.MetaOf(id)) == keys })
}
