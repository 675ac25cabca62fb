package broadcast

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/dedup"
	"github.com/hearsay-gossip/hearsay/internal/wire"
)

func TestALargeClusterDropsItsLinksOnceTheWindowIsEmpty(t *testing.T) {
	w := newWorld(t, 60, 1)
	for i := range w.nodes {
		w.publish(i, "first", true)
	}
	w.runFor(w.nodes[0].cfg.Timing.Window + time.Second)
	for i, n := range w.nodes {
		if links := len(n.links.all); links > unusedKeep || links != len(n.links.byID) {
			t.Fatalf("node %d keeps %d links, and %d in its index", i, links, len(n.links.byID))
		}
		for _, o := range n.heard.origins {
			if o.source != nil && n.links.byID[o.source.peer.ID] != o.source {
				t.Fatalf("node %d refers to a link that it has dropped", i)
			}
		}
	}
	last := w.publish(0, "second", true)
	w.runFor(time.Second)
	w.checkEverybody(0, last)
	if open := w.nodes[0].Machine.receipts.own.count; open > 0 {
		t.Errorf("%d messages over new links are not acknowledged", open)
	}
}

func TestLinksThatHaveCarriedChunksOutlastTheWindow(t *testing.T) {
	w := newWorld(t, 60, 1)
	for i := range w.nodes {
		w.publish(i, "small", true)
	}
	w.publish(0, strings.Repeat("x", 100_000), true)
	w.runFor(time.Second)
	origin := w.nodes[0]
	measured := slices.DeleteFunc(slices.Clone(origin.links.all), func(l *link) bool { return !l.lanes[wire.LaneBulk].rtt.Known() })
	w.runFor(origin.cfg.Timing.Window)
	if len(measured) == 0 || !slices.Equal(origin.links.all, measured) {
		t.Errorf("%d links are kept, want the %d whose streams were measured", len(origin.links.all), len(measured))
	}
}

// quietWriters returns nodes that have each written once, longer ago than the window.
func quietWriters(t *testing.T) *world {
	t.Helper()
	w := newWorld(t, 40, 1, func(c *Config) { c.Batched, c.Timing.HeardDelay = true, -1 })
	for i := range w.nodes {
		w.publish(i, "first", true)
	}
	w.runFor(w.nodes[0].cfg.Timing.Window + time.Second)
	for i, n := range w.nodes {
		if len(n.heard.origins) != 1 || len(n.heard.quiet) != len(w.nodes)-1 {
			t.Fatalf("node %d keeps %d origins and %d last numbers", i, len(n.heard.origins), len(n.heard.quiet))
		}
	}
	return w
}

func TestAQuietWriterGoesOnFromItsLastNumber(t *testing.T) {
	w := quietWriters(t)
	last := w.publish(0, "second", true)
	w.runFor(time.Second)
	w.checkEverybody(0, last)
	for i, n := range w.nodes {
		if o := n.heard.index[idOf(0)]; o.Base() != last || n.stats.Pulls > 0 {
			t.Errorf("node %d is at number %d of %d, after %d pulls", i, o.Base(), last, n.stats.Pulls)
		}
	}
}

func TestAQuietWriterThatRestartsOrIsForgottenBecomesAPast(t *testing.T) {
	w := quietWriters(t)
	h := &w.nodes[0].heard
	h.onEpoch(w.now, idOf(1), 2)
	h.forget(w.now, idOf(2))
	for _, i := range []int{1, 2} {
		_, quiet := h.quiet[idOf(i)]
		if o := h.pasts[dedup.Life{Epoch: 1, ID: idOf(i)}]; quiet || o == nil || !o.Has(1) || o.Has(2) || !o.orderedSeen {
			t.Errorf("node %d: quiet = %t, and its past is %+v", i, quiet, o)
		}
	}
}
