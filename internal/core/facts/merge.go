package facts

import (
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// merger applies the writes of other nodes. It has no state of its own. A write that is not in the
// context moves the clock and becomes known. It is stored under its key, unless a later write holds
// that key.
type merger struct {
	cfg     *Config
	clock   *clock
	drops   *drops
	own     *own
	keys    *keys
	context *context
	order   *order
}

// takeWrite applies a single write, or lets it wait for the one before it. It returns the entry, and how
// many members have passed it on. It returns nil if the write is no news for other members.
func (m *merger) takeWrite(now member.Time, w *wire.FactWrite) (*Entry, uint8) {
	if m.isStale(w.Dot, Time(w.Time)) {
		return nil, 0
	}
	e, hops := m.context.entryOf(&w.Item), min(w.Hops, 254)+1
	take := m.apply
	if !m.order.isNext(e) {
		take = m.order.delay
	}
	if !take(now, e, hops) {
		return nil, 0
	}
	return e, hops
}

// isStale reports whether a single write may have been on its way for so long that its deletion is
// forgotten already. That is possible if its writer is gone, or if it is older than some forgotten
// deletion. Such a write is ignored. If some member still has it, it comes again with a range.
func (m *merger) isStale(d wire.Dot, t Time) bool {
	writerGone := m.cfg.Alive != nil && !m.cfg.Alive(d.Origin, d.Epoch)
	return writerGone || t <= m.keys.forgotten.horizon
}

// apply merges a write if there is room for it.
func (m *merger) apply(now member.Time, e *Entry, hops uint8) bool {
	return !m.keys.refuses(e) && m.merge(now, e, hops)
}

// resume applies a write that has waited. If all members have held it back, they must not all drop it with its writer.
func (m *merger) resume(now member.Time, e *Entry, hops uint8, held bool) {
	outlivesWriter := held && e.time > m.keys.forgotten.horizon
	if outlivesWriter || !m.isStale(e.Dot(), e.time) {
		m.apply(now, e, hops)
	}
}

// merge applies a write unless it is known, and reports whether it holds its key now.
func (m *merger) merge(now member.Time, e *Entry, hops uint8) bool {
	if e.origin.known.has(e.seq) {
		return false
	}
	m.observe(now, e)
	m.context.learn(e.origin, wire.Run{After: e.seq - 1, To: e.seq})
	m.context.changed = now
	return m.keys.place(now, e, hops)
}

// observe does what every new write requires, whether or not it will hold its key: it moves the
// clock. If this node is the writer, an earlier process or a copy of it has made the write.
func (m *merger) observe(now member.Time, e *Entry) {
	m.own.noteWrites(e.origin, runs{{After: e.seq - 1, To: e.seq}})
	m.clock.hear(now, e.time)
}

// takeRange applies a range. A range has the numbers of writes that this node lacked, and for most
// of them an entry or a record. First the entries are stored under their keys, and then all numbers
// become known. A write that is refused because there is no room stays unknown. takeRange
// reports whether writes became known without a record, so that entries here may be dead.
func (m *merger) takeRange(now member.Time, r *wire.Range) (unrecorded bool) {
	o := m.context.originOf(r.Origin, r.Epoch)
	m.order.watch(now, o)
	m.clock.hear(now, Time(r.Time))
	claimed := decodeRuns(nil, r.Runs)
	if o.epoch == wire.PastEpoch && o.id == m.cfg.ID {
		claimed = m.own.noteLater(claimed)
	}
	var refused map[string]bool // keys
	records := false
	walk := *r
	for it := (wire.Item{}); walk.Next(&it); {
		if it.Replaced {
			records = true
			continue
		}
		e := m.context.entryOf(&it)
		switch {
		case m.keys.refuses(e):
			if refused == nil {
				refused = make(map[string]bool)
			}
			refused[e.Key()] = true
		case e.origin != o || !claimed.has(e.seq):
			m.order.watch(now, e.origin)
			m.merge(now, e, 0)
		case !o.known.has(e.seq): // it becomes known below, with the others
			m.observe(now, e)
			m.keys.place(now, e, 0)
		}
	}
	if records || refused != nil {
		claimed = m.takeRecords(now, o, r, claimed, refused)
	}
	return m.learnClaimed(now, o, claimed)
}

// takeRecords stores the records of replaced writes in a range. It returns the claimed writes
// without those whose keys were refused.
func (m *merger) takeRecords(now member.Time, o *origin, r *wire.Range, claimed runs, refused map[string]bool) runs {
	walk := *r
	for it := (wire.Item{}); walk.Next(&it); {
		own := it.Origin == r.Origin && it.Epoch == r.Epoch
		switch {
		case own && refused[string(it.Key)]:
			claimed = claimed.without(nil, runs{{After: it.Seq - 1, To: it.Seq}})
		case it.Replaced && claimed.has(it.Seq) && !o.known.has(it.Seq):
			m.takeRecord(now, &it)
		}
	}
	m.keys.forgotten.trim(m.cfg.Limits.Forgotten)
	return claimed
}

// takeRecord stores the record of a write that was replaced, or of a forgotten deletion. If the
// deletion is later than what holds the key here, it is applied.
func (m *merger) takeRecord(now member.Time, it *wire.Item) {
	e := m.context.entryOf(it)
	if e.forgotten() && e.time > timeMax {
		m.drops[dropAhead]++
		return // no later write of the key would be possible
	}
	if e.forgotten() {
		if old, exists := m.keys.Get(e.Key()); exists && e.beats(old) {
			e.state = tombstone
			m.keys.place(now, e, 0)
			return
		}
		m.keys.forgotten.add(e)
	}
	m.keys.record(e)
}

// learnClaimed adds the writes that a range claims to the known writes.
func (m *merger) learnClaimed(now member.Time, o *origin, claimed runs) (unrecorded bool) {
	for _, r := range claimed {
		fresh := runs{r}.without(nil, o.known)
		if len(fresh) == 0 || !m.context.learn(o, r) {
			continue
		}
		m.context.changed = now
		unrecorded = unrecorded || !o.recorded(fresh)
	}
	return unrecorded
}
