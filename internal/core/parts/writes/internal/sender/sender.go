package sender

import (
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/member"
)

// Sender keeps a burst of writes from filling the link's queue. Writes wait in the backlog until the send window admits
// them, and receipts make room in the window again.
//
// Invariants:
//   - Every write leaves the backlog exactly once and in order, either in a batch or by a handover to anti-entropy.
//     [Node.OnPublished] reports both.
//   - Only [Sender.Publish] sends anything, so writes that are made together can arrive together.
//   - While the sender is backlogged, the backlog is not empty, and [Sender.Deadline] is at most reviewEvery away.
type Sender struct {
	cfg     Config
	backlog backlog
	window  window
	pacer   Pacer
	blocked bool // the window had no room for the next batch, and no receipt or timeout has come since
	refused bool // the link had no room for the last batch

	// The remaining fields are in use from when a batch first has to wait until the backlog is empty.
	review   effect.Timer // of the next review; stopped unless the sender is backlogged
	reviewed uint64       // the newest write at the last review
	stall    stall
	bypass   bypass
}

// New returns a sender that knows nothing about the network yet.
func New(cfg Config) *Sender {
	s := &Sender{cfg: cfg}
	s.Reset()
	return s
}

// Reset forgets all writes and measurements. The caller uses it when writes and broadcasts are numbered anew.
func (s *Sender) Reset() {
	*s = Sender{cfg: s.cfg, pacer: s.pacer, window: window{wall: s.cfg.Node.Wall}}
}

// Add appends a write to the backlog. Writes must be added in the order of their numbers.
func (s *Sender) Add(now member.Time, e *facts.Entry) {
	if s.backlog.isEmpty() && s.allArrived() {
		s.window.flights.dropAll()
	}
	s.backlog.add(e)
	if s.Backlogged() {
		s.bypass.onWrite(now, e)
	}
}

// allArrived reports whether all members have all writes that were sent. Any remaining flights have lost their receipts.
func (s *Sender) allArrived() bool { return !s.cfg.Node.UnderWay() && len(s.cfg.Node.Laggards()) == 0 }

// Publish sends the batches and probes that are due. Calling it before [Sender.Deadline] is harmless.
func (s *Sender) Publish(now member.Time, net Network) {
	s.window.observe(now, net, s.backlog.bytes)
	if now >= s.window.deadline() {
		s.window.tick(now)
		s.blocked = false
	}
	if net.IsAlone && s.backlog.bytes >= BatchMax { // the writes would be encoded for nobody
		s.handOver(now)
	}
	for more := now >= s.batchDue(); more; {
		more = s.publishBatch(now, net) && !s.backlog.isEmpty()
	}
	switch {
	case s.backlog.isEmpty():
		s.endBacklog()
	case !s.Backlogged() && (s.blocked || s.refused):
		s.beginBacklog(now)
	}
	for more := true; more && s.Backlogged(); {
		more = s.tendBacklog(now)
	}
}

// Deadline returns when [Sender.Publish] has something to do.
func (s *Sender) Deadline() member.Time {
	if !s.Backlogged() {
		return s.batchDue()
	}
	if s.bypass.isDue() {
		return 0
	}
	return min(s.batchDue(), s.window.deadline(), s.review.Deadline(), s.stallProbeDue(), s.window.route.headroom.probeDue())
}

// OnReceipt takes the receipt of any broadcast of this node.
func (s *Sender) OnReceipt(now member.Time, e *effect.Event) {
	if s.window.onReceipt(now, e) {
		s.stall.onArrival(now)
	}
	s.stall.onReceipt(now, e, s.window.route.trip.promptMax())
	s.blocked = false
}

// OnAck takes a single member's acknowledgment of any broadcast of this node. If the acknowledgment is not fresh, it
// does not count in a receipt.
func (s *Sender) OnAck(now member.Time, broadcast uint64, fresh bool) {
	if s.window.flights.onAck(now, broadcast, fresh) {
		s.stall.onAck(now)
	}
}

// OnForeignBatch notes the arrival of another writer's batch, which may have caused a queue.
func (s *Sender) OnForeignBatch(now member.Time, bytes int) {
	s.window.route.onBatch(now, bytes, false)
}

// Hurry lifts the limit of the send window until the next [Sender.Reset], because this node is about to leave.
func (s *Sender) Hurry() {
	s.window.liftLimit()
	s.blocked = false
}

// Backlogged reports whether writes are waiting for room in the window or on the link.
func (s *Sender) Backlogged() bool { return !s.review.Stopped() }

// HasLargeBacklog reports whether more writes are waiting than the largest window holds. Accepting further writes at
// full speed would then only use up memory.
func (s *Sender) HasLargeBacklog() bool { return s.backlog.bytes > WindowMax }

// Withheld returns the first write that anti-entropy must leave to the sender, along with all later writes.
// Otherwise anti-entropy would send the backlog regardless of the window.
func (s *Sender) Withheld() (first uint64, ok bool) {
	switch {
	case !s.Backlogged() || s.window.unlimited:
		return 0, false
	case len(s.window.flights) > 0:
		return s.window.flights[0].first, true
	default:
		return s.backlog.first(), true
	}
}

// AtRisk returns the writes that would be lost if this node stopped now, in order. They are in the backlog, or may
// still be waiting for a TCP connection.
func (s *Sender) AtRisk() []*facts.Entry {
	return append(s.window.flights.streamed(), s.backlog.entries...)
}
