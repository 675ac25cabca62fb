package broadcast

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/direct"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/reliable"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/topology"
	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/core/draw"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// turns sends the messages of this node while its congestion window is smaller than a datagram. One message in each
// datagram would leave much of a full link to headers and acks, and a full datagram to each peer at once would overflow its
// queue. So publishers fill one datagram and wait, the links pool their windows, and they take turns to send it.
// Acks set the pace, because a rate that is derived from the round trip oscillates.
type turns struct {
	*common
	links    *links
	receipts *receipts
	heard    *heard

	sending []turn       // whose datagram is neither acknowledged nor overdue
	began   member.Time  // when the first of them had its turn
	rest    effect.Timer // while the publishers leave the network to other origins
}

// turn is a datagram under way.
type turn struct {
	lane  *lane
	first wire.Number // of its pieces
	bytes int
}

func (t turn) over() bool {
	p := t.lane.Find(t.first)
	return p == nil || !p.Fresh()
}

const (
	// smallestWindows is how many of the smallest windows make a datagram. So the origins together may always send one to each peer.
	smallestWindows = 8
	// originsMax is how many origins should send at once. With more, each message would take longer, and no more would pass.
	originsMax = 6
	// restMax bounds the rest. An origin counts for twice as long after its last message.
	restMax = 4 * time.Second
)

// inTurns reports whether the links take turns.
func (s *common) inTurns(now member.Time) bool {
	return !s.cfg.Batched && s.cfg.Congestion.Throttle.Window(now, smallWindow) < s.cfg.PayloadMax
}

// onAck asks for a flush if an ack may have ended a turn.
func (ts *turns) onAck() {
	if len(ts.sending) > 0 {
		ts.links.flushSoon()
	}
}

// tick gives the turns that are due. After the last one the publishers rest, if more origins send than should at once.
func (ts *turns) tick(now member.Time) {
	wasSending := len(ts.sending) > 0
	ts.sending = slices.DeleteFunc(ts.sending, turn.over)
	if len(ts.links.line) > 0 && !ts.cfg.Congestion.Throttle.Draining(now) {
		ts.give(now)
	}
	switch sending := len(ts.sending) > 0; {
	case sending && !wasSending:
		ts.began = now
	case wasSending && !sending:
		mean := now.Sub(ts.began) * time.Duration(ts.origins(now)-originsMax) / originsMax
		if mean > 0 { // origins that rested equally long would stay in step
			ts.rest.Start(now, draw.Within(ts.cfg.Rand, min(2*mean, restMax)))
		}
	}
	if ts.rest.Due(now) {
		ts.rest.Stop()
	}
	if ts.receipts.own.count+len(ts.receipts.spreading) > 0 && ts.Outruns(now) {
		ts.cfg.Congestion.Throttle.OnHeldBack(now)
	}
}

// give lets the links in line send a datagram each, as many as come closest to the pool, and one at least.
func (ts *turns) give(now member.Time) {
	ls := ts.links
	origins := ts.origins(now)
	room := ts.pool(now, origins)
	for _, t := range ts.sending {
		room -= t.bytes
	}
	served := 0
	for _, l := range ls.line {
		lane := &l.lanes[wire.LaneSmall]
		count, bytes := lane.fitting(ts.cfg.PayloadMax)
		if bytes/2 > room && len(ts.sending) > 0 {
			break
		}
		t, w := turn{lane, lane.NextToSend(), bytes}, writer{links: ls, l: l, lane: effect.Datagram}
		w.queued(now, wire.LaneSmall, count)
		if !t.over() {
			ts.sending, room = append(ts.sending, t), room-bytes
		}
		served++
	}
	ls.line = slices.Delete(ls.line, 0, served)
}

// origins returns how many members have lately sent messages, with this node.
func (ts *turns) origins(now member.Time) int {
	origins := 1
	for _, o := range ts.heard.origins {
		if o.id != ts.cfg.ID && now.Sub(o.cameAt) < 2*restMax {
			origins++
		}
	}
	return origins
}

// pool returns how many bytes all links together may have under way.
func (ts *turns) pool(now member.Time, origins int) int {
	peers := topology.OriginFanout(ts.others())
	return peers * ts.cfg.Congestion.Throttle.Window(now, smallWindow) * smallestWindows / min(origins, originsMax)
}

// sendable returns how many queued pieces of the small lane the congestion window allows now. It puts a link in line that
// has to wait for its turn.
func (ls *links) sendable(now member.Time, l *link, window int) int {
	lane := &l.lanes[wire.LaneSmall]
	if lane.Waiting() == 0 {
		return 0
	}
	next := lane.At(lane.NextToSend()).Item.broadcast
	if next != nil && next.takesTurns && ls.inTurns(now) && !ls.losesTurns(now, l) {
		if !slices.Contains(ls.line, l) {
			ls.line = append(ls.line, l)
		}
		return 0
	}
	room := max(window, ls.cfg.PayloadMax) - lane.FreshBytes()
	count, bytes := lane.fitting(room)
	if bytes > room && lane.FreshBytes() > 0 {
		return 0
	}
	return count
}

// silentTimeouts is more timeouts in a row than the losses of a full queue explain.
const silentTimeouts = 4

// losesTurns reports whether the turns of a link would hold up the others.
func (ls *links) losesTurns(now member.Time, l *link) bool {
	control := ls.cfg.Congestion
	return control.Peers.Pace(now, l.peer.ID) >= congestion.Lagging || control.Peers.Timeouts(l.peer.ID) >= silentTimeouts
}

// passesOn reports whether a piece carries the broadcast of another member. The window of its origin has allowed it, and
// the origin would not notice a backlog here. So it neither waits for the congestion window, nor takes it up.
func (c *cargo) passesOn() bool { return c.broadcast != nil && c.broadcast.hops > 0 }

// fitting returns how many queued pieces fit into some bytes, and what they take. The first one always fits.
func (l *lane) fitting(room int) (count, bytes int) {
	for _, p := range l.Unsent() {
		size := sizeMax(p)
		if bytes > 0 && bytes+size > room {
			break
		}
		count, bytes = count+1, bytes+size
	}
	return count, bytes
}

// sizeMax returns the most that a queued piece takes in a datagram; 0 if it was recalled.
func sizeMax(p *piece) int {
	switch {
	case p.State() != reliable.Queued:
		return 0
	case p.Item.kind == relayPiece:
		return relayOverhead + p.Item.broadcast.size
	case p.Item.kind == directPiece:
		return direct.Overhead + p.Item.delivery.Size()
	}
	return wire.Size(answerOverhead + len(p.Item.body))
}
