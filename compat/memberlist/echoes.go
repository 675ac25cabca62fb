package memberlist

import (
	"crypto/sha256"
	"sync"
	"time"
)

// memberlist hands a message to a few members only. So that it reaches the others, programs
// queue each message that they receive. Here a message goes to all members at once, and what a
// program queues because of it is an echo. echoes finds the echoes among the messages that a
// program queues:
//
//   - Most programs queue the same bytes. All members have them or are about to get them, so
//     they are not sent again.
//   - Some programs merge what they receive into their state, and queue what has changed. Those
//     are other bytes. If each receiver sent them to all members, a message would cost the
//     square of the number of members. So for each message that came, one message with new bytes
//     that follows within a second is taken for its echo. It goes to a few members, which pass it
//     on, as with memberlist.
type echoes struct {
	mu    sync.Mutex
	sent  map[digest]fate // what became of recent messages
	swept time.Time
	owed  []time.Time // arrival times of messages that may still be echoed in other bytes
	// emptied counts how often the queue of the program was found empty.
	emptied uint64
}

// fate is the route of a message, and until when that is remembered.
type fate struct {
	route route
	until time.Time
	// own is set for a message that began at this node. If the program queues the same bytes after
	// its queue was empty, they are a new message.
	own     bool
	emptied uint64 // of echoes, when the message was seen
}

// route says to which members a message of the program goes.
type route int

const (
	routeNone route = iota // everybody has it
	routeAll               // to all members
	routeSome              // to a few, which pass it on
)

// Bounds of the memory for echoes.
const (
	// sentFor covers a program that is busy. An echo that comes later is sent again, which
	// costs a copy for each member.
	sentFor = time.Minute
	sentMax = 1 << 16
	// owedFor is how long after a message its echo may come. If the program sends a message of
	// its own within that time, it may be taken for the echo, and reaches all members later.
	owedFor = time.Second
	owedMax = 1 << 10
)

type digest [16]byte

func digestOf(message []byte) digest {
	sum := sha256.Sum256(message)
	return digest(sum[:len(digest{})])
}

// came records a message that the program is about to get. everybody is true if the message was
// sent to all members.
func (e *echoes) came(message []byte, everybody bool, now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !everybody {
		return // mostly an echo itself, which the program does not return
	}
	e.remember(digestOf(message), fate{route: routeNone}, now)
	if len(e.owed) < owedMax {
		e.owed = append(e.owed, now)
	}
}

// sort returns the route of a message that the program sends. A queue returns a message
// several times: it keeps its route, but goes to all members only once.
func (e *echoes) sort(message []byte, now time.Time) route {
	e.mu.Lock()
	defer e.mu.Unlock()
	for len(e.owed) > 0 && now.Sub(e.owed[0]) > owedFor {
		e.owed = e.owed[1:]
	}
	id := digestOf(message)
	if before, known := e.sent[id]; known && now.Before(before.until) && (!before.own || before.emptied == e.emptied) {
		if before.route == routeNone && len(e.owed) > 0 {
			e.owed = e.owed[1:]
		}
		return before.route
	}
	if len(e.owed) > 0 {
		e.owed = e.owed[1:]
		e.remember(id, fate{route: routeSome}, now)
		return routeSome
	}
	e.remember(id, fate{route: routeNone, own: true}, now)
	return routeAll
}

// onEmpty notes that the program has no more messages in its queue.
func (e *echoes) onEmpty() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.emptied++
}

// remember notes the route that a message takes from now on. The lock is held.
func (e *echoes) remember(id digest, next fate, now time.Time) {
	if e.sent == nil {
		e.sent = make(map[digest]fate)
	}
	if full := len(e.sent) >= sentMax; full || now.Sub(e.swept) > sentFor/2 {
		e.swept = now
		for id, f := range e.sent {
			if now.After(f.until) || full && len(e.sent) > sentMax/2 {
				delete(e.sent, id)
			}
		}
	}
	next.until, next.emptied = now.Add(sentFor), e.emptied
	e.sent[id] = next
}
