package broadcast

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// directs holds the messages that this node has sent to single members, and those that it has
// got from them.
type directs struct {
	*common
	links *links

	last    uint64 // the number of the last message of this node to single members
	bytes   int    // of those under way; a message to several members counts once
	freed   uint64 // how often one of them has made room for others
	inboxes map[member.NodeID]*inbox
	idleAt  member.Time // when the first unfinished message in an inbox may have to be dropped
	once    wire.Direct // reused
}

// directMessage is a message of this node to one or more single members.
type directMessage struct {
	epoch   member.Epoch
	seq     uint64
	content []byte
	chunked bool
	copies  int // deliveries that are under way

	// receipt is set if the message came from [Machine.Publish]. reached and live are then the
	// counts for its receipt.
	receipt       bool
	reached, live int
}

// delivery is a direct message on its way to one member.
type delivery struct {
	*directMessage
	queued int // chunks that were given to a lane; a small message counts as one
	acked  int
	over   bool // acknowledged, refused or given up
}

// outbox holds the messages that are on their way to one member alone.
type outbox struct {
	open    []*delivery               // in the order of their numbers; some may be over, but not the first
	waiting [wire.LaneEnd][]*delivery // for each lane, those of which it does not have all pieces yet
	count   int
	bytes   int
}

const (
	// directsAll bounds the bytes in flight to all members together, as a multiple of
	// [Limits.InFlightBytes]. A silent member keeps its share until the failure detector has
	// declared it dead, which takes some seconds.
	directsAll = 8
	// feedMax is how many pieces may wait on a lane before this part stops adding to it. Relays
	// use the same lane and should not have to wait for long.
	feedMax = 256
	// chunksAsked is how many chunks are sent before the receiver has acknowledged the first,
	// since it may have no room, or refuse the size.
	chunksAsked = 8
	// directPatience is the longest wait before a message is repeated. The sender repeats it for
	// as long as the member lives.
	directPatience = 2 * time.Second
	// directOverhead is the most that a [wire.Direct] adds to a whole content: 4 bytes of
	// envelope, then flags, number, epoch, seq and floor.
	directOverhead = 4 + 1 + 4 + 10 + 8 + 8
)

// Send sends a message to one member, and repeats it until the member acknowledges it. It
// returns the number of the message. The event SendEnded reports the outcome. If the member is
// this node, the message has arrived when Send returns: arrived is set, and there is no event.
// Topic and payload are copied. Errors: [ErrTopic], [ErrSize], [ErrBackpressure], [ErrUnknown]
// and [ErrGone], wrapped.
func (ds *directs) Send(now member.Time, to member.NodeID, topic string, payload []byte) (seq uint64, arrived bool, err error) {
	ds.now = now
	peer, err := ds.recipient(to, topic, payload)
	if err != nil {
		return 0, false, err
	}
	if to == ds.cfg.ID {
		msg := ds.newMessage(new(wire.Content), topic, payload)
		ds.sendSelf(msg)
		return wire.DirectSeq + msg.seq, true, nil
	}
	l := ds.links.linkTo(*peer)
	if !ds.admitsTo(l, len(payload)) {
		return 0, false, ErrBackpressure
	}
	msg := ds.newMessage(new(wire.Content), topic, payload)
	ds.dispatch(l, msg)
	return wire.DirectSeq + msg.seq, false, nil
}

// SendOnce sends a message to one member in a single datagram, which may be lost. Errors: those
// of [Machine.Send], and [ErrSize] if the message does not fit into a datagram.
func (ds *directs) SendOnce(now member.Time, to member.NodeID, topic string, payload []byte) error {
	ds.now = now
	peer, err := ds.recipient(to, topic, payload)
	if err != nil {
		return err
	}
	msg := ds.newMessage(new(wire.Content), topic, payload)
	switch {
	case msg.chunked:
		return fmt.Errorf("send %d bytes in one datagram, which holds %d of a content: %w", len(payload), ds.cfg.PayloadMax-directOverhead, ErrSize)
	case to == ds.cfg.ID:
		ds.sendSelf(msg)
		return nil
	}
	ds.stats.DirectSent++
	ds.once = wire.Direct{Once: true, Epoch: msg.epoch, Seq: msg.seq, Body: msg.content}
	ds.links.tell(ds.links.linkTo(*peer), &ds.once)
	return nil
}

