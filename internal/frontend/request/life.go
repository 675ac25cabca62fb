package request

import (
	"errors"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/view"
)

const (
	// startGrace is how long a program has to register its handlers after its node has become ready.
	startGrace = 3 * time.Second
	// refusalLead is how long before its deadline a held request is refused, so that its caller learns that no handler
	// has run. It is more than an ordinary round trip, and at most a quarter of the timeout.
	refusalLead = 500 * time.Millisecond

	leavingText = "the member is leaving"
)

// life is what the start and the stop of a node mean for its requests.
//
// Other members list a node, and give it keys on their rings, before it is ready. Most programs register their handlers
// only after that. So a node that is starting holds the requests for which it has no handler yet.
type life struct {
	isStarting bool
	isSyncing  bool      // the node was not ready when the table last looked
	startEnd   core.Time // when isStarting ends, unless the node is syncing by then
	held       []held
	heldBytes  int

	isLeaving bool
}

// held is a request that waits for a handler to be registered.
type held struct {
	*served
	question view.Question
}

// Begin notes that the node begins to receive. From now on, [Table.Deadline] must be observed.
func (t *Table) Begin() {
	t.life.isStarting, t.life.startEnd = true, t.Now().Add(startGrace)
}

// followStart finds out whether the node is still starting. That ends once it has been ready for startGrace.
func (t *Table) followStart() {
	l := &t.life
	if !l.isStarting {
		return
	}
	now, s := t.Now(), t.Machine.Loading()
	if !l.isSyncing && now >= l.startEnd {
		l.isStarting = false
		return
	}
	wasSyncing := l.isSyncing
	l.isSyncing = s.Joining || (s.Err != nil && !errors.Is(s.Err, catchup.ErrNoName))
	if wasSyncing || l.isSyncing {
		l.startEnd = now.Add(startGrace)
	}
}

// hold keeps a request that has found no handler if the node is starting, and refuses it otherwise.
func (t *Table) hold(now core.Time, s *served, q view.Question) {
	l := &t.life
	switch {
	case !t.keepsHolding(now, s):
	case !t.hasRoom(len(l.held), l.heldBytes, &q):
		t.refuse(s, wire.CallBusy, "the member is starting")
	default:
		l.held = append(l.held, held{s, q})
		l.heldBytes += sizeOf(&q)
	}
}

// keepsHolding reports whether a request can go on waiting for a handler, and refuses it if not.
func (t *Table) keepsHolding(now core.Time, s *served) bool {
	until := s.deadline.Add(-min(refusalLead, s.timeout/4))
	switch {
	case t.life.isLeaving:
		t.refuse(s, wire.CallBusy, leavingText)
	case !t.life.isStarting || now >= until:
		t.refuse(s, wire.CallUnhandled, "")
	default:
		t.reviewBy(min(until, t.life.startEnd))
		return true
	}
	return false
}

// releaseHeld stops holding the requests for which isOver returns true.
func (t *Table) releaseHeld(isOver func(*held) bool) {
	t.life.held = slices.DeleteFunc(t.life.held, func(h held) bool {
		if !isOver(&h) {
			return false
		}
		t.life.heldBytes -= sizeOf(&h.question)
		return true
	})
}

// OfferHeld offers the held requests again. Call it when there is a new reader of questions.
func (t *Table) OfferHeld() {
	t.releaseHeld(func(h *held) bool { return t.offer(t.Now(), h.served, &h.question) })
}

func (t *Table) reviewHeld(now core.Time) {
	t.releaseHeld(func(h *held) bool { return !t.keepsHolding(now, h.served) })
}

// dropHeld refuses a request if it is held.
func (t *Table) dropHeld(s *served) {
	t.releaseHeld(func(h *held) bool {
		if h.served == s {
			t.refuse(s, wire.CallUnhandled, "")
		}
		return h.served == s
	})
}

// Leave makes the table refuse all further requests, and those of the waiting ones that cannot be answered within a time.
func (t *Table) Leave(within time.Duration) {
	now := t.Now()
	t.life.isLeaving = true
	for _, h := range t.handlers {
		for _, j := range h.waiting {
			j.due = min(j.due, now.Add(within-within/marginShare))
		}
	}
	t.review(now)
}

// Unfinished reports what a node that leaves has to wait for. owed is how many live callers still wait for the result of a
// request that may have run. isBusy is also set while a handler runs for nobody, or while the refusal of a request from
// before [Table.Leave] is on its way.
func (t *Table) Unfinished() (owed int, isBusy bool) {
	now := t.Now()
	isBusy = t.running > 0 || t.IsDue()
	for id, s := range t.open {
		v, known := t.Machine.Lookup(id.Asker)
		isWaiting := known && !v.Claim.State.Gone() && v.Claim.Epoch <= id.Epoch && now < s.deadline
		if isWaiting && s.isOwed && s.pending > 0 {
			owed++
		}
	}
	for _, r := range t.replies {
		switch {
		case !r.isOwed || now >= r.deadline:
		case r.Call.Kind == wire.CallAnswered || r.Call.Kind == wire.CallFailed:
			owed++
		default:
			isBusy = true
		}
	}
	return owed, isBusy || owed > 0
}
