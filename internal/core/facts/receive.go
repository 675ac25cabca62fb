package facts

import (
	"net/netip"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Receive handles a message of a peer. The error is that of the decoder. Messages that belong to
// other packages are ignored.
func (s *Store) Receive(now member.Time, from effect.Peer, t wire.Type, body []byte) (err error) {
	switch t {
	case wire.TypeFactWrite:
		var m wire.FactWrite
		if err = m.Decode(body); err == nil {
			s.onWrite(now, &m)
		}
	case wire.TypeRoots:
		var m wire.Roots
		if err = m.Decode(body); err == nil {
			s.OnRoots(now, from, &m)
		}
	case wire.TypeVector:
		var m wire.Vector
		if err = m.Decode(body); err == nil {
			s.OnVector(now, from, &m)
			return nil
		}
	case wire.TypeRange:
		var m wire.Range
		if err = m.Decode(body); err == nil {
			if len(body) >= bulk {
				s.exchange.beside.arriving = 1 << wire.RefOf(m.Origin, m.Epoch).Slice()
				s.readers.hold(now, from.ID)
			}
			s.onRange(now, from, &m)
			s.loading.onRange(now, len(body))
		}
	case wire.TypeSlices:
		var m wire.SliceHashes
		if err = m.Decode(body); err == nil {
			s.exchange.onSlices(from, &m)
		}
	case wire.TypeGist:
		var m wire.Gist
		if err = m.Decode(body); err == nil {
			s.audit.onGist(now, from, &m)
		}
	case wire.TypeSketchWant:
		var m wire.SketchWant
		if err = m.Decode(body); err == nil {
			s.audit.sendSymbols(now, from, &m)
		}
	case wire.TypeSketch:
		var m wire.Sketch
		if err = m.Decode(body); err == nil {
			s.audit.onSketch(now, from, &m)
		}
	case wire.TypeDots:
		var m wire.Dots
		if err = m.Decode(body); err == nil {
			s.audit.onDots(now, from, &m)
		}
	case wire.TypeRound:
		var m wire.Round
		if err = m.Decode(body); err == nil {
			s.round.receive(now, from, &m)
		}
	}
	s.reviewOrder(now)
	return err
}

// OnVector is [Store.Receive] for a vector that the caller has decoded.
func (s *Store) OnVector(now member.Time, from effect.Peer, v *wire.Vector) {
	if s.search.isAnswer(from.ID, v) {
		s.NoteVector(now, from, v)
		return
	}
	if !v.Want && s.search.running() {
		s.search.onVector(now, from.ID, *v)
	}
	if v.Want || !s.audit.silences(now) {
		s.exchange.onVector(now, from, v)
	}
	s.reviewOrder(now)
}

// reviewOrder must follow whatever makes writes known, or ends an audit or a transfer.
func (s *Store) reviewOrder(now member.Time) {
	s.order.skipped = s.order.skipped && s.audit.silences(now)
	s.order.review(now, s.isReceiving(now), s.merger.resume)
}

// isReceiving reports whether a transfer is arriving.
func (s *Store) isReceiving(now member.Time) bool {
	return s.exchange.incoming.Busy(now) || s.Holding()
}

// onComplete notes that a peer has no more to send. That closes the gaps of transfers, unless one still goes on.
func (s *Store) onComplete(now member.Time) {
	if s.order.partial != nil && !s.isReceiving(now) {
		s.order.partial = nil
		s.reviewOrder(now)
	}
}

// Take applies a write that its writer has broadcast. It reports whether readers on this node see
// the write, or a later one of the same key.
func (s *Store) Take(now member.Time, body []byte) (shown bool, err error) {
	var m wire.FactWrite
	if err := m.Decode(body); err != nil {
		return false, err
	}
	s.merger.takeWrite(now, &m)
	s.reviewOrder(now)
	closed := s.Has(wire.Dot{Origin: m.Origin, Epoch: m.Epoch, Seq: wire.SeqMax}) // then the write may not be here
	return !s.Holding() && s.Has(m.Dot) && !closed, nil
}

// onWrite handles a write that came as a rumor, and passes it on if it is news.
func (s *Store) onWrite(now member.Time, m *wire.FactWrite) {
	if e, hops := s.merger.takeWrite(now, m); e != nil {
		s.writer.spread(e, hops)
	}
}

// Agreed returns how many peers in a row knew the same writes as this node.
func (s *Store) Agreed() int { return s.context.agreed }

// Roots returns the hashes that probes carry; false if there are no shared facts.
func (s *Store) Roots() (wire.Roots, bool) { return s.exchange.roots(), s.context.hash != 0 }

// OnRoots compares the roots of a peer with those of this node.
func (s *Store) OnRoots(now member.Time, from effect.Peer, r *wire.Roots) {
	if r.Context == s.context.hash || from.Lane == effect.Stream && from.ID == s.readers.from {
		s.readers.release()
		s.onComplete(now)
	}
	begins := s.loading.onRoots(now, from, r.Context)
	switch {
	case r.Context == s.context.hash:
		s.onAgreement(now, from, r.Content)
	case begins && from.Lane == effect.Stream: // the answer to a join: ask at once, also if this node has just written
		s.loading.unasked = true
		if s.cfg.Fetches == nil || !s.cfg.Fetches() {
			s.AskFirst(now, from)
		}
	default:
		s.exchange.onDifference(now, from)
	}
	s.reviewOrder(now)
}

// AskFirst asks a peer for its facts, if this node has heard of its first ones and has not asked anybody yet. It
// reports whether it does.
func (s *Store) AskFirst(now member.Time, source effect.Peer) bool {
	asks := s.loading.unasked && s.exchange.mayAsk(now, source.ID)
	s.loading.unasked = false
	if asks {
		s.exchange.begin(now, source)
	}
	return asks
}

// Abandon gives up the transfer that is arriving. [Store.AskFirst] then asks for the rest.
func (s *Store) Abandon(now member.Time) {
	sender, _ := s.Coming(now)
	s.exchange.incoming.Drop(sender)
	s.loading.unasked = true
}

// CaughtUp notes that a peer knows the same writes as this node, so that readers need not wait for more.
func (s *Store) CaughtUp() { s.readers.release() }

// onAgreement handles the roots of a peer that knows the same writes. Its keys must then hold the
// same values. If they do not, an audit finds the entries that differ.
func (s *Store) onAgreement(now member.Time, from effect.Peer, content uint64) {
	s.context.agreed++
	s.order.onAgreement(from.ID)
	if s.keys.garbage > 0 {
		s.round.absent.onAgreement(from.ID)
	}
	s.audit.divergence.onAgreement(now, from.ID, s.exchange.roots(), content)
	isSettled := content == s.keys.hash && !s.audit.due
	if !isSettled || s.audit.repeats > 0 {
		s.audit.start(now, from)
	}
	if isSettled && s.context.agreed == 1 {
		s.context.closeOldEpochs(s.own.epoch)
	}
}

// Compare begins an exchange with a peer.
func (s *Store) Compare(now member.Time, with effect.Peer) { s.exchange.begin(now, with) }

// OnDifference begins an exchange with a peer that knows other writes, unless they may be on their way.
func (s *Store) OnDifference(now member.Time, with effect.Peer) { s.exchange.onDifference(now, with) }

// AskBeside asks a peer for the writes that are missing, although a transfer from another member is under way; see type beside.
func (s *Store) AskBeside(now member.Time, peer effect.Peer) { s.exchange.askBeside(now, peer) }

// OnLevel notes that all is here that some peer has. Readers then do not wait for the end of a slow transfer.
func (s *Store) OnLevel(now member.Time) {
	if now.Sub(s.readers.since) >= pauseMax/2 {
		s.readers.release()
	}
	s.onComplete(now)
}

// Slices returns a hash for each slice of the origins; false if there are so few that a whole vector is
// as short.
func (s *Store) Slices() (wire.SliceHashes, bool) {
	if len(s.context.origins) <= sliceOrigins {
		return wire.SliceHashes{}, false
	}
	return s.context.sliced, true
}

// Differ returns the slices in which a peer knows other writes, as a bit set.
func (s *Store) Differ(theirs *wire.SliceHashes) uint64 { return s.exchange.differ(theirs) }

// onRange handles a range of writes that this node lacked.
func (s *Store) onRange(now member.Time, from effect.Peer, m *wire.Range) {
	if m.Epoch == wire.PastEpoch && m.Memory != s.context.process {
		return // it relies on writes that an earlier process of this node had
	}
	if d := s.own.doubts.of(wire.RefOf(m.Origin, m.Epoch)); d != nil {
		d.onRange(now, &s.keys, *m)
	}
	last := wire.Dot{Origin: m.Origin, Epoch: m.Epoch, Seq: wire.SeqMax}
	wasClosed := s.context.has(last)
	unrecorded := s.merger.takeRange(now, m)
	// The past of a writer comes only once the peer knows that all of the epoch is here. Until then this node counts
	// as behind. A stream may bring thousands of such ranges, so they wait for the next exchange.
	if !wasClosed && s.context.has(last) && from.Lane == effect.Datagram && s.exchange.mayAsk(now, from.ID) {
		s.exchange.sendVector(from, false, 1<<wire.RefOf(m.Origin, m.Epoch).Slice())
	}
	if unrecorded {
		s.audit.schedule(now)
	}
	if unrecorded && m.Epoch != wire.PastEpoch && !s.context.has(last) { // the end of an epoch skips numbers that were never used
		// Even a small range may be the first of many.
		s.order.onPartial(s.context.originOf(m.Origin, m.Epoch))
		s.order.skipped = s.order.skipped || now >= s.loading.until // a new node has no values that could be dead
	}
	if s.context.hash == s.loading.want {
		s.onComplete(now)
	}
	switch {
	case m.More && !s.exchange.outgoing.Controls(from.ID): // otherwise see exchange.onFlow
		s.exchange.sendVector(from, false, allSlices)
	case !m.More && s.audit.due:
		s.audit.start(now, from)
	}
}

// OnFlow handles a message about a transfer of writes. Readers see none of it before its end.
func (s *Store) OnFlow(now member.Time, from effect.Peer, f *wire.Flow) {
	s.exchange.onFlow(now, from, f)
	isLast := f.Stage == wire.FlowSent && f.Left == 0
	switch source, busy := s.exchange.incoming.Reliable(now); {
	case f.Stage == wire.FlowComing && busy && source == from.ID && (from.Lane == effect.Stream || s.Holding()): // a reminder begins no hold
		s.readers.hold(now, from.ID)
	case isLast && from.ID == s.readers.from:
		s.readers.release()
	}
	if isLast {
		s.onComplete(now)
	}
	s.reviewOrder(now)
}

// Unreachable tells the store that no stream to an address can be opened.
func (s *Store) Unreachable(addr netip.AddrPort) { s.exchange.outgoing.Unreachable(addr) }

// OnProgress notes that the stream to a peer is slow, but works.
func (s *Store) OnProgress(now member.Time, id member.NodeID) {
	s.exchange.outgoing.OnProgress(now, id)
	s.exchange.incoming.OnProgress(now, id)
}

// Coming returns which peer is sending writes, and about how many more; 0 unless a transfer is arriving.
func (s *Store) Coming(now member.Time) (from member.NodeID, writes uint64) {
	from, left, busy := s.exchange.incoming.Source(now)
	if busy {
		writes = max(left, 1)
	}
	return from, writes
}
