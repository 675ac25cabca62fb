package watch

import (
	"slices"
	"time"
)

const (
	// followIdle is for how long a response is kept current after its last use.
	followIdle = time.Minute
	sweepEvery = 10 * time.Second
	// missedMax is how many names without a result are remembered; see isWorthFollowing.
	missedMax = 1024
)

func (k *Key) size() int { return len(k.Path) + len(k.Query) + len(k.Holder) }

// watchOf returns the watch for a key. It never fails: if all watches have readers, the new one polls.
func (t *Table) watchOf(now time.Time, key Key) *Watch {
	if w := t.byKey[key]; w != nil {
		return w
	}
	if t.count[key.Lane] >= t.cfg.Max {
		t.evict(now)
	}
	if len(t.all) > 2*len(t.byKey)+t.cfg.Max {
		t.compact()
	}
	w := &Watch{key: key, spare: t.count[key.Lane] >= t.cfg.Max}
	t.byKey[key], t.all = w, append(t.all, w)
	t.count[key.Lane]++
	t.bytes += key.size()
	return w
}

// isWorthFollowing reports whether a watch that has just been loaded gets a blocking query. A lookup that
// has found nothing must be repeated first, since clients can make up any number of names.
func (t *Table) isWorthFollowing(w *Watch) bool {
	waits := func(r *Reader) bool { return r.Index != 0 }
	if w.key.Lane != Urgent || !w.last.isEmpty() || t.missed[w.key.Resource] || slices.ContainsFunc(w.readers, waits) {
		return true
	}
	if len(t.missed) >= missedMax {
		clear(t.missed)
	}
	t.missed[w.key.Resource] = true
	return false
}

// evict drops the watches that were used longest ago, until a quarter of the room is free. It looks at most
// once in a tick, since there may be none to drop.
func (t *Table) evict(now time.Time) {
	if now.Sub(t.evicted) < tickEvery {
		return
	}
	t.evicted = now
	unused := slices.DeleteFunc(slices.Clone(t.all), func(w *Watch) bool { return len(w.readers) > 0 || w.state == dropped })
	// Those for DNS and failover go last, and before all others those that nobody keeps current.
	rank := func(w *Watch) int { return 2*int(w.key.Lane) + int(min(w.state, 1)) }
	slices.SortStableFunc(unused, func(a, b *Watch) int {
		if order := rank(a) - rank(b); order != 0 {
			return order
		}
		return a.used.Compare(b.used)
	})
	for _, w := range unused {
		if t.count[w.key.Lane] > t.cfg.Max/4*3 || t.bytes > t.cfg.Bytes/4*3 {
			t.drop(now, w)
		}
	}
}

// drop removes a watch that has no readers.
func (t *Table) drop(now time.Time, w *Watch) {
	if w.state == dropped {
		return
	}
	t.become(now, w, dropped)
	delete(t.byKey, w.key)
	t.count[w.key.Lane]--
	t.bytes -= w.key.size()
	if w.last != nil {
		t.bytes -= len(w.last.Body)
	}
	w.last = nil
}

// sweep ends the blocking queries that nobody uses, and drops responses that are too old to be given.
func (t *Table) sweep(now time.Time) {
	t.swept = now
	for _, w := range t.all {
		if w.state == dropped || len(w.readers) > 0 || now.Sub(w.used) < followIdle {
			continue
		}
		t.become(now, w, idle)
		if !w.hasStale(now) {
			t.drop(now, w)
		}
	}
	t.compact()
}

func (t *Table) compact() {
	t.all = slices.DeleteFunc(t.all, func(w *Watch) bool { return w.state == dropped })
}
