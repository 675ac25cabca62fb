package broadcast

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Where UDP is blocked, datagrams take a detour over a stream. That loses nothing, and its buffers take minutes of a narrow
// link. So an overdue piece must keep its place in the window, and a copy would only wait behind it.

// detourLook is how often a piece is looked at that waits on a detour.
const detourLook = 100 * time.Millisecond

// backedUp reports whether more is under way on a lane than a lost ack explains.
func (ls *links) backedUp(lane *lane) bool { return lane.InFlight() > 2*ls.cfg.PayloadMax }

// awaitDetour goes on waiting for the ack of a piece that is probably still in a stream, and reports whether it does.
func (tr *tree) awaitDetour(now member.Time, l *link, which wire.Lane, p *piece) bool {
	control, lane := tr.cfg.Congestion, &l.lanes[which]
	overtaken := lane.NewestAcked() > p.LastSent()
	if overtaken || !control.Detours.Detoured(l.peer.ID, p.LastSent()) || tr.livePeer(l.peer.ID) == nil {
		return false
	}
	if which == wire.LaneBulk {
		return tr.awaitChunkAck(now, l, p)
	}
	var until member.Time
	switch {
	case control.Gauge.State(now) >= congestion.Congested:
		until = max(lane.LastAck(), p.LastSent()).Add(bulkTimeoutMax)
	case tr.links.backedUp(lane):
		until = max(lane.LastAck(), p.FirstSent()).Add(bulkTimeoutStart)
	}
	if now >= until {
		return false
	}
	if waited := now.Sub(p.FirstSent()); now >= tr.links.detoursJudged.Add(detourLook) && waited >= tr.links.detourLimit(l) {
		tr.links.detoursJudged = now
		if tr.links.mostDetoursAreLate(now) {
			control.Detours.OnDetourBacklog(now, waited)
		}
	}
	tr.links.setDue(lane, p, min(until, now.Add(detourLook)))
	return true
}

// awaitChunkAck is awaitDetour for a chunk. Its ack takes a stream, too, so it is lost only with the connection. An answer to
// something later shows that.
func (tr *tree) awaitChunkAck(now member.Time, l *link, p *piece) bool {
	lane := &l.lanes[wire.LaneBulk]
	overtaken := tr.cfg.Congestion.Losses.Overtaken(p.LastSent()) && !tr.isBacklogged()
	waits := !tr.cfg.Batched && !overtaken && lane.mayHold(now, p, pauseWindows*tr.cfg.Timing.Window)
	if waits {
		tr.links.window.onAwaited(now, l, p.Item.broadcast)
		tr.links.setDue(lane, p, now.Add(bulkTimeoutMin))
	}
	return waits
}

// detourLimit returns how long a piece may take on a detour that repeats a lost segment or two.
func (ls *links) detourLimit(l *link) time.Duration {
	return time.Second + 3*ls.cfg.Congestion.Peers.Shortest(l.peer.ID)
}

// mostDetoursAreLate reports whether most links in use have a backlog on a detour, and not because their peers have stopped.
func (ls *links) mostDetoursAreLate(now member.Time) bool {
	late, all, hears := 0, 0, false
	for _, l := range ls.all {
		lane := &l.lanes[wire.LaneSmall]
		if lane.InFlight() == 0 && now.Sub(lane.LastAck()) >= bulkTimeoutStart {
			continue
		}
		all++
		oldest := now.Add(-lane.delay(now))
		stuck := lane.NewestAcked() <= oldest && now.Sub(oldest) >= ls.detourLimit(l)
		if stuck && ls.backedUp(lane) && ls.cfg.Congestion.Detours.Detoured(l.peer.ID, oldest) {
			late++
			hears = hears || now.Sub(l.heard) < bulkTimeoutMin
		}
	}
	return hears && 2*late > all && late >= min(2, ls.others())
}
