package facts

import (
	"cmp"
	"encoding/binary"
	"errors"
	"iter"
	"slices"

	"github.com/hearsay-gossip/hearsay/core/sorted"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// State is what a store knows at one moment, to be kept over a restart.
type State struct {
	view    sorted.View[*Entry]
	context [][]byte
}

// A record begins with one of these letters. Messages of the wire protocol follow.
const (
	// recordWrites: writes, one for each key.
	recordWrites = 'w'
	// recordContext: the time of the store and its electorate, ranges that name the known writes,
	// and in the last record a vector of the acknowledged ones; see contextHead and origin.acked.
	recordContext = 'c'
)

// errRecord is what [Store.restore] returns for a record that it cannot read.
var errRecord = errors.New("shared facts: record damaged")

// State returns what is known now. It copies only the context. The entries are encoded when
// [State.Records] is read, which another goroutine may do.
func (s *Store) State() State {
	st := State{view: s.keys.Snapshot()}
	b := s.contextHead()
	taken := []byte{}
	for _, o := range s.context.origins {
		if o.acked != nil {
			taken = appendVector(taken, o.ref, o.acked)
		}
		if len(o.known) == 0 {
			continue
		}
		m := wire.Range{Origin: o.id, Epoch: o.epoch}
		var items []byte
		for e := range o.log.from(0) {
			if e.state&replaced != 0 {
				items = e.appendTo(items, &m)
			}
		}
		m.SetItems(o.known.encode(0), len(o.known), items)
		b = wire.Append(b, &m)
		if len(b) > wire.FrameTarget {
			st.context = append(st.context, b)
			b = s.contextHead()
		}
	}
	v := wire.Vector{}
	v.SetEntries(taken)
	st.context = append(st.context, wire.Append(b, &v))
	return st
}

// contextHead returns the beginning of a context record: its letter, the time of the hybrid clock,
// and the electorate.
func (s *Store) contextHead() []byte {
	b := binary.BigEndian.AppendUint64([]byte{recordContext}, uint64(s.clock.last))
	return binary.BigEndian.AppendUint32(b, uint32(s.round.quorum.electorate))
}

// contextHeadSize is the length of what contextHead returns.
const contextHeadSize = 13

// Records returns the state as records, each a little larger than a frame at most. A record is
// valid until the next one. If the last records get lost, the others can still be restored.
func (st *State) Records() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		b := []byte{recordWrites}
		var m wire.FactWrite
		for e := range st.view.From("") {
			m.Item = e.item()
			if b = wire.AppendFactWrite(b, &m, e.Key(), e.Value()); len(b) > wire.FrameTarget {
				if !yield(b) {
					return
				}
				b = b[:1]
			}
		}
		if len(b) > 1 && !yield(b) {
			return
		}
		for _, b := range st.context {
			if !yield(b) {
				return
			}
		}
	}
}

// restore fills an empty store with the records of a [State], up to the first that is
// damaged.
func (s *Store) restore(now member.Time, records iter.Seq[[]byte]) {
	for b := range records {
		if s.restoreRecord(now, b) != nil {
			s.drops[dropRecord]++
			break
		}
	}
	for _, o := range s.context.origins {
		for e := range o.log.from(0) {
			if e.forgotten() {
				s.keys.forgotten.add(e)
			}
		}
	}
	slices.SortStableFunc(s.keys.forgotten.order, func(a, b *Entry) int { return cmp.Compare(a.time, b.time) })
	s.keys.forgotten.horizon = s.clock.last // all that was forgotten before the restart is older
	for _, o := range slices.Clone(s.context.origins) {
		if o.epoch == wire.PastEpoch {
			s.context.giveUp(o)
		}
	}
}

func (s *Store) restoreRecord(now member.Time, b []byte) error {
	if len(b) == 0 || b[0] == recordContext && len(b) < contextHeadSize {
		return errRecord
	}
	kind, rest := b[0], b[1:]
	if kind == recordContext {
		s.clock.hear(now, Time(binary.BigEndian.Uint64(rest)))
		s.round.quorum.restore(int(binary.BigEndian.Uint32(rest[8:])))
		rest = b[contextHeadSize:]
	}
	var (
		write wire.FactWrite
		known wire.Range
		taken wire.Vector
	)
	for len(rest) > 0 {
		t, body, after, err := wire.Next(rest)
		if err != nil {
			return err
		}
		rest = after
		switch {
		case kind == recordWrites && t == wire.TypeFactWrite:
			if err = write.Decode(body); err == nil {
				if !s.keys.restore(now, s.context.entryOf(&write.Item)) {
					return errRecord
				}
				s.clock.hear(now, Time(write.Time))
			}
		case kind == recordContext && t == wire.TypeRange:
			if err = known.Decode(body); err == nil {
				s.context.restoreOrigin(&known)
			}
		case kind == recordContext && t == wire.TypeVector:
			if err = taken.Decode(body); err == nil {
				s.context.restoreAcked(&taken)
			}
		default:
			err = errRecord
		}
		if err != nil {
			return err
		}
	}
	return nil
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

// restoreOrigin restores the known writes of an origin.
func (c *context) restoreOrigin(m *wire.Range) {
	o := c.originOf(m.Origin, m.Epoch)
	c.know(o, decodeRuns(nil, m.Runs))
	for it := (wire.Item{}); m.Next(&it); {
		c.keys.record(c.entryOf(&it))
	}
}

// restoreAcked restores which writes were acknowledged; see origin.acked.
func (c *context) restoreAcked(m *wire.Vector) {
	for e := (wire.VectorEntry{}); m.Next(&e); {
		// A list for another node that is alive is about that node's own writes: this node was
		// started from a copy of its disk.
		if o := c.byRef[e.Ref]; o != nil && (o.id == c.cfg.ID || o.known.top() == wire.SeqMax) {
			o.acked = append(runs{}, runsOf(&e)...)
		}
	}
}
