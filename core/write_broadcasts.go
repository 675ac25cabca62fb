package core

import (
	"time"

	"github.com/hearsay-gossip/hearsay/core/broadcast"
	"github.com/hearsay-gossip/hearsay/core/congestion"
	"github.com/hearsay-gossip/hearsay/core/copies"
	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/core/facts"
	"github.com/hearsay-gossip/hearsay/core/route"
	"github.com/hearsay-gossip/hearsay/core/swim"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// writeBroadcasts sends new writes of shared facts and of metadata to all members. They travel
// like messages of applications: as fast, and in one copy to each member. They have a
// [broadcast.Machine] of their own, so that they do not push messages out of its window, and do
// not share their numbers. Receipts tell the writer of a shared fact how many members have it.
// Members that miss a write find that out by comparing roots, so writes are kept for repair only
// for seconds.
type writeBroadcasts struct {
	swim       *swim.Machine
	facts      *facts.Store
	metaSync   *metaSync
	control    *congestion.Control
	drops      *drops
	broadcasts *broadcast.Machine
	out        effect.Out   // the packets and events of the broadcast machine
	epoch      member.Epoch // of this node

	sharedBatch   batch // writes of shared facts
	metadataBatch metadataBatch
	full          bool // the last value did not fit into sharedBatch
	late          bool // sharedBatch was due, but earlier broadcasts left no room for it
	unsettled     bool // members have changed in this step
	mark          wire.WriteBroadcasts

	coverage coverage       // which members have the shared facts that this node wrote
	inquiry  *inquiry       // asks them
	waits    *confirmations // waits for them
	copies   *copies.Writer // waits for their disks
	holder   *copies.Holder // saves for them
	reviewed uint64         // the version of coverage of which copies has been told
}

// batch is writes of this node that wait to be broadcast together. They are encoded right into the
// content that is kept and sent.
type batch struct {
	head    []byte // what the content begins with, before its payload
	content []byte // with the writes as its payload; nil if there are none
	// paced is the earliest time at which the next batch is due. Each attempt to publish moves it
	// forward by a pause, starting from at most publishBurst pauses in the past. It never starts from
	// the future, since batches that went out before they were due must not delay later ones.
	paced Time
}

const (
	// writesWindow is how long writes are kept for members that ask for them: as long as it
	// takes to ask twice. After that, members find missing writes by comparing roots.
	writesWindow = 5 * time.Second
	// writesBytes bounds what is kept; it holds four of the largest writes.
	writesBytes = 4 << 20
	// publishPause is the least pause between two batches while earlier ones are under way; see pause.
	// publishBurst is by how many pauses a node may run ahead of that pace. So the first 20 writes of a
	// burst are broadcast one by one, and later ones share batches. An application that waits
	// until each write has arrived is never held up.
	publishPause    = 5 * time.Millisecond
	publishPauseMax = time.Second
	publishBurst    = 20
	// batchMax is the size at which a batch takes no more values. Writes that do not fit travel as
	// rumors and by anti-entropy.
	batchMax = 128 << 10
	// writeHead is the most that an encoded write takes beside its key, value and signature.
	writeHead = 72
	// broadcastMax is the largest payload of one broadcast: a full batch, the largest value, and
	// the deletions that go with it.
	broadcastMax = batchMax + wire.SharedValueMax + 64<<10
	// writeTopic is the topic of writes of shared facts, and of questions about them. metaTopic
	// is the topic of a write of metadata.
	writeTopic = "w"
	metaTopic  = "m"
)

// newBatch returns an empty batch, whose broadcasts begin as the given content does.
func newBatch(c wire.Content) batch { return batch{head: c.Append(nil)} }

// size returns how many bytes the writes take.
func (b *batch) size() int { return max(len(b.content)-len(b.head), 0) }

// full reports whether the batch takes no more values.
func (b *batch) full() bool { return b.size() >= batchMax }

// begun returns the content, to which the caller appends a write with size bytes of key, value and
// signature.
func (b *batch) begun(size int) []byte {
	if b.content == nil {
		return append(make([]byte, 0, len(b.head)+writeHead+size), b.head...)
	}
	return b.content
}

// due returns when the pace allows to publish the batch; never if it is empty.
func (b *batch) due() Time {
	if b.content == nil {
		return member.Never
	}
	return b.paced
}

// publish broadcasts the batch. It reports false if there is no room for it until members have
// received earlier broadcasts. The batch then waits.
func (b *batch) publish(now Time, to *broadcast.Machine, pause time.Duration) (seq uint64, ok bool) {
	seq, _, err := to.PublishContent(now, b.content, b.size())
	b.paced = min(max(b.paced, now.Add(-publishBurst*pause)), now).Add(pause)
	if err == nil {
		b.content = nil
	}
	return seq, err == nil
}

// pause returns the pause between two batches: the time that acks may take. So a steady writer follows what
// the network carries, and sends fewer and larger batches when a queue builds up.
func (w *writeBroadcasts) pause(now Time) time.Duration {
	return min(max(w.control.Pace(now), publishPause), publishPauseMax)
}

// start makes the broadcast machine. It has the timing of messages, but keeps writes for a
// shorter time, and sends no digests of what was heard: comparing roots serves the same purpose.
func (w *writeBroadcasts) start(now Time, cfg *Config, out *effect.Out, members broadcast.Members, zones *zones, routes *route.Router) {
	timing := cfg.Broadcasts
	timing.Window, timing.HeardDelay = writesWindow, -1
	w.broadcasts = broadcast.New(now, broadcast.Config{
		ID: cfg.ID, Epoch: cfg.Epoch, Members: members, Congestion: w.control, Out: &w.out, Rand: cfg.Rand, Timing: timing, Take: w.take, Unanswered: routes.Doubt, Congested: routes.Congested,
		Place:      zones.place,
		Laggards:   func() []member.NodeID { return w.coverage.laggards },
		Sums:       func(id member.NodeID) bool { return w.swim.Supports(id, wire.FeatureReportSum) },
		Limits:     broadcast.Limits{MessageSize: broadcastMax, WindowBytes: writesBytes, InFlightBytes: writesBytes},
		PayloadMax: cfg.PayloadMax - markSize,
		Superseded: func(now Time) bool {
			_, writes := w.facts.Coming(now)
			return writes > 0
		},
	})
	w.sharedBatch = newBatch(wire.Content{Topic: []byte(writeTopic)})
	// Writes of metadata are ordered, since a member can apply one only after the previous one.
	w.metadataBatch.batch = newBatch(wire.Content{Topic: []byte(metaTopic), Ordered: true})
	w.coverage.swim, w.coverage.control = w.swim, w.control
	w.inquiry = &inquiry{id: cfg.ID, swim: w.swim, facts: w.facts, broadcasts: w.broadcasts, control: w.control, coverage: &w.coverage, out: out}
	w.waits = &confirmations{swim: w.swim, broadcasts: w.broadcasts, control: w.control, coverage: &w.coverage, inquiry: w.inquiry}
	w.copies, w.holder = copies.New(copies.Config{
		ID: cfg.ID, Disk: cfg.Disk, Members: w.swim, Writes: writeProgress{w.facts, &w.coverage}, Congestion: w.control, Out: out,
		Unanswered: routes.Doubt, Cut: routes.Cut,
	})
}

// markSize is the length of an encoded [wire.WriteBroadcasts].
const markSize = 2

// add adds a write of a shared fact to the batch, which the next flush publishes if it is due. So
// writes that are made together arrive together. It reports false if the batch is full. A
// deletion goes into the batch exactly if the value before it did: a register deletes its former
// value right after it has written the new one, and both must arrive together.
func (w *writeBroadcasts) add(now Time, e *facts.Entry) bool {
	if !e.Deleted() {
		if w.sharedBatch.full() {
			w.publishShared(now)
		}
		w.full = w.sharedBatch.full()
	}
	size := len(e.Key()) + len(e.Value())
	fits := !w.full && w.sharedBatch.size()+writeHead+size <= broadcastMax
	w.coverage.noteWrite(now, e.Dot().Seq, writeHead+size, fits)
	if fits {
		w.sharedBatch.content = e.AppendWrite(w.sharedBatch.begun(size))
	}
	return fits
}

// publishShared publishes the writes of shared facts that wait, if that is due.
func (w *writeBroadcasts) publishShared(now Time) {
	if now < w.sharedDue() {
		return
	}
	seq, ok := w.sharedBatch.publish(now, w.broadcasts, w.pause(now))
	if w.late = !ok; ok {
		w.full = false
		w.coverage.noteBroadcast(seq)
		w.copies.Changed()
	}
}

// sharedDue returns when to publish writes of shared facts: at once if no earlier one is under way, or
// the batch is full.
func (w *writeBroadcasts) sharedDue() Time {
	due := w.sharedBatch.due()
	if due != member.Never && !w.late && (!w.coverage.underWay() || w.sharedBatch.full()) {
		return 0
	}
	return due
}

// arriving reports whether a burst of broadcasts, which may hold writes, is arriving.
func (w *writeBroadcasts) arriving(now Time) bool { return w.broadcasts.Backlogged(now) }

// deadline returns when tick has something to do.
func (w *writeBroadcasts) deadline() Time {
	return min(w.broadcasts.Deadline(), w.inquiry.due(), w.waits.deadline(), w.copies.Deadline(), w.sharedDue(), w.metadataBatch.due())
}

func (w *writeBroadcasts) tick(now Time) {
	w.inquiry.tick(now)
	w.publishShared(now)
	w.publishMetadata(now)
	w.waits.tick(now)
	w.broadcasts.Tick(now)
	w.copies.Tick(now)
}

func (w *writeBroadcasts) flush(now Time) {
	w.publishShared(now)
	w.publishMetadata(now)
	w.broadcasts.Flush(now)
	w.copies.Review(now)
}

// onEvents handles the events of the broadcasts: receipts for the writes of this node, and
// questions about writes with their answers.
func (w *writeBroadcasts) onEvents(now Time) {
	for i := range w.out.Events {
		switch e := &w.out.Events[i]; e.Kind {
		case effect.ReceiptUpdated:
			if e.Epoch == w.epoch { // in another epoch, the number belongs to another broadcast
				w.coverage.onReceipt(now, e)
			}
		case effect.QueryReceived:
			w.inquiry.onQuestion(now, e)
		case effect.QueryAnswered:
			if e.Epoch == w.epoch {
				w.inquiry.onAnswer(now, e)
			}
		}
	}
	clear(w.out.Events)
	w.out.Events = w.out.Events[:0]
}

// onMember handles news of a member. Unlike the broadcast machine of messages, that of writes is not
// told when a member dies or returns. It need not recover what was missed in between, since members
// find missing writes by comparing roots.
func (w *writeBroadcasts) onMember(now Time, e *Event) {
	if w.coverage.onMember(now, e) {
		w.inquiry.hurry(now)
		w.unsettled = true
	}
	switch e.Kind {
	case effect.ProbeAcked:
		w.broadcasts.OnProbe(e.ID)
	case effect.MemberForgotten:
		w.broadcasts.Forget(now, e.ID)
		w.coverage.forget(e.ID)
		w.copies.OnMember(e.ID)
	case effect.MemberJoined, effect.MemberUpdated, effect.MemberRefuted, effect.MemberDied, effect.MemberLeft:
		w.copies.OnMember(e.ID)
	}
}

// take applies the writes of a broadcast. It reports whether readers on this node now find all of
// them, which the receipt then says. Other members get them from the broadcast itself.
func (w *writeBroadcasts) take(now Time, e *Event) bool {
	found := true
	for batch := e.Value; len(batch) > 0; {
		t, body, rest, err := wire.Next(batch)
		shown := true
		switch {
		case err != nil:
		case e.Key == writeTopic && t == wire.TypeFactWrite:
			shown, err = w.facts.Take(now, body)
		case e.Key == metaTopic && t == wire.TypeMetaWrite:
			err = w.metaSync.take(now, e, body)
		case e.Key == metaTopic && t == wire.TypeState:
			err = w.metaSync.takeState(now, e, body)
		}
		if err != nil {
			w.drops[dropMalformed]++
			return false
		}
		found, batch = found && shown, rest
	}
	return found
}

// send moves the packets of the broadcasts to the output of this step. Each begins with a
// [wire.WriteBroadcasts], which tells the receiver that they are not messages of applications.
func (w *writeBroadcasts) send(now Time, to *effect.Out) {
	if w.unsettled {
		w.unsettled = false
		w.coverage.settle(now)
	}
	w.onEvents(now)
	w.inquiry.answer(now)
	w.waits.look(now)
	if version := w.coverage.version(); version != w.reviewed {
		w.reviewed = version
		w.copies.Changed()
	}
	for i := range w.out.Sends {
		s := &w.out.Sends[i]
		to.Open(s.To, s.Addr, s.Lane)
		to.Add(&w.mark)
		to.AddEncoded(w.out.Parts(s))
	}
	w.out.Begin(now)
}

// setEpoch begins a new epoch of this node, in which its writes are numbered anew.
func (w *writeBroadcasts) setEpoch(now Time, epoch member.Epoch) {
	if epoch != w.epoch {
		w.epoch, w.full, w.late = epoch, false, false
		w.sharedBatch.content = nil
		w.metadataBatch.empty()
		w.waits.reset(now)
		w.copies.Reset()
		w.coverage.reset()
		w.inquiry.reset()
		w.broadcasts.SetEpoch(now, epoch)
	}
}
