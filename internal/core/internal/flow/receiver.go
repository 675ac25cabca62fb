package flow

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

const (
	// silenceMax is how long a receiver waits for a silent sender before it asks others. Two reminders
	// in a row may be lost.
	silenceMax = 3 * remindEvery
	// holdMax is the same after a hold, whose sender is busy with many others.
	holdMax = 10 * time.Second
	// lateAfter is how long a batch may take before a second peer is asked. A batch of the least size
	// takes half of that on the slowest link that is supported.
	lateAfter = 15 * time.Second
)

// Receiver knows from which peers batches are coming. Not for concurrent use.
type Receiver struct {
	Out *effect.Out

	sources  []source // in the order in which they began
	promises []promise
}

// promise is the first batch that a peer has announced since one of its batches last arrived.
type promise struct {
	id     member.NodeID
	batch  uint64
	since  member.Time // it is forgotten giveUpAfter later
	broken bool        // the peer has given it up, and announced a later one
}

// source is a peer that has sent a [wire.Flow] lately.
type source struct {
	id    member.NodeID
	until member.Time // when it counts as silent
	taken uint64      // the last batch that has arrived
	left  uint64      // as the peer said last
	open  bool        // more is to come
}

// Receive answers a sender. It reports whether a batch has just arrived. The answer is then the
// open send, so that a request for the next batch can follow it.
func (r *Receiver) Receive(now member.Time, from effect.Peer, m *wire.Flow) (arrived bool) {
	r.sources = slices.DeleteFunc(r.sources, func(s source) bool { return now >= s.until })
	i := slices.IndexFunc(r.sources, func(s source) bool { return s.id == from.ID })
	if i < 0 {
		i, r.sources = len(r.sources), append(r.sources, source{id: from.ID})
	}
	s := r.sources[i]
	answer, open := wire.FlowHeard, true
	switch {
	case m.Stage == wire.FlowSent:
		arrived, s.taken = s.taken != m.Batch, m.Batch
		answer, open = wire.FlowTaken, m.Left > 0
	case m.Batch == s.taken: // a late reminder
		return false
	}
	r.notePromise(now, from.ID, m, s.taken, arrived)
	s.until, s.left = now.Add(silenceMax), m.Left
	if m.Stage == wire.FlowHold {
		s.until = now.Add(holdMax)
	}
	if open && !s.open { // it begins anew, so after all others
		r.sources = append(slices.Delete(r.sources, i, i+1), s)
		i = len(r.sources) - 1
	}
	s.open = open
	r.sources[i] = s
	if m.Stage != wire.FlowHold {
		r.Out.Open(from.ID, from.Addr, from.Lane)
		r.Out.Add(&wire.Flow{Subject: m.Subject, Stage: answer, Batch: m.Batch})
	}
	return arrived
}

func (r *Receiver) notePromise(now member.Time, from member.NodeID, m *wire.Flow, taken uint64, arrived bool) {
	r.promises = slices.DeleteFunc(r.promises, func(p promise) bool {
		return now.Sub(p.since) >= giveUpAfter || (p.id == from && arrived)
	})
	switch i := slices.IndexFunc(r.promises, func(p promise) bool { return p.id == from }); {
	case m.Stage != wire.FlowComing || m.Batch < taken:
	case i < 0:
		r.promises = append(r.promises, promise{id: from, batch: m.Batch, since: now})
	case m.Batch > r.promises[i].batch:
		r.promises[i].broken = true
	}
}

// OnProgress notes that the stream from a peer is slow, but works. Its reminders may be lost in a full queue, or wait behind the batch.
func (r *Receiver) OnProgress(now member.Time, id member.NodeID) {
	for i := range r.sources {
		if s := &r.sources[i]; s.id == id && now < s.until {
			s.until = max(s.until, now.Add(silenceMax))
		}
	}
}

// Reliable is [Receiver.Source] without the peers whose batches do not arrive. To wait for one of them
// again would keep a node from those with a working path. It also passes over one peer whose batch is late,
// since that peer may be the slow one. If the next is late as well, this node is, and more copies would not help.
func (r *Receiver) Reliable(now member.Time) (id member.NodeID, ok bool) {
	passedOver := false
	for _, s := range r.sources {
		at := slices.IndexFunc(r.promises, func(p promise) bool { return p.id == s.id })
		switch {
		case !s.open || now >= s.until:
		case at >= 0 && r.promises[at].broken:
		case at >= 0 && now.Sub(r.promises[at].since) >= lateAfter && !passedOver:
			passedOver = true
		default:
			return s.id, true
		}
	}
	return id, false
}

// Source returns the peer that has been sending batches longest, and how much follows its present
// batch. It returns false if no batch is expected.
func (r *Receiver) Source(now member.Time) (id member.NodeID, left uint64, ok bool) {
	for _, s := range r.sources {
		if s.open && now < s.until {
			return s.id, s.left, true
		}
	}
	return id, 0, false
}

// Busy reports whether a batch is expected.
func (r *Receiver) Busy(now member.Time) bool {
	_, _, busy := r.Source(now)
	return busy
}

// Drop says that a peer will not be asked for its next batch.
func (r *Receiver) Drop(id member.NodeID) {
	for i := range r.sources {
		if r.sources[i].id == id {
			r.sources[i].open = false
		}
	}
}
