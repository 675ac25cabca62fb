package confirm

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Flush waits until this node shows all writes that some members have made so far. A receipt does not say that, since
// it overtakes the writes that wait in the backlog of its sender. So this node asks a question that names no write,
// which a member answers once the asker shows the member's own writes.
//
// It is kept until Done is set, in this step or a later one.
type Flush struct {
	// Pending are the members to wait for. In the end, they are those that have not answered in time.
	Pending []member.NodeID
	// Then, if set, is called in the step that sets Done. It must not step the machine.
	Then func()

	Done bool
}

func (f *Flush) end() {
	f.Done = true
	if f.Then != nil {
		f.Then()
	}
}

// flushes ends the flushes. One question is under way at a time, and serves the flushes that began before it.
type flushes struct {
	topic      string
	broadcasts *broadcast.Machine
	control    Congestion

	queued, asking []*Flush
	query          uint64       // of those that are asking
	timeout        effect.Timer // is stopped exactly while none is asking
}

func (fs *flushes) add(now member.Time, f *Flush) {
	if len(f.Pending) == 0 {
		f.end()
		return
	}
	fs.queued = append(fs.queued, f)
	fs.ask(now)
}

// ask sends the question for the queued flushes, unless another is under way.
func (fs *flushes) ask(now member.Time) {
	if len(fs.queued) == 0 || len(fs.asking) > 0 {
		return
	}
	fs.asking, fs.queued = fs.queued, nil
	limit := bound(fs.control.Overall().Mean, 0)
	fs.timeout.Start(now, limit)
	var err error
	fs.query, _, err = fs.broadcasts.Ask(now, broadcast.Query{Topic: fs.topic, Payload: wire.Append(nil, new(wire.Vector)), Timeout: limit})
	if err != nil { // too much is under way
		fs.endAsking()
	}
}

func (fs *flushes) endAsking() {
	for _, f := range fs.asking {
		f.end()
	}
	fs.asking = nil
	fs.timeout.Stop()
}

func (fs *flushes) onAnswer(e *effect.Event) {
	if !e.Done || e.Seq != fs.query {
		return
	}
	fs.asking = slices.DeleteFunc(fs.asking, func(f *Flush) bool {
		f.Pending = slices.DeleteFunc(f.Pending, func(id member.NodeID) bool { return id == e.ID })
		if len(f.Pending) == 0 {
			f.end()
		}
		return f.Done
	})
	if len(fs.asking) == 0 {
		fs.timeout.Stop()
	}
}

func (fs *flushes) deadline() member.Time {
	if len(fs.queued) > 0 && len(fs.asking) == 0 {
		return 0
	}
	return fs.timeout.Deadline()
}

func (fs *flushes) tick(now member.Time) {
	if fs.timeout.Due(now) {
		fs.endAsking()
	}
	fs.ask(now)
}
