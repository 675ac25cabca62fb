package swim

import (
	"net/netip"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// relay is an indirect probe that this node runs for another member.
type relay struct {
	asker     effect.Peer
	theirs    wire.Seq // the number of the asker's request
	ours      wire.Seq // the number of this node's pings
	target    member.NodeID
	nackAt    member.Time // when to tell the asker that the target does not answer
	expireAt  member.Time // when an answer is of no use any more
	nacked    bool
	asWitness bool           // its nack is an accusation
	addr      netip.AddrPort // of the target
	again     int            // how many more pings to send
	pace      time.Duration  // between two pings
	next      member.Time    // when the next ping, the nack or the end is due
	queued    bool           // the answer has to wait behind other packets of the target
	urgent    bool           // the target's host has refused a stream from the asker
}

// relays runs the indirect probes that others ask this node for.
type relays struct {
	cfg      *Config
	table    *table
	send     *sender
	health   *health
	schedule *schedule
	answers  *answers
	judge    *judge
	degraded *degraded
	drops    *drops
	payload  *payload

	running []relay
}

// relayTries is how many pings a helper sends if the asker's budget allows more than one. Each
// has a quarter of the budget, and the last quarter is for the nack.
const relayTries = 3

// relaysMax bounds the relays at once. Each failed probe asks three helpers, and 64 relays are
// enough for a node that twenty askers choose in one period.
const relaysMax = 64

// relaysPerAsker leaves room for others: an asker has one probe under way, and a
// few of its former ones may not have expired.
const relaysPerAsker = 8

// onPingReq probes a target for another member (SWIM section 3.1).
func (rs *relays) onPingReq(now member.Time, from effect.Peer, req *wire.PingReq) {
	e, known := rs.table.find(req.Target)
	asWitness := known && req.Budget == rs.cfg.Timing.ProbePeriod.Truncate(time.Millisecond) // as on the wire
	refuses := rs.payload.refuses
	urgent := refuses != nil && refuses.ID() == req.Target
	if urgent && rs.schedule.heardInBeat(now, refuses) {
		rs.answerFor(from, req)
		return
	}
	if !urgent && known && e.isLate(now) { // it is alive, and a ping would only add to its queue
		rs.hearComplaint(now, e, from, req)
		rs.answerFor(from, req)
		return
	}
	if !urgent && known && rs.judge.isSilent(e) {
		rs.send.reply(from)
		rs.send.nack(req.Seq, asWitness)
		return
	}
	if len(rs.running) >= relaysMax || rs.countOf(from.ID) >= relaysPerAsker {
		rs.drops[DropRelays]++
		return
	}
	to := req.Addr
	if known {
		to = e.Addr() // the address that the target has signed, and not the one in the request
		rs.hearComplaint(now, e, from, req)
	}
	budget := min(req.Budget, rs.health.period())
	// The nack leaves at 80 % of the asker's budget (Lifeguard section IV-A).
	standing, lane := rs.cfg.Congestion.Standing(now), rs.cfg.laneTo(req.Target)
	if known && standing > 0 && lane == effect.Stream { // each stream has a queue of its own, and a frame shows only when it is whole
		standing = max(rs.cfg.queueTo(now, e), e.heard.Add(rs.cfg.Timing.Suspicion).Sub(now))
	}
	nackAt := now.Add(budget*4/5 + standing)
	r := relay{
		asker: from, theirs: req.Seq, ours: rs.send.nextSeq(), target: req.Target,
		nackAt: nackAt, expireAt: now.Add(budget + standing), next: nackAt, addr: to, urgent: urgent, asWitness: asWitness,
	}
	r.queued = lane == effect.Stream || standing > 0
	if r.pace = budget / 4; r.pace > rs.cfg.Timing.ProbeTimeout && lane == effect.Datagram {
		r.again, r.next = relayTries-1, now.Add(r.pace)
	}
	rs.running = append(rs.running, r)
	rs.ping(now, &r, lane)
	if urgent && lane != effect.Stream {
		rs.ping(now, &r, effect.Stream)
	}
	if asWitness && (rs.judge.busy(now) || rs.cfg.Congestion.CPUDelay(now) >= rs.cfg.Timing.ProbePeriod) { // the relay will send no nack
		rs.judge.watch(now, e)
	}
}

// answerFor tells an asker, without a new ping, that its target is alive.
func (rs *relays) answerFor(from effect.Peer, req *wire.PingReq) {
	rs.send.reply(from)
	rs.send.ack(req.Seq, true)
}

// hearComplaint counts a complaint about a member if the request asks this node as a witness.
// The budget is then a whole period.
func (rs *relays) hearComplaint(now member.Time, e *entry, from effect.Peer, req *wire.PingReq) {
	if req.Budget >= rs.cfg.Timing.ProbePeriod && e != rs.table.self {
		rs.degraded.complain(now, e, from.ID)
	}
}

func (rs *relays) ping(now member.Time, r *relay, lane effect.Lane) {
	if e, known := rs.table.find(r.target); known && lane == effect.Datagram {
		rs.answers.await(now, e, r.ours)
	}
	rs.cfg.Out.Open(r.target, r.addr, lane)
	rs.send.ping(r.ours)
}

func (rs *relays) countOf(asker member.NodeID) (n int) {
	for i := range rs.running {
		if rs.running[i].asker.ID == asker {
			n++
		}
	}
	return n
}

// onAck reports false for an answer that no relay waits for.
func (rs *relays) onAck(from effect.Peer, a *wire.Ack) bool {
	for i := range rs.running {
		r := &rs.running[i]
		if r.ours == a.Seq && r.target == from.ID {
			rs.end(i)
			return true
		}
	}
	return false
}

// confirmAlive is called for each packet from a member. If other members have asked for a probe of
// it because its host refused their streams, or its answer is in a queue, it tells them that the member is alive.
func (rs *relays) confirmAlive(id member.NodeID) {
	for i := len(rs.running) - 1; i >= 0; i-- {
		if r := &rs.running[i]; (r.urgent || r.queued) && r.target == id {
			rs.end(i)
		}
	}
}

// end tells the asker that the target is alive, and drops the relay.
func (rs *relays) end(i int) {
	r := &rs.running[i]
	rs.send.reply(r.asker)
	rs.send.ack(r.theirs, true)
	rs.drop(i)
}

func (rs *relays) tick(now member.Time) {
	for i := 0; i < len(rs.running); {
		r := &rs.running[i]
		if now >= r.next && now < r.nackAt {
			if !rs.busy(now) {
				rs.ping(now, r, effect.Datagram)
			}
			r.again--
			r.next = r.nackAt
			if r.again > 0 {
				r.next = now.Add(r.pace)
			}
		}
		if now >= r.nackAt && !r.nacked {
			r.nacked, r.next = true, r.expireAt
			if rs.judge.busy(now) || rs.busy(now) { // a nack would claim that this node is healthy
				continue
			}
			rs.send.reply(r.asker)
			rs.send.nack(r.theirs, r.asWitness)
		}
		if now >= r.expireAt {
			rs.drop(i)
			continue
		}
		i++
	}
}

// busy reports whether an answer may be waiting in a queue of this node. More pings would only lengthen that.
func (rs *relays) busy(now member.Time) bool {
	return rs.cfg.Congestion.State(now) == congestion.Starved || rs.cfg.Congestion.QueueDelay(now) >= rs.cfg.Timing.ProbePeriod
}

// deadline returns when tick has something to do.
func (rs *relays) deadline() member.Time {
	at := member.Never
	for i := range rs.running {
		at = min(at, rs.running[i].next)
	}
	return at
}

// onPause drops all relays, since the askers no longer wait.
func (rs *relays) onPause() { rs.running = rs.running[:0] }

func (rs *relays) drop(i int) {
	last := len(rs.running) - 1
	rs.running[i] = rs.running[last]
	rs.running = rs.running[:last]
}

// onRefused handles a stream that the host of a target has refused. It tells the askers that
// were refused by the same host, since that confirms their suspicion.
func (rs *relays) onRefused(addr netip.AddrPort) {
	for i := range rs.running {
		r := &rs.running[i]
		if e, known := rs.table.find(r.target); known && r.urgent && r.addr == addr {
			rs.send.reply(r.asker)
			rs.send.refusal(e, rs.table.self.ID())
		}
	}
}
