package direct

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/reassembly"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// room shares the memory for incomplete messages among their senders.
//
// A message takes all its memory when it is admitted. One that does not fit waits in a line, and its first chunks are not
// acknowledged until it is admitted. That pauses the sender, and the acks then let it continue without a timeout.
//
// Only a few messages start together, since they would otherwise share the link and all be late. But a slow or silent
// sender must not keep the others waiting. A message therefore counts against size only for one turn, and after that
// against a larger limit. When that limit is reached too, stalled messages are discarded.
type room struct {
	size int // bytes of the messages that are in their turn

	admitted []*assembly // in the order of their admission
	line     []*assembly // in the order of their arrival
	parked   int         // bytes of the chunks that the line holds; at most size
	due      member.Time // when to look at the line again
	idleAt   member.Time // when the first message may expire
}

// assembly is a message that comes in chunks and is not complete yet.
type assembly struct {
	reassembly.Buffer // empty until it is admitted

	from   member.NodeID
	box    *inbox
	seq    uint64
	size   int
	cameAt member.Time // when the last chunk came, or the message was admitted
	turnTo member.Time // the end of its turn; 0 while it waits in the line

	// early has the chunks that came while it waited. A chunk for which there was no memory has no body.
	early []wire.Direct
}

const (
	// turn is how long an admitted message keeps others from starting. A link of 130 Mbit/s carries a whole room in that time.
	turn = time.Second
	// roomsMax bounds all admitted messages together, as a multiple of room.size.
	roomsMax = 4
	// stalledAfter is the time without a chunk after which a message gives its memory to one that waits. It is longer
	// than the pause between two retransmissions.
	stalledAfter = 3 * time.Second
	// assemblyIdle is how long an unfinished message is kept after its last chunk if nobody needs its memory. A sender that
	// continues later has to send the discarded chunks again.
	assemblyIdle = 30 * time.Second
	// lineLook is how often a line is checked for turns that have ended and for messages that have stalled.
	lineLook = turn / 8
)

func (a *assembly) isAdmitted() bool { return a.turnTo != 0 }

// enter admits a new message, or puts it into the line.
func (rm *room) enter(now member.Time, a *assembly) {
	// The sender's earlier message may lack a chunk that cannot pass the unacknowledged chunks of this one.
	continues := slices.ContainsFunc(a.box.parts, (*assembly).isAdmitted)
	isNext := len(rm.line) == 0 && rm.hasTurn(now, a.size)
	a.box.parts = append(a.box.parts, a)
	rm.idleAt = min(rm.idleAt, now.Add(assemblyIdle))
	if (isNext || continues) && rm.hasMemory(a.size) {
		rm.admit(now, a)
		return
	}
	rm.line = append(rm.line, a)
	rm.due = min(rm.due, now)
}

// hasTurn reports whether a message may start beside those that are in their turn.
func (rm *room) hasTurn(now member.Time, size int) bool {
	used := 0
	for _, a := range rm.admitted {
		if now < a.turnTo {
			used += a.size
		}
	}
	return used == 0 || used+size <= rm.size
}

// hasMemory reports whether a message fits beside all admitted ones.
func (rm *room) hasMemory(size int) bool {
	used := 0
	for _, a := range rm.admitted {
		used += a.size
	}
	return used == 0 || used+size <= roomsMax*rm.size
}

func (rm *room) admit(now member.Time, a *assembly) {
	a.Buffer = reassembly.New(a.size)
	a.cameAt = now
	a.turnTo = now.Add(turn)
	rm.admitted = append(rm.admitted, a)
}

// park keeps a chunk of a message that waits in the line.
func (rm *room) park(a *assembly, d *wire.Direct) {
	i := slices.IndexFunc(a.early, func(other wire.Direct) bool { return other.Chunk == d.Chunk })
	if i < 0 {
		i = len(a.early)
		a.early = append(a.early, wire.Direct{})
	}
	body := a.early[i].Body
	if body == nil && rm.parked+len(d.Body) <= rm.size {
		body = slices.Clone(d.Body)
		rm.parked += len(body)
	}
	a.early[i] = *d
	a.early[i].Body = body
}

// unpark takes a message out of the line, and returns its chunks.
func (rm *room) unpark(a *assembly) []wire.Direct {
	rm.line = without(rm.line, a)
	early := a.early
	a.early = nil
	for i := range early {
		rm.parked -= len(early[i].Body)
	}
	return early
}

// remove forgets a message that is complete or discarded.
func (rm *room) remove(a *assembly) {
	a.box.parts = without(a.box.parts, a)
	rm.admitted = without(rm.admitted, a)
	if !a.isAdmitted() {
		rm.unpark(a)
	}
	if len(rm.line) > 0 {
		rm.due = 0
	}
}

// discard removes those of some messages for which isUseless holds.
func (rm *room) discard(of []*assembly, isUseless func(*assembly) bool) {
	for i := len(of) - 1; i >= 0; i-- { // backwards, since remove shortens the list in place
		if isUseless(of[i]) {
			rm.remove(of[i])
		}
	}
}

// expire removes the messages of which no chunk has come for assemblyIdle.
func (rm *room) expire(now member.Time) {
	if now < rm.idleAt {
		return
	}
	rm.idleAt = member.Never
	for _, a := range slices.Concat(rm.admitted, rm.line) {
		if end := a.cameAt.Add(assemblyIdle); now < end {
			rm.idleAt = min(rm.idleAt, end)
		} else {
			rm.remove(a)
		}
	}
}

// tick admits messages from the line as far as they fit, and calls resume for each chunk that they have brought.
func (rm *room) tick(now member.Time, resume func(member.NodeID, *wire.Direct)) {
	if now < rm.due {
		return
	}
	for len(rm.line) > 0 && rm.makeWay(now, rm.line[0].size) {
		a := rm.line[0]
		early := rm.unpark(a)
		rm.admit(now, a)
		for i := range early {
			resume(a.from, &early[i])
		}
	}
	rm.due = member.Never
	if len(rm.line) > 0 {
		rm.due = now.Add(lineLook)
	}
}

// makeWay reports whether a message may start now. It discards as many stalled messages as that takes.
func (rm *room) makeWay(now member.Time, size int) bool {
	if !rm.hasTurn(now, size) {
		return false
	}
	for !rm.hasMemory(size) {
		i := slices.IndexFunc(rm.admitted, func(a *assembly) bool { return now.Sub(a.cameAt) >= stalledAfter })
		if i < 0 {
			return false
		}
		rm.remove(rm.admitted[i])
	}
	return true
}

func without(list []*assembly, a *assembly) []*assembly {
	if i := slices.Index(list, a); i >= 0 {
		return slices.Delete(list, i, i+1)
	}
	return list
}
