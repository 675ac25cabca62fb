package driver

import (
	"context"
	"time"

	"github.com/hearsay-gossip/hearsay/core"
	"github.com/hearsay-gossip/hearsay/core/facts"
	"github.com/hearsay-gossip/hearsay/core/sorted"
	"github.com/hearsay-gossip/hearsay/view"
)

// factsInterval is how long [Loop.flush] may delay a new snapshot of the facts. After a pause the
// first change is published at once.
const factsInterval = 10 * time.Millisecond

// PublishFacts lets readers see the present facts. Call it before anything about the facts is told
// to a caller or a peer, which may read them next.
func (l *Loop) PublishFacts() {
	old := l.driver.published.Load()
	if old != nil && l.Machine.SharedEdition() == old.facts.Edition() {
		return
	}
	now := l.Machine.SharedShown()
	l.driver.published.Store(&publishedFacts{now, make(chan struct{})})
	if old != nil {
		close(old.replaced)
	}
}

// publishedFacts is the snapshot of the shared facts that readers see.
type publishedFacts struct {
	facts    sorted.View[*facts.Entry]
	replaced chan struct{} // closed when a newer snapshot is published
}

// Facts returns the shared facts of the node, as package view reads and writes them.
func (d *Driver) Facts() view.Replica { return replica{d} }

// replica implements [view.Replica].
type replica struct{ *Driver }

// Shared implements [view.Replica].
func (r replica) Shared() sorted.View[*facts.Entry] { return r.published.Load().facts }

// Write implements [view.Replica].
func (r replica) Write(ctx context.Context, f func(view.Machine, func(core.Input))) error {
	return r.Driver.Write(ctx, func(l *Loop) error {
		f(l.Machine, l.Step)
		l.PublishFacts()
		return nil
	})
}

// Await implements [view.Replica].
func (r replica) Await(ctx context.Context, seen uint64) bool {
	for {
		b := r.published.Load()
		if b.facts.Edition() > seen {
			return ctx.Err() == nil
		}
		select {
		case <-b.replaced:
		case <-ctx.Done():
			return false
		case <-r.done:
			return r.Shared().Edition() > seen
		}
	}
}

// Follow implements [view.Replica].
func (r replica) Follow(ctx context.Context, f func()) {
	go func() {
		for seen := r.Shared().Edition(); ; seen = r.Shared().Edition() {
			f()
			if !r.Await(ctx, seen) {
				return
			}
		}
	}()
}