// Withdraw stops sending a message to one member. The message may have arrived.
func (ds *directs) Withdraw(now member.Time, to member.NodeID, seq uint64) {
	ds.now = now
	l := ds.links.byID[to]
	if l == nil || l.out == nil {
		return
	}
	if d := l.out.find(seq - wire.DirectSeq); d != nil {
		ds.finish(l, d)
	}
}

// recipient checks a message, and returns the contact of the member that it is for; nil for this
// node.
func (ds *directs) recipient(to member.NodeID, topic string, payload []byte) (*effect.Contact, error) {
	switch err := checkTopic(topic); {
	case err != nil:
		return nil, err
	case len(payload) > ds.cfg.Limits.MessageSize:
		return nil, fmt.Errorf("%d bytes, limit %d: %w", len(payload), ds.cfg.Limits.MessageSize, ErrSize)
	case to == ds.cfg.ID:
		return nil, nil
	}
	peer := ds.livePeer(to)
	if peer == nil {
		if _, known := ds.epochOf(to); known {
			return nil, ErrGone
		}
		return nil, ErrUnknown
	}
	return peer, nil
}

// newMessage numbers a message, and encodes it as [common.encode] does.
func (ds *directs) newMessage(c *wire.Content, topic string, payload []byte) *directMessage {
	ds.last++
	content := ds.encode(c, topic, payload)
	return &directMessage{epoch: ds.cfg.Epoch, seq: ds.last, content: content, chunked: len(content)+directOverhead > ds.cfg.PayloadMax}
}

// sendSelf delivers a message of this node to itself.
func (ds *directs) sendSelf(msg *directMessage) {
	ds.stats.DirectSent++
	ds.deliver(ds.cfg.ID, msg.epoch, msg.seq, 0, msg.content)
}

// publishTo sends a published message straight to the members that its filter names. sent is
// false if that is not possible: the filter does not say which members these are. Then the
// message has to go to all members.
func (ds *directs) publishTo(published *Message) (seq uint64, live int, sent bool, err error) {
	if ds.cfg.Named == nil || published.Ordered || len(published.Filter.Names) == 0 {
		return 0, 0, false, nil
	}
	peers, all := ds.cfg.Named(published.Filter.Names)
	if !all {
		return 0, 0, false, nil
	}
	if _, err := ds.recipient(ds.cfg.ID, published.Topic, published.Payload); err != nil {
		return 0, 0, true, err
	}
	for _, p := range peers {
		if !ds.admitsTo(ds.links.linkTo(p), len(published.Payload)) {
			return 0, 0, true, fmt.Errorf("%d bytes to %d members: %w", len(published.Payload), len(peers), ErrBackpressure)
		}
	}
	var c wire.Content
	c.SetFilter(&published.Filter)
	msg := ds.newMessage(&c, published.Topic, published.Payload)
	published.Payload = c.Payload
	msg.receipt, msg.reached, msg.live = true, 1, len(peers)+1
	ds.stats.Published++
	for _, p := range peers {
		ds.dispatch(ds.links.linkTo(p), msg)
	}
	if msg.copies == 0 {
		ds.tellReceipt(msg)
	}
	return wire.DirectSeq + msg.seq, msg.live, true, nil
}

// admitsTo reports whether one more message may be under way to a member.
func (ds *directs) admitsTo(l *link, size int) bool {
	limit := ds.cfg.Limits.InFlightBytes + contentOverhead
	if ds.bytes > 0 && ds.bytes+size > directsAll*limit {
		return false
	}
	o := l.out
	return o == nil || o.count == 0 || o.count < ds.cfg.Limits.InFlight && o.bytes+size <= limit
}

// dispatch begins to send a message to one member.
func (ds *directs) dispatch(l *link, msg *directMessage) {
	if l.out == nil {
		l.out = new(outbox)
	}
	if msg.copies++; msg.copies == 1 {
		ds.bytes += len(msg.content)
	}
	o, d := l.out, &delivery{directMessage: msg}
	o.open = append(o.open, d)
	o.count++
	o.bytes += len(msg.content)
	which := laneFor(msg.chunked)
	o.waiting[which] = append(o.waiting[which], d)
	ds.stats.DirectSent++
	ds.links.wake(l, 0)
}

// pieces returns the number of pieces in which a message is sent.
func (msg *directMessage) pieces() int {
	if !msg.chunked {
		return 1
	}
	return wire.Chunks(len(msg.content))
}

