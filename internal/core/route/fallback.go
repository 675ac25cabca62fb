package route

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// fallback is what the tests of single paths say about all of them. A firewall seldom blocks UDP to one peer alone. So once a
// stream has overtaken the datagrams to one, the others need less proof:
//
//	since then                           another peer's datagrams take a stream
//	a datagram was answered              after a test of their own, which need not wait for its turn
//	none was                             as soon as they get no answer
//	no datagram has come for two periods from the first one on
type fallback struct {
	found    member.Time // when a stream last overtook datagrams; 0 if none has
	doubted  member.Time // since when those had no answer
	answered member.Time // when any member last answered by datagram
	total    bool        // the last row holds

	turn effect.Timer // see path.tryStream
	look effect.Timer // see Router.doubtDeafness
}

// reviewFallback decides whether all datagrams take streams. Probes go on by UDP, and the first datagram that arrives ends it.
func (r *Router) reviewFallback(now member.Time) {
	if r.cfg.Congestion.AnsweredByDatagram(now) {
		r.fallback.answered = now
	}
	r.fallback.total = r.fallback.found > r.cfg.Congestion.LastDatagram() && r.isDeaf(now)
}

// isAwaited reports whether a caller or a verdict waits for a payload. The others are not worth a new connection: rumors
// and digests go to random members, and soon meet one whose path is known.
func isAwaited(s *effect.Send, payload []byte) bool {
	t, _, _, _ := wire.Next(payload)
	switch t {
	case wire.TypeRelay, wire.TypeRelayAck, wire.TypeReport, wire.TypeWriteBroadcasts, wire.TypeDirect, wire.TypeAnswer,
		wire.TypeSave, wire.TypeSaved, wire.TypePingReq:
		return true
	}
	return s.Urgent
}

// dropDigests drops the digests of messages that got no detour while no datagram arrives. They are many, and would be lost.
func (r *Router) dropDigests() {
	if !r.fallback.total {
		return
	}
	out := r.cfg.Out
	out.Sends = slices.DeleteFunc(out.Sends, func(s effect.Send) bool {
		if s.Lane != effect.Datagram {
			return false
		}
		t, _, rest, _ := wire.Next(out.Payload(&s))
		return t == wire.TypeHeard && len(rest) == 0
	})
}

// isDeaf reports whether no datagram has come, although some probe should have.
func (r *Router) isDeaf(now member.Time) bool {
	last := r.cfg.Congestion.LastDatagram()
	return last == 0 || now.Sub(last) >= 2*r.cfg.Period
}

// OnScout takes the news that a ping on a new connection has overtaken the datagrams that were sent with it.
func (r *Router) OnScout(now member.Time, id member.NodeID, sent member.Time) {
	if p := r.pathTo(now, id); p != nil && r.fallback.answered < sent {
		p.doubtDatagrams(now)
		p.onOvertaken(now)
	}
}

// doubtDeafness tests the path to a member whose frame has come to a node that gets no datagrams, unless one comes soon. A join
// uses only streams, so the first messages would otherwise have to find out that UDP is blocked.
func (r *Router) doubtDeafness(now member.Time, from member.NodeID) {
	f := &r.fallback
	if f.total || f.look.Running(now) || !r.isDeaf(now) {
		return
	}
	if p := r.pathTo(now, from); p != nil && p.datagram.health == working {
		f.look.Start(now, useRun)
		p.datagram = datagramLane{health: doubted, deaf: true, since: now, due: now.Add(r.cfg.Period / 4)}
		p.wake(p.datagram.due)
	}
}

// needsNoTest reports whether a doubt can be dropped. Pings to a busy peer would only add to its queue.
func (p *path) needsNoTest(now member.Time) bool {
	if p.datagram.deaf {
		return !p.r.isDeaf(now)
	}
	return p.r.busy(now, p.peer)
}

// tryStream tests the stream if datagrams get no answer. When a link is full, that is so on all paths. So one
// is tried in a period, unless another has shown that streams are the way.
func (p *path) tryStream(now member.Time) {
	r, f, d, s := p.r, &p.r.fallback, &p.datagram, &p.stream
	needed := d.health == doubted && d.tests >= askStream && s.health == working && s.waiting == 0
	allowed := !f.turn.Running(now) || f.isRecent(now)
	if needed && allowed && r.cfg.Congestion.Spend(now, congestion.Handshake) {
		f.turn.Start(now, r.cfg.Period)
		p.testStream(now)
	}
}

func (f *fallback) isRecent(now member.Time) bool { return f.found != 0 && now.Sub(f.found) < useRun }

func (f *fallback) reachesNobody(now member.Time) bool {
	return f.isRecent(now) && f.answered < f.doubted
}

// onOvertaken notes that a stream works where datagrams do not.
func (p *path) onOvertaken(now member.Time) {
	r := p.r
	r.fallback.found, r.fallback.doubted = now, p.datagram.since
	p.avoidDatagrams(now)
	for _, other := range r.paths {
		other.followOthers(now)
		other.tryStream(now)
	}
}

// followOthers ends a doubt without a test, if datagrams seem to reach nobody.
func (p *path) followOthers(now member.Time) {
	if p.datagram.health == doubted && p.stream.health == working && p.r.fallback.reachesNobody(now) {
		p.avoidDatagrams(now)
	}
}

// avoidDatagrams lets datagrams take the stream until a ping by datagram is answered.
func (p *path) avoidDatagrams(now member.Time) {
	if p.datagram.health >= avoided {
		return
	}
	p.doubtDatagrams(now)
	p.datagram.health = avoided
	p.datagram.stranded = !p.r.fallback.total
	p.wake(now + 1)
}
