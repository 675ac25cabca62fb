package metadata

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Errors of [Store.Put] and [Store.Delete].
var (
	ErrKey     = errors.New("metadata key: want 1 to 256 bytes")
	ErrValue   = errors.New("metadata value: over 64 KiB")
	ErrKeys    = errors.New("metadata: over 1024 keys")
	ErrUnknown = errors.New("metadata: no such key")
)

// tombstonesMin and tombstonesRatio decide when an owner starts a new
// generation: when it holds more tombstones than tombstonesMin and than
// tombstonesRatio for each live key. A new generation makes every replica fetch
// the live keys again, so it must be rare and worth it.
const (
	tombstonesMin   = 64
	tombstonesRatio = 4
)

// heldMax bounds the keys of one owner that a replica holds, tombstones
// included: the most that an owner within the limits above can have.
const heldMax = (1 + tombstonesRatio) * wire.KeysMax

// writer makes the writes of this node.
type writer struct {
	*table
	*outlet
}

// Put writes a key of this node's metadata and spreads it. The value is copied. Writing a
// value again does nothing: no version, no packet.
func (w *writer) Put(now member.Time, key string, value []byte) error {
	switch {
	case len(key) == 0 || len(key) > wire.KeyMax:
		return fmt.Errorf("put %.32q: %w", key, ErrKey)
	case len(value) > wire.ValueMax:
		return fmt.Errorf("put %q: %w", key, ErrValue)
	}
	old, live := w.own.current.value(key)
	if live && slices.Equal(old, value) {
		return nil
	}
	if !live && w.isFull(key) {
		return fmt.Errorf("put %q: %w", key, ErrKeys)
	}
	w.write(now, &wire.Entry{Key: []byte(key), Value: value})
	return nil
}

// isFull reports whether there is no room for another key. Up to [wire.ReservedKeysMax] reserved
// keys do not count, so that an application may write [wire.KeysMax] keys of its own beside them.
func (w *writer) isFull(key string) bool {
	log := w.own.current.log()
	if len(log) < wire.KeysMax {
		return false // fast path: no need to count the live keys
	}
	keys, extra := w.own.current.live(), 0
	for _, e := range log {
		if extra < wire.ReservedKeysMax && !e.Tombstone() && bytes.HasPrefix(e.Key(), []byte(wire.ReservedPrefix)) {
			extra++
		}
	}
	if strings.HasPrefix(key, wire.ReservedPrefix) {
		extra = wire.ReservedKeysMax
	}
	return keys >= wire.KeysMax+extra
}

// Delete deletes a key of this node's metadata. The tombstone spreads like a write. The error is
// [ErrUnknown], wrapped, if the key has no value.
func (w *writer) Delete(now member.Time, key string) error {
	if _, live := w.own.current.value(key); !live {
		return fmt.Errorf("delete %q: %w", key, ErrUnknown)
	}
	w.write(now, &wire.Entry{Key: []byte(key), Tombstone: true})
	held := len(w.own.current.log())
	if held <= tombstonesMin {
		return nil // fast path: no need to count the tombstones
	}
	live := w.own.current.live()
	if t := held - live; t > tombstonesMin && (t > tombstonesRatio*live || held > heldMax-wire.ReservedKeysMax) {
		w.compact()
	}
	return nil
}

// write gives a write of this node the next version, signs it, applies it and spreads it.
func (w *writer) write(now member.Time, m *wire.Entry) {
	w.hash ^= w.own.hash()
	e := w.append(m)
	w.hash ^= w.own.hash()
	if !w.broadcast(now, m) {
		w.spread(w.own, e, 0)
	}
	w.report(w.own.id, e, 0)
}

// broadcast sends a write of this node to all members. It reports whether all of them get it in this way.
func (w *writer) broadcast(now member.Time, m *wire.Entry) bool {
	if w.cfg.Broadcast == nil {
		return false
	}
	w.message = wire.MetaWrite{Owner: w.own.id, Generation: w.own.current.generation, Entry: *m}
	sent := w.cfg.Broadcast(now, &w.message)
	w.message = wire.MetaWrite{} // it points to the value of the application
	return sent
}

// Announce spreads the newest write of this node as a rumor. Members that lack earlier ones then ask for them.
func (w *writer) Announce() {
	if log := w.own.current.log(); len(log) > 0 {
		w.spread(w.own, log[len(log)-1], 0)
	}
}

// Advance moves this node's metadata to a later epoch, in a new generation. Once the others have
// the record of that epoch, they drop what was published before it.
func (w *writer) Advance(e member.Epoch) {
	if e > w.cfg.Epoch {
		w.cfg.Epoch = e
		w.begin(w.cfg.start(e))
	}
}

// compact starts a new generation without tombstones, unless the epoch has no generation left.
// One of the next epoch must not be used: after a restart in that epoch, the others would take
// it for metadata of the new epoch.
func (w *writer) compact() {
	if next := w.own.current.generation + 1; next < FirstGeneration(w.cfg.Epoch+1) {
		w.begin(next)
	}
}

// begin starts a generation that holds the keys with a value, and the newest write. It is not
// spread as a rumor: the root changes, so that other members find the difference and fetch it by
// anti-entropy.
func (w *writer) begin(g wire.Generation) {
	w.hash ^= w.own.hash()
	old := w.own.current
	w.own.current = replica{generation: g}
	log := old.log()
	for i, e := range log {
		// The newest write is kept even if it is a deletion, so that there is always a signed
		// entry with the latest version; see [Store.Merge].
		if !e.Tombstone() || i == len(log)-1 {
			moved := e.Entry()
			w.append(&moved)
		}
	}
	w.hash ^= w.own.hash()
}

// append gives a write of this node the next version, signs it and applies it.
func (w *writer) append(m *wire.Entry) wire.SignedEntry {
	r := &w.own.current
	m.Version = r.version() + 1
	w.scratch = m.AppendSigned(w.signedPrefix(effect.DomainMetadata), w.own.id, r.generation)
	m.Signature = w.cfg.Keys.Sign(w.scratch)
	e := encode(m)
	r.apply(e)
	return e
}

// encode returns a copy of an entry in its own memory.
func encode(m *wire.Entry) wire.SignedEntry { return m.Append(make([]byte, 0, m.Size())) }