// find returns the delivery with a number; nil if there is none or it is over.
func (o *outbox) find(seq uint64) *delivery {
	i, found := slices.BinarySearchFunc(o.open, seq, func(d *delivery, seq uint64) int { return cmp.Compare(d.seq, seq) })
	if !found || o.open[i].over {
		return nil
	}
	return o.open[i]
}

// floor returns the number of the first delivery that is not over.
func (o *outbox) floor() uint64 { return o.open[0].seq }

// waits reports whether there are pieces that no lane has yet.
func (o *outbox) waits() bool {
	return len(o.waiting[wire.LaneSmall])+len(o.waiting[wire.LaneBulk]) > 0
}

// feed gives waiting pieces to the lanes of a link, as far as there is room. It reports whether it has
// added any.
func (o *outbox) feed(l *link) (fed bool) {
	if o == nil {
		return false
	}
	for which := range wire.LaneEnd {
		lane, queue := &l.lanes[which], &o.waiting[which]
		for len(*queue) > 0 && lane.waiting() < feedMax {
			d := (*queue)[0]
			if d.over || d.queued == d.pieces() {
				(*queue)[0] = nil
				*queue = (*queue)[1:]
				continue
			}
			if d.queued >= chunksAsked && d.acked == 0 {
				break
			}
			p := lane.add()
			if p == nil {
				break
			}
			p.kind, p.delivery, p.chunk = directPiece, d, int32(d.queued)
			d.queued++
			fed = true
		}
	}
	return fed
}

// acked takes the ack for a piece of a delivery. The delivery ends when all pieces are acknowledged,
// or one is refused.
func (ds *directs) acked(l *link, d *delivery, kind wire.AckKind) {
	d.acked++
	switch {
	case d.over:
	case kind == ackReused:
		ds.rollback.proven = ds.rollback.proven || d.epoch == ds.cfg.Epoch
		ds.conclude(l, d, "refused")
	case kind == wire.AckRefused:
		ds.conclude(l, d, "refused")
	case d.acked == d.pieces():
		ds.conclude(l, d, "")
	}
}

// conclude ends a delivery and reports the outcome. reason is empty if the message has arrived.
func (ds *directs) conclude(l *link, d *delivery, reason string) {
	ds.finish(l, d)
	if reason != "" {
		ds.stats.DirectFailed++
	}
	if d.receipt {
		if reason == "" {
			d.reached++
		}
		ds.tellReceipt(d.directMessage)
		return
	}
	ds.cfg.Out.Report(effect.Event{
		Kind: effect.SendEnded, ID: l.peer.ID, Epoch: d.epoch, Seq: wire.DirectSeq + d.seq, Reason: reason, Done: reason == "",
	})
}

// tellReceipt reports how many members a published message has reached.
func (ds *directs) tellReceipt(msg *directMessage) {
	ds.cfg.Out.Report(effect.Event{
		Kind: effect.ReceiptUpdated, Epoch: msg.epoch, Seq: wire.DirectSeq + msg.seq, Count: msg.reached, Total: msg.live, Done: msg.copies == 0,
	})
}

// finish removes a delivery from its outbox, and its pieces from the lane.
func (ds *directs) finish(l *link, d *delivery) {
	o := l.out
	d.over = true
	o.count--
	o.bytes -= len(d.content)
	if d.copies--; d.copies == 0 {
		ds.bytes -= len(d.content)
	}
	ds.freed++
	for len(o.open) > 0 && o.open[0].over {
		o.open[0] = nil
		o.open = o.open[1:]
	}
	if len(o.open) == 0 {
		l.out = nil // an idle link keeps no outbox
	}
	if d.acked < d.queued {
		ds.recall(l, d)
	}
}

// recall closes the pieces of a delivery that are queued or not acknowledged. The caller has to
// trim the lane.
func (ds *directs) recall(l *link, d *delivery) {
	lane := &l.lanes[laneFor(d.chunked)]
	for n := lane.first; n != lane.next; n++ {
		if p := lane.at(n); p.delivery == d {
			lane.close(p)
		}
	}
}

// Gone takes note that a member is dead or has left, so that direct messages to it will not arrive.
func (ds *directs) Gone(now member.Time, id member.NodeID) {
	ds.now = now
	if l := ds.links.byID[id]; l != nil {
		ds.undeliverable(l)
		for i := range l.lanes {
			l.lanes[i].trim()
		}
	}
}

// undeliverable ends all deliveries to a member that is gone.
func (ds *directs) undeliverable(l *link) {
	for l.out != nil {
		ds.conclude(l, l.out.open[0], "gone")
	}
}
