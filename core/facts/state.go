package facts

import (
	"encoding/binary"
	"fmt"
	"iter"
	"slices"

	"github.com/hearsay-gossip/hearsay/core/sorted"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// State is what a store knows at one moment, to be kept over a restart.
type State struct {
	view    sorted.View[*Entry]
	context [][]byte // records; the last one still lacks its vector
	acked   []byte   // the entries of that vector
}

// State returns what is known now. It copies only the context. The entries are encoded when
// [State.Records] is read, which another goroutine may do.
func (s *Store) State() State {
	st := State{view: s.keys.Snapshot()}
	context := packer{head: s.contextHead()}
	for _, o := range s.context.origins {
		st.acked = o.appendAcked(st.acked)
		context.addOrigin(o, o.log.from(0))
	}
	st.context = append(context.full, context.last())
	return st
}

// contextHead returns the beginning of a context record: its letter, the time of the hybrid clock,
// and the number of live members. Only release 0.4 reads that, after a downgrade. They are counted only when the
// clock has moved, so that a member that comes or goes is no change to save.
func (s *Store) contextHead() []byte {
	b := binary.BigEndian.AppendUint64([]byte{recordContext}, uint64(s.clock.last))
	if s.cfg.Members != nil && s.countedAt != s.clock.last {
		s.countedAt = s.clock.last
		_, _, present := s.cfg.Members.Set()
		s.liveMembers = uint32(len(present))
	}
	return binary.BigEndian.AppendUint32(b, s.liveMembers)
}

// parseContextHead reads what contextHead wrote behind the letter.
func parseContextHead(b []byte) (last Time, liveMembers uint32) {
	return Time(binary.BigEndian.Uint64(b)), binary.BigEndian.Uint32(b[8:])
}

// appendAcked appends an entry of a vector which says that other members have all writes of the origin.
// Only release 0.4 reads it, after a downgrade. It would otherwise report this node's writes as lost.
func (o *origin) appendAcked(b []byte) []byte {
	if len(o.known) == 0 {
		return b
	}
	return appendVector(b, o.ref, runs{{To: wire.SeqMax}})
}

// Records returns the state as records, each a little larger than a frame at most. A record is
// valid until the next one. The writes come first, so that no part of the records claims to know a
// write that it lacks: that would mean that the write was deleted.
func (st *State) Records() iter.Seq[[]byte] { return st.recordsWith(st.view.From("")) }

// recordsWith is Records with the given entries in the place of the view.
func (st *State) recordsWith(entries iter.Seq[*Entry]) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		var sum checksum
		for b := range writeRecords(recordWrites, entries) {
			if sum.addRecord(b); !yield(b) {
				return
			}
		}
		for i, b := range st.context {
			if sum.addRecord(b); i == len(st.context)-1 {
				sum.add(st.acked)
				v := wire.Vector{Covered: uint64(sum), Memory: hasChecksum}
				v.SetEntries(st.acked)
				b = wire.Append(slices.Clip(b), &v)
			}
			if !yield(b) {
				return
			}
		}
	}
}

// Damage returns why [Config.State] could not be restored completely: [ErrDamaged], wrapped. The
// store then has what came before the damage. It returns nil if there was none.
func (s *Store) Damage() error { return s.damage }

// restore fills an empty store with the records of a [State], up to the first that is damaged.
func (s *Store) restore(now member.Time, records iter.Seq[[]byte]) {
	s.damage = readState(records, func(t wire.Type, body []byte) error { return s.restorePart(now, t, body) })
	if s.damage != nil {
		s.drops[dropRecord]++
	}
	for _, o := range s.context.origins {
		for e := range o.log.from(0) {
			if e.forgotten() {
				s.keys.forgotten.add(e)
			}
		}
	}
	s.keys.forgotten.horizon = s.clock.last // all that was forgotten before the restart is older
	for _, o := range slices.Clone(s.context.origins) {
		if o.epoch == wire.PastEpoch {
			s.context.applyPast(o)
		}
	}
}

// restorePart restores one part of a record.
func (s *Store) restorePart(now member.Time, t wire.Type, body []byte) (err error) {
	switch t {
	case recordContext:
		var last Time
		last, s.liveMembers = parseContextHead(body)
		s.countedAt = last
		s.clock.hear(now, last)
	case wire.TypeFactWrite:
		var m wire.FactWrite
		if err = m.Decode(body); err == nil {
			if !s.keys.restore(now, s.context.entryOf(&m.Item)) {
				return fmt.Errorf("key %q comes twice", string(m.Key))
			}
			s.clock.hear(now, Time(m.Time))
		}
	case wire.TypeRange:
		var m wire.Range
		if err = m.Decode(body); err == nil {
			s.context.restoreOrigin(&m)
		}
	}
	return err
}

// restore gives a key the entry that it held before a restart. It returns false if the key already
// has an entry.
func (k *keys) restore(now member.Time, e *Entry) bool {
	if _, exists := k.Get(e.Key()); exists {
		return false
	}
	k.setVisibility(now, e)
	k.Set(e)
	k.count(e)
	k.record(e)
	return true
}

// restoreOrigin restores known writes of an origin.
func (c *context) restoreOrigin(m *wire.Range) {
	o := c.originOf(m.Origin, m.Epoch)
	c.know(o, decodeRuns(o.known, m.Runs))
	for it := (wire.Item{}); m.Next(&it); {
		c.keys.record(c.entryOf(&it))
	}
}
