package copies

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// group makes the writes of concurrent clients share one batch (group commit).
//
// A batch costs a packet to each member and a sync at each holder, however few writes it has. Clients that write
// again as soon as they have an answer split into several batches, each of which waits for the sync of the one before
// it. So the next batch is held until all of them are in it. They get 1.5 times as long to return as their commit
// took: for slower clients, batches that take turns are faster.
//
// Writes that do not follow answers gain nothing by that. So it begins only under steady load, and rests if groups stay incomplete.
//
// Groups halve the number of syncs. Where syncs and CPU time cost nothing, as in the simulator, they can lower
// throughput by a tenth.
type group struct {
	// Of the last batch:
	first, last uint64 // its writes
	sent        member.Time
	clients     int // the size that it had
	// Of the next one:
	size  int         // the most waits that there have been at once since sent; so many complete it
	until member.Time // it is not held beyond this

	load   effect.Timer // runs while batches with a size of groupMin or more follow each other
	rest   effect.Timer // no batch is held while it runs
	held   bool         // the next batch is
	misses int          // grows by missWeight with each group that stays incomplete, and shrinks by one with each other
}

const (
	// groupMin is the least number of clients that make a load. Fewer often meet by chance.
	groupMin = 4
	// holdMax bounds the time from one batch to the next that is held. A load is steady when it has lasted
	// as long, and ends with a gap of loadGap.
	holdMax = 50 * time.Millisecond
	loadGap = 2 * holdMax
	// Holding goes on while less than a third of the groups stay incomplete, since a busy host makes some late. From
	// missesToRest on, each such group begins a rest. That doubles from holdMax to 3.2 s at missesMax.
	missWeight   = 2
	missesToRest = 8
	missesMax    = missesToRest + 6
)

// OnPublished notes that the writes which waited for a broadcast have got one.
func (w *Writer) OnPublished(now member.Time) {
	g := &w.group
	if g.held {
		g.score(now, w.groupComplete())
	}
	if g.size >= groupMin {
		if !g.load.Running(now) && !g.rest.Running(now) {
			g.rest.Start(now, holdMax)
		}
		g.load.Start(now, loadGap)
	}
	near := w.cfg.Congestion.Overall().Mean < holdMax/2 // or no group could return in time
	g.held = near && g.size >= groupMin && !g.rest.Running(now)

	_, own := w.cfg.Writes.Own()
	g.first, g.last, g.sent, g.clients = g.last+1, own.To, now, g.size
	g.size, g.until = len(w.waits), now.Add(holdMax)
	w.changed = true
}

// score notes whether it was of use to hold a batch.
func (g *group) score(now member.Time, complete bool) {
	switch {
	case !complete:
		g.misses = min(g.misses+missWeight, missesMax)
		if g.misses >= missesToRest {
			g.rest.Start(now, holdMax<<(g.misses-missesToRest))
		}
	case g.size >= groupMin:
		g.misses = max(g.misses-1, 0)
	}
}

// HeldUntil returns the time before which the next batch should not be published; 0 if it need not wait.
func (w *Writer) HeldUntil() member.Time {
	if !w.group.held || w.groupComplete() {
		return 0
	}
	return w.group.until
}

// Release lets the next batch go without its group, since somebody waits for it who needs no disks of others.
func (w *Writer) Release() { w.group.until = 0 }

// groupComplete reports whether all clients wait for the next batch.
func (w *Writer) groupComplete() bool {
	n := w.group.size
	return n == 0 || (n <= len(w.waits) && w.waits[n-1].Dot.Seq > w.group.last)
}

// onAdd notes that a wait has begun, and how many there are now. Clients that wait for their answers do not
// become more by a delay, but other writes pile up.
func (g *group) onAdd(waits int) {
	g.size = max(g.size, waits)
	if g.size > g.clients {
		g.until = 0
	}
}

// onEnd notes that the wait for a write has ended. The first one of a batch sets the time for all, so that
// clients which need a slow disk do not hold up the others.
func (g *group) onEnd(now member.Time, seq uint64) {
	if seq >= g.first {
		g.until = min(g.until, now.Add(now.Sub(g.sent)*3/2))
	}
}
