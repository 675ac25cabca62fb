package play

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay"
)

// put adds facts to the store, at the writers in turn.
func (r *run) put(count int, writers ...*hearsay.Node) {
	for i := range count {
		_, err := writers[i%len(writers)].Facts("store").Put(r.ctx, fmt.Sprint("key", r.stored), strings.Repeat("v", 200))
		must(err)
		r.stored++
	}
}

func (r *run) hasStore(node *hearsay.Node) bool {
	count := 0
	for range node.Facts("store").All() {
		count++
	}
	return count == r.stored
}

func (r *run) fill() bool {
	r.put(smallStore, r.nodes...)
	return r.atAll(r.hasStore)
}

func (r *run) deleteAll(ctx context.Context) bool {
	for ; r.stored > 0; r.stored-- {
		if _, err := r.nodes[0].Facts("store").Delete(ctx, fmt.Sprint("key", r.stored-1)); err != nil {
			return false
		}
	}
	return r.atAll(r.hasStore)
}

// count adds to a counter and a set, at all nodes in turn.
func (r *run) count(ctx context.Context) bool {
	const turns = 100
	for turn := range turns {
		facts := r.nodes[turn%len(r.nodes)].Facts("types")
		_, err := facts.Counter("counter").Add(ctx, 1)
		must(err)
		_, err = facts.Set("set").Add(ctx, fmt.Sprint(turn))
		must(err)
	}
	return r.atAll(func(node *hearsay.Node) bool {
		facts := node.Facts("types")
		return facts.Counter("counter").Value() == turns && len(slices.Collect(facts.Set("set").All())) == turns
	})
}

// writeDurably waits after each write until the disk, all members, and a watcher at another node have it.
func (r *run) writeDurably(ctx context.Context) bool {
	writer, watched := r.nodes[0], make(chan struct{}, factCount)
	r.last().Facts("durable").Handle(ctx, "", func(_ context.Context, c hearsay.Change) {
		if c.Fact.Key != "" {
			watched <- struct{}{}
		}
	})
	for turn := range factCount {
		dot, err := writer.Facts("durable").Put(ctx, "key", fmt.Sprint(turn))
		if err != nil || writer.Sync(ctx) != nil || writer.WaitReplicated(ctx, dot, hearsay.Everybody) != nil {
			return false
		}
		select {
		case <-watched:
		case <-ctx.Done():
			return false
		}
	}
	return true
}

func (r *run) takeLease() {
	_, err := r.last().Facts("leases").On(hearsay.Terms{Lease: true}).Put(r.ctx, "leader", "last")
	must(err)
}

// endLease stops the holder of the lease, and waits until the others find it free.
func (r *run) endLease(context.Context) bool {
	held := func(node *hearsay.Node) bool {
		_, found := node.Facts("leases").Get("leader")
		return found
	}
	return r.atAll(held) && r.last().Close() == nil && r.atAll(func(node *hearsay.Node) bool { return node == r.last() || !held(node) })
}
