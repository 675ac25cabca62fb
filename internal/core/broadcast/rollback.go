package broadcast

import (
	"bytes"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// isReuse reports whether the number of a relay is that of another message, or of one that has expired. b is what is kept
// under that number, or nil.
func isReuse(o *origin, b *broadcast, r *wire.Relay) bool {
	switch {
	case b == nil:
		return r.Seq <= o.expired
	case b.content == nil || b.notice != r.Notice:
		return false
	case r.Chunked:
		return r.Size != b.size || !bytes.Equal(r.Body, b.chunk(r.Chunk))
	}
	return !bytes.Equal(r.Body, b.content)
}

// onOwnAck takes the ack for a relay of a broadcast that this node has made in its present epoch.
func (tr *tree) onOwnAck(now member.Time, l *link, p *piece, kind wire.AckKind) {
	b := p.Item.broadcast
	fresh := kind == wire.AckTaken || kind == wire.AckCounted
	if p.Item.tally != nil {
		p.Item.tally.acked = now
		if tr.cfg.Acked != nil {
			tr.cfg.Acked(now, l.peer.ID, b.seq, fresh)
		}
	}
	if tr.rollback.OnAck(now, b.seq, kind, tr.isRecent(now, b)) {
		tr.askForDigest(now, l)
	}
}

// askForDigest asks a peer which broadcasts of this node it has heard.
func (tr *tree) askForDigest(now member.Time, l *link) {
	tr.rollback.OnAsked(now)
	unused := wire.AppendRun(nil, 0, wire.Run{After: wire.SeqMax - 1, To: wire.SeqMax}) // so the answer is only a digest
	tr.links.tell(l, &wire.Pull{Origin: tr.cfg.ID, Epoch: tr.cfg.Epoch, Runs: wire.NewRuns(unused, 0)})
}

// AskForDigests asks a few members which broadcasts of this node they have heard, at most once a second.
func (m *Machine) AskForDigests(now member.Time) {
	if !m.rollback.MayAsk(now) {
		return
	}
	m.now = now
	for i := range m.randomPeers(heardFanout) {
		m.tree.askForDigest(now, m.links.linkTo(m.picked[i]))
	}
}

// Unlisted reports whether this node still keeps a broadcast of its own that no member has listed in a digest. A receipt
// does not count members that get the broadcast by repair, so only digests show that such a member has it.
func (m *Machine) Unlisted(seq uint64) bool {
	o := m.heard.index[m.cfg.ID]
	return o != nil && seq > max(m.rollback.Listed(), o.floor)
}

// isRecent reports whether a broadcast cannot have expired at any member, also if clocks run at different rates.
func (s *common) isRecent(now member.Time, b *broadcast) bool {
	return now.Sub(b.born) < s.cfg.Timing.Window*3/4
}

// CheckNumbers sends the first message that nobody has acknowledged to a member that answers again. The first
// datagrams of a resumed machine are dropped as replays, and no member would pull a number that it has.
func (m *Machine) CheckNumbers(now member.Time, id member.NodeID) {
	suspect, ok := m.rollback.Suspect()
	if !ok {
		return
	}
	m.now = now
	b, peer := m.window.find(m.heard.originOf(now, m.cfg.ID, m.cfg.Epoch), suspect), m.livePeer(id)
	if b == nil || !m.isRecent(now, b) {
		m.rollback.DropSuspect()
		return
	}
	chunk := small
	if b.chunked {
		chunk = wire.Chunks(b.size) - 1
	}
	if peer == nil || m.shareOf(b, id) != b || m.cfg.Congestion.Gauge.State(now) >= congestion.Delayed {
		return
	}
	l := m.links.linkTo(*peer)
	if l.lanes[wire.LaneBulk].Len() == 0 && m.cfg.Congestion.Budget.Spend(now, congestion.Retry) {
		m.tree.push(now, l, push{broadcast: b, chunk: chunk}, false, wire.Span{})
	}
}

// skip leaves out the first numbers of a new epoch, and tells the members that nobody keeps them.
func (m *Machine) skip(now member.Time, count uint64) {
	m.seq = count
	m.rollback.Exempt(count)
	o := m.heard.originOf(now, m.cfg.ID, m.cfg.Epoch)
	o.startWith(&wire.HeardEntry{Base: count}, now)
	o.newsUntil = now.Add(newsMin)
	m.digests.announce(now, o)
}

// RolledBack reports whether a member has heard a message of this node's present epoch that this machine has not made.
func (m *Machine) RolledBack() bool { return m.rollback.Proven() }

// Last returns the number of the last broadcast of this node.
func (m *Machine) Last() uint64 { return m.seq }
