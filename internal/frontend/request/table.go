// Package request keeps track of the requests that a node makes of single members, and of those that it has to answer.
// Real and simulated nodes both use it.
//
// A request and its reply are direct messages with a [wire.Call]. They are delivered at most once, and repeated until
// they arrive or their receiver is gone. This package adds these invariants:
//
//   - A call ends exactly once, unless its caller gives it up (calls.go).
//   - A request gets at most one reply. That is the first answer, or a failure after all handlers have declined (serve.go).
//   - A request waits for a busy handler only while it can still be answered in time (handler.go, pace.go, throttle.go).
//   - A request waits for the handlers of a node that starts, and a node that leaves waits for its requests (life.go).
//
// The driver passes the events of the machine to [Table.Note], and calls [Table.Flush] between two steps and at
// [Table.Deadline]. The package does no I/O, and starts no goroutines.
package request

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/frontend/outgoing"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// Config has what a table needs of its node. Its functions must not call the table.
type Config struct {
	Self    member.NodeID
	Machine *core.Machine
	Queue   *outgoing.Queue
	Now     func() core.Time
	// BytesMax bounds the topics and payloads that wait for one handler.
	BytesMax int
	// Question converts the event of a request.
	Question func(*core.Event) view.Question
	// Offer gives a request to the readers of questions, which answer with [Table.Answer] or not at all. It returns how
	// many of them have taken the request, and how many had no room for it.
	Offer func(view.Question) (taken, full int)
	// OnShed is called for each question that a handler has no room or no time for.
	OnShed func()
}

// Table has the requests of one run of a node. It belongs to the goroutine that drives the machine.
type Table struct {
	Config

	last  uint64           // the number of the last call
	calls map[uint64]*Call // by number, until they end

	handlers []*Handler
	running  int                              // jobs for requests, also of handlers that were removed
	open     map[ID]*served                   // the requests that may still get a reply
	canceled map[ID]core.Time                 // requests that were canceled before they arrived, and until when that is remembered
	replies  map[ID]*reply                    // until they are acknowledged
	backlog  map[member.NodeID]map[string]int // the cost of the replies, by asker and topic
	life     life

	sweep effect.Timer
	due   core.Time // of the next review; member.Never if none is planned

	// deferred has what events have caused. The machine takes no input while its events are read.
	deferred []func()
}

// NewTable returns an empty table.
func NewTable(cfg Config) *Table { return &Table{Config: cfg, due: member.Never} }

// Note takes an event that the machine has just reported. It ignores the kinds that do not concern requests.
func (t *Table) Note(e *core.Event) {
	t.followStart()
	switch e.Kind {
	case effect.RequestReceived:
		t.onRequest(e)
	case effect.ReplyReceived:
		if wire.CallKind(e.Count) == wire.CallCanceled {
			t.onCanceled(ID{e.ID, e.Epoch, e.Seq})
		} else {
			t.onReply(e)
		}
	case effect.MemberDied, effect.MemberLeft, effect.MemberForgotten, effect.MemberJoined, effect.MemberUpdated, effect.MemberRefuted:
		t.onMember(e.ID)
	}
}

// onMember ends what concerns a member that is gone or has restarted.
func (t *Table) onMember(id member.NodeID) {
	if t.Len() == 0 {
		return
	}
	v, known := t.Machine.Lookup(id)
	isGone := !known || v.Claim.State.Gone()
	t.endCalls(id, v.Claim.Epoch, isGone)
	t.endRequests(id, v.Claim.Epoch, isGone)
}

// IsDue reports whether there is work for [Table.Flush] now.
func (t *Table) IsDue() bool { return len(t.deferred) > 0 }

// Deadline returns when [Table.Flush] must be called next, or [member.Never].
func (t *Table) Deadline() core.Time {
	if len(t.open)+len(t.replies)+len(t.canceled) == 0 {
		return member.Never
	}
	return t.due
}

// Flush does the work that events have left, refuses the requests that can wait no longer, and forgets those whose
// callers no longer wait.
func (t *Table) Flush() {
	t.followStart()
	if t.due != member.Never {
		if now := t.Now(); now >= t.due {
			t.review(now)
		}
	}
	for i := 0; i < len(t.deferred); i++ { // a step may add more
		t.deferred[i]()
	}
	clear(t.deferred)
	t.deferred = t.deferred[:0]
}

// sweepInterval is how often a review looks for expired requests and replies, which only take memory and bandwidth.
const sweepInterval = time.Second

func (t *Table) review(now core.Time) {
	t.due = now.Add(sweepInterval)
	t.reviewHeld(now)
	for _, h := range t.handlers {
		t.reviewWaiting(now, h)
	}
	if !t.sweep.Running(now) {
		t.sweep.Start(now, sweepInterval)
		t.forgetExpired(now)
	}
	if t.Deadline() == member.Never {
		t.due = member.Never
	}
}

// reviewBy plans a review for a time, unless an earlier one is planned.
func (t *Table) reviewBy(at core.Time) { t.due = min(t.due, at) }

// TimeoutMax is the longest time for which a caller can wait.
const TimeoutMax = wire.QueryTimeoutMax * time.Millisecond

func (t *Table) later(f func()) { t.deferred = append(t.deferred, f) }

// Len returns how many entries the table holds for calls, requests and replies. It is 0 once they have all ended or expired.
func (t *Table) Len() int {
	n := len(t.calls) + t.running + len(t.open) + len(t.canceled) + len(t.replies) + len(t.backlog) + len(t.life.held) + min(t.life.heldBytes, 1)
	for _, h := range t.handlers {
		n += len(h.waiting) + min(h.bytes, 1)
	}
	return n
}
