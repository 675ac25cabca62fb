package memberlist

import (
	"crypto/sha256"
	"time"
)

// memberlist hands a message to a few members only. So that it reaches the others, programs
// queue each message that they receive. With Config.BroadcastToAll a message goes to all members at
// once, and what a program queues because of it is an echo. If each echo went to all members, a
// message would cost the square of their number. echoes chooses the route of each message:
//
//   - What the program queues while NotifyMsg gives it the same bytes is an echo for certain. All
//     members have it, and it is not sent. Nothing else is ever dropped.
//   - For each message that came, one that follows within a second may be its echo: some programs
//     merge what they receive, and queue what has changed. It goes to a few members, as with
//     memberlist.
//   - Any other message goes to all members. A queue returns it several times, and it is sent once.
//
// A [TransmitLimitedQueue] reports each message that it gets, and returns that same slice. So the
// address of the first byte tells a repetition from a new message with the same bytes. With another
// queue the two cannot be told apart, and bytes that were seen before go to a few members.
//
// echoes has no lock, clock or I/O.
type echoes struct {
	queued     aging[*byte, *queuedMessage]
	seen       aging[digest, bool]
	owed       []time.Time // arrival times of messages that may still be echoed
	delivering *delivery   // the message for all members that is in NotifyMsg now
}

type delivery struct {
	size   int
	digest digest
}

// queuedMessage is a slice that is in a queue, once or several times.
type queuedMessage struct {
	fresh  int   // how often it was queued as a new message, and not routed yet
	repeat route // of its further transmissions
}

// route says to which members a message of the program goes.
type route int

const (
	routeNone route = iota // everybody has it
	routeAll               // to all members
	routeSome              // to a few, which pass it on
)

const (
	// owedFor is how long after a message its echo may come. If the program sends a message of
	// its own within that time, it may be taken for the echo, and goes to a few members.
	owedFor = time.Second
	owedMax = 1 << 10
)

type digest [16]byte

func digestOf(message []byte) digest {
	sum := sha256.Sum256(message)
	return digest(sum[:len(digest{})])
}

// deliver notes that the program gets a message that was sent to all members.
func (e *echoes) deliver(message []byte, now time.Time) {
	e.delivering = &delivery{len(message), digestOf(message)}
	e.seen.put(e.delivering.digest, true, now)
	e.expire(now)
	if len(e.owed) < owedMax {
		e.owed = append(e.owed, now)
	}
}

// delivered notes that NotifyMsg has returned.
func (e *echoes) delivered() { e.delivering = nil }

// onQueued notes that a queue has got a message.
func (e *echoes) onQueued(message []byte, now time.Time) {
	if len(message) == 0 {
		return
	}
	q, known := e.queued.get(&message[0])
	if !known {
		q = new(queuedMessage)
	}
	e.queued.put(&message[0], q, now)
	if d := e.delivering; d != nil && d.size == len(message) && d.digest == digestOf(message) {
		e.owed = e.owed[:max(len(e.owed)-1, 0)]
	} else {
		q.fresh++
	}
}

// sort returns the route of a message that GetBroadcasts has returned.
func (e *echoes) sort(message []byte, now time.Time) route {
	e.expire(now)
	q := e.find(message)
	if q != nil && q.fresh == 0 {
		return q.repeat
	}
	id := digestOf(message)
	_, seen := e.seen.get(id)
	e.seen.put(id, true, now)
	to, repeat := routeAll, routeNone
	switch {
	case q == nil && seen:
		return routeSome
	case len(e.owed) > 0:
		e.owed = e.owed[1:]
		to, repeat = routeSome, routeSome
	}
	if q != nil {
		q.fresh, q.repeat = q.fresh-1, repeat
	}
	return to
}

// find returns what is known of a slice that a queue has reported, or nil.
func (e *echoes) find(message []byte) (q *queuedMessage) {
	if len(message) > 0 {
		q, _ = e.queued.get(&message[0])
	}
	return q
}

func (e *echoes) expire(now time.Time) {
	for len(e.owed) > 0 && now.Sub(e.owed[0]) > owedFor {
		e.owed = e.owed[1:]
	}
}

// aging is a map that forgets. It keeps an entry for at least agingFor, unless agingMax newer ones
// have come. To forget too early costs traffic, and never a message.
type aging[K comparable, V any] struct {
	young, old map[K]V
	born       time.Time // of young
}

const (
	agingFor = 30 * time.Second
	agingMax = 1 << 15
)

func (a *aging[K, V]) get(key K) (V, bool) {
	if v, ok := a.young[key]; ok {
		return v, true
	}
	v, ok := a.old[key]
	return v, ok
}

func (a *aging[K, V]) put(key K, v V, now time.Time) {
	if a.young == nil || len(a.young) >= agingMax || now.Sub(a.born) > agingFor {
		a.young, a.old, a.born = make(map[K]V), a.young, now
	}
	a.young[key] = v
}
