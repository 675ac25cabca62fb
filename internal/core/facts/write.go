package facts

import (
	"fmt"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Change is what [Store.Put] writes.
type Change struct {
	Key   string
	Value string
	Flags uint64        // any number; the store does not use it
	TTL   time.Duration // how long the value is kept; 0: for ever
	Lease bool          // whether the value is hidden when this node is gone
	// Restores says that the value comes from a backup. All members had written that together, so it
	// does not count as this node's, and it may stand beside what it is going to replace.
	Restores bool
}

// Put writes a key, and returns the dot of the write. The error is [ErrKey], [ErrValue], [ErrTTL],
// [ErrFull] or [ErrBackpressure], wrapped.
func (s *Store) Put(now member.Time, c Change) (wire.Dot, error) {
	switch {
	case !validKey(c.Key):
		return wire.Dot{}, fmt.Errorf("put %.32q: %w", c.Key, ErrKey)
	case len(c.Value) > wire.SharedValueMax:
		return wire.Dot{}, fmt.Errorf("put %q: %w", c.Key, ErrValue)
	case c.TTL < 0:
		return wire.Dot{}, fmt.Errorf("put %q for %s: %w", c.Key, c.TTL, ErrTTL)
	}
	e := &Entry{text: c.Key + c.Value, keyLen: uint16(len(c.Key)), flags: c.Flags}
	if c.Lease {
		e.state |= leased
	}
	if c.TTL > 0 {
		e.expires = uint64(s.clock.wall(now).Millis() + max(c.TTL.Milliseconds(), 1))
	}
	fits := s.keys.fits
	if c.Restores {
		fits = s.keys.fitsRestored
	}
	if err := s.writer.admit(now, e, fits); err != nil {
		return wire.Dot{}, err
	}
	if c.Restores {
		s.own.restored = min(s.own.restored, s.own.bytes) + len(e.text)
	}
	return s.writer.write(now, e), nil
}

// Erase deletes a key, and returns the dot of the deletion. If the key has no value here, Erase
// does nothing, and the dot is zero.
func (s *Store) Erase(now member.Time, key string) (wire.Dot, error) {
	if !validKey(key) {
		return wire.Dot{}, fmt.Errorf("delete %.32q: %w", key, ErrKey)
	}
	if s.Lookup(key) == nil {
		return wire.Dot{}, nil
	}
	return s.writer.write(now, &Entry{text: strings.Clone(key), keyLen: uint16(len(key)), state: tombstone}), nil
}

// EraseAnyway deletes a key even if it has no value here: other members may have one that has not
// arrived yet. The tombstone takes room, so the errors are those of [Store.Put].
func (s *Store) EraseAnyway(now member.Time, key string) (wire.Dot, error) {
	if !validKey(key) || s.Lookup(key) != nil {
		return s.Erase(now, key)
	}
	e := &Entry{text: strings.Clone(key), keyLen: uint16(len(key)), state: tombstone}
	if err := s.writer.admit(now, e, s.keys.fits); err != nil {
		return wire.Dot{}, fmt.Errorf("delete %q: %w", key, err)
	}
	return s.writer.write(now, e), nil
}

// EraseOlder deletes a key if its value was written before a time, in milliseconds since 1970. The tombstone is dated
// right after that value, so it also spares a later write that is still on its way.
func (s *Store) EraseOlder(now member.Time, key string, before int64) wire.Dot {
	old := s.Lookup(key)
	if old == nil || old.time.Millis() >= before {
		return wire.Dot{}
	}
	e := &Entry{text: strings.Clone(key), keyLen: uint16(len(key)), state: tombstone | recent, time: old.time + 1}
	s.writer.publish(now, e)
	return e.Dot()
}

func validKey(key string) bool {
	return len(key) > 0 && len(key) <= wire.SharedKeyMax
}

// writer makes the writes of this node. It gives each a time and a number, and sends it to the
// other members.
type writer struct {
	cfg     *Config
	clock   *clock
	own     *own
	keys    *keys
	context *context
	readers *readers

	pace    pace
	message wire.FactWrite // reused
}

// admit returns an error if this node must not make a write now.
func (w *writer) admit(now member.Time, e *Entry, fits func(*Entry) error) error {
	if err := fits(e); err != nil {
		return err
	}
	if w.isPaced(e) && !w.pace.admit(now, len(e.text)) {
		return fmt.Errorf("limit is %d bytes a second for now: %w", w.pace.rate, ErrBackpressure)
	}
	return nil
}

// isPaced reports whether the write rate applies to a write. A backlog does not hold up hearsay's own data,
// because an operator must be able to revoke the token of the client that causes the backlog.
func (w *writer) isPaced(e *Entry) bool {
	if w.cfg.LargeBacklog == nil {
		return true
	}
	return w.cfg.LargeBacklog() && !strings.HasPrefix(e.text, InternalPrefix)
}

// write gives an entry of this node a time and a dot, stores it, and sends it to all members.
func (w *writer) write(now member.Time, e *Entry) wire.Dot {
	e.time = w.clock.next(now)
	// The key may hold a write whose time was too far ahead to move this node's clock. The new
	// write must still be later than that write.
	if old := w.keys.latestOf(e.Key()); old != nil {
		e.time = max(e.time, old.time+1)
	}
	e.state |= recent
	w.publish(now, e)
	return e.Dot()
}

// publish is write for an entry that has its time.
func (w *writer) publish(now member.Time, e *Entry) {
	w.number(now, e)
	if w.cfg.Broadcast == nil || !w.cfg.Broadcast(now, e) {
		w.spread(e, 0)
	}
}

// number gives an entry of this node the next dot, and stores it under its key.
func (w *writer) number(now member.Time, e *Entry) {
	w.own.seq++
	if d := w.own.doubts.of(w.own.ref); d != nil {
		d.onWrite(now, w.own.seq)
	}
	e.origin, e.seq = w.own.origin, w.own.seq
	w.context.learn(w.own.origin, wire.Run{After: w.own.seq - 1, To: w.own.seq})
	w.context.changed = now
	w.keys.place(now, e, 0)
	w.readers.refresh() // the application must see what it wrote
}

// keepLeases repeats the leases of the former epoch in the new one, since they would end with it. They
// keep their times, so that they do not replace later writes.
func (w *writer) keepLeases(now member.Time, former *origin, wrote wire.Run) {
	for e := range former.log.from(wrote.After + 1) {
		if e.seq <= wrote.To && e.Leased() && w.keys.holds(e) {
			w.repeat(now, e, e.time)
		}
	}
}

// repeat writes the value of an entry again under a new dot.
func (w *writer) repeat(now member.Time, e *Entry, at Time) {
	again := *e
	again.time = at
	w.number(now, &again)
	w.spread(&again, 0)
}

// spread spreads a write as a rumor, which replaces that of an earlier write of the same key. A
// large write is not spread: peers fetch it when they notice that they lack it.
func (w *writer) spread(e *Entry, hops uint8) {
	if len(e.text) > effect.InlineMax {
		return
	}
	text := append(w.message.Key[:0], e.text...)
	w.message = wire.FactWrite{Hops: hops, Item: e.item()}
	w.message.Key, w.message.Value = text[:e.keyLen], text[e.keyLen:]
	w.cfg.Out.Spread(effect.RumorKey{Kind: effect.SharedWrite, Detail: wire.HashWrite(e.Key(), 0, 0)}, &w.message)
}

// AppendWrite appends the entry as a [wire.FactWrite].
func (e *Entry) AppendWrite(b []byte) []byte {
	m := wire.FactWrite{Item: e.item()}
	return wire.AppendFactWrite(b, &m, e.Key(), e.Value())
}
