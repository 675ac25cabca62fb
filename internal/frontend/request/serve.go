package request

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast"
	"github.com/hearsay-gossip/hearsay/internal/frontend/outgoing"
	"github.com/hearsay-gossip/hearsay/internal/frontend/sharding"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

const (
	// openMax bounds the requests that handlers have taken and not answered, as internal/core/broadcast bounds queries. Only a
	// reader of questions that answers few of them comes near it.
	openMax = 1 << 16
	// backlogMax is how many bytes of replies may wait for one member before its further requests on that topic are
	// refused. It is what a query may hold of answers.
	backlogMax = 64 << 20
	// errorMax is how much of the text of a handler's error is sent. A receiver accepts that much whatever its MaxMessageSize.
	errorMax = 4096
	// overtakeMax is by how much a cancellation may overtake its request, and still keep it from running. The caller
	// no longer repeats such a request, so only the copies that are on their way count.
	overtakeMax = 2 * time.Second
)

// ID identifies a request of a member, with the fields of its [view.Question].
type ID struct {
	Asker member.NodeID
	Epoch member.Epoch
	Seq   uint64
}

func (id ID) compare(other ID) int {
	return cmp.Or(id.Asker.Compare(other.Asker), cmp.Compare(id.Epoch, other.Epoch), cmp.Compare(id.Seq, other.Seq))
}

// IDOf returns the ID of a question, and whether the question is a request. Otherwise it is a query.
func IDOf(q *view.Question) (ID, bool) {
	return ID{q.AskerID, member.Epoch(q.Epoch), q.Seq}, q.Seq > wire.DirectSeq
}

// IsOfMap reports whether a question is a request on the topic of a sharded map; see [sharding.IsTopic].
func IsOfMap(q *view.Question) bool {
	_, isRequest := IDOf(q)
	return isRequest && sharding.IsTopic(q.Topic)
}

// served is a request of a member.
type served struct {
	id       ID
	topic    string
	timeout  time.Duration // what was left of it when the request arrived
	deadline core.Time
	jobs     []*Job        // of the handlers that have taken it
	pending  int           // the handlers and readers that have neither answered nor declined
	failure  wire.CallKind // the reply if none of them answers
	text     string        // of that reply
	isOwed   bool          // a node that leaves waits for the reply, unless the request is late or its handler owes nothing
}

// fail notes a reason why the request may get no answer. An error of a handler outweighs all others, since it tells
// the caller that a handler has run.
func (s *served) fail(kind wire.CallKind, text string) {
	if s.failure != wire.CallFailed && kind != wire.CallUnhandled {
		s.failure, s.text = kind, text
	}
}

// reply is a reply or a cancellation on its way.
type reply struct {
	outgoing.Message
	deadline core.Time
	isOwed   bool // a node that leaves waits for it
}

// cost returns what a reply adds to the backlog of its member. An empty reply takes memory, too.
func (r *reply) cost() int { return len(r.Payload) + 256 }

func (t *Table) onRequest(e *core.Event) {
	now, id := t.Now(), ID{e.ID, e.Epoch, e.Seq}
	if _, isCanceled := t.canceled[id]; isCanceled || e.Elapsed <= 0 {
		return
	}
	s := &served{id: id, topic: e.Key, timeout: e.Elapsed, deadline: now.Add(e.Elapsed), failure: wire.CallUnhandled, isOwed: true}
	if t.open == nil {
		t.open = make(map[ID]*served)
	}
	t.open[id] = s
	t.reviewBy(now.Add(sweepInterval))
	switch {
	case e.Done:
		t.refuse(s, wire.CallRestarted, "")
	case t.life.isLeaving:
		s.isOwed = false
		t.refuse(s, wire.CallBusy, leavingText)
	case len(t.open) > openMax || t.backlog[e.ID][e.Key] >= backlogMax:
		t.refuse(s, wire.CallBusy, "")
	default:
		if q := t.Question(e); !t.offer(now, s, &q) {
			t.hold(now, s, q)
		}
	}
}

// offer gives a request to the handlers and readers of its topic. It reports whether there are any.
func (t *Table) offer(now core.Time, s *served, q *view.Question) bool {
	taken, full := t.Offer(*q)
	for _, h := range t.handlers {
		switch {
		case !h.wants(q):
		case t.admit(now, h, &Job{Question: *q, request: s}):
			s.isOwed = s.isOwed && !h.OwesNothing
			taken++
		default:
			full++
		}
	}
	s.pending = taken
	switch {
	case full == 0:
	case taken == 0:
		t.refuse(s, wire.CallBusy, "")
	default:
		s.fail(wire.CallBusy, "")
	}
	return taken+full > 0
}

// Answer answers a request, and keeps the payload. Errors: [broadcast.ErrSize], and [broadcast.ErrExpired] if the request
// has its reply, or its caller no longer waits.
func (t *Table) Answer(id ID, payload []byte) error {
	if len(payload) > broadcast.AnswerSizeMax {
		return fmt.Errorf("answer of %d bytes, limit %d: %w", len(payload), broadcast.AnswerSizeMax, broadcast.ErrSize)
	}
	s := t.open[id]
	if s == nil || t.Now() >= s.deadline {
		return fmt.Errorf("answer a request of %s: %w", id.Asker.Short(), broadcast.ErrExpired)
	}
	t.reply(s, wire.CallAnswered, payload)
	return nil
}

// decline notes that one of the handlers which have taken a request will not answer it.
func (t *Table) decline(s *served, kind wire.CallKind, text string) {
	s.fail(kind, text)
	s.pending--
	if s.pending == 0 {
		t.refuse(s, s.failure, s.text)
	}
}

// refuse closes a request without an answer at the next Flush, unless it is closed by then.
func (t *Table) refuse(s *served, kind wire.CallKind, text string) {
	t.later(func() {
		switch {
		case t.open[s.id] != s:
		case t.Now() >= s.deadline: // the caller reports the timeout itself
			delete(t.open, s.id)
		default:
			t.reply(s, kind, []byte(text))
		}
	})
}

func textOf(err error) string {
	text := err.Error()
	if len(text) > errorMax {
		return strings.ToValidUTF8(text[:errorMax], "") + "..."
	}
	return text
}

// reply closes a request, and sends its reply.
func (t *Table) reply(s *served, kind wire.CallKind, payload []byte) {
	id := s.id
	delete(t.open, id)
	if v, _ := t.Machine.Lookup(id.Asker); v.Claim.Epoch > id.Epoch { // it has restarted
		return
	}
	call := wire.Call{Kind: kind, Epoch: id.Epoch, Number: id.Seq - wire.DirectSeq}
	r := &reply{outgoing.Message{To: id.Asker, Topic: s.topic, Payload: payload, Call: call}, s.deadline, s.isOwed}
	t.send(id, r, s)
}

// send sends a reply to a request, or a cancellation if s is nil.
func (t *Table) send(id ID, r *reply, s *served) {
	r.OnEnd = func(err error) {
		t.forgetReply(id, r)
		if r.Call.Kind == wire.CallAnswered && errors.Is(err, view.ErrRefused) {
			text := fmt.Appendf(nil, "the answer has %d bytes, which is more than MaxMessageSize of the node that asks", len(r.Payload))
			t.later(func() { t.reply(s, wire.CallFailed, text) })
		}
	}
	if t.replies == nil {
		t.replies, t.backlog = make(map[ID]*reply), make(map[member.NodeID]map[string]int)
	}
	if t.backlog[id.Asker] == nil {
		t.backlog[id.Asker] = make(map[string]int)
	}
	t.replies[id] = r
	t.backlog[id.Asker][r.Topic] += r.cost()
	t.reviewBy(t.Now().Add(sweepInterval))
	t.Queue.Send(&r.Message)
}

func (t *Table) forgetReply(id ID, r *reply) {
	delete(t.replies, id)
	topics := t.backlog[id.Asker]
	topics[r.Topic] -= r.cost()
	if topics[r.Topic] == 0 {
		delete(topics, r.Topic)
	}
	if len(topics) == 0 {
		delete(t.backlog, id.Asker)
	}
}

// onCanceled closes a request whose caller no longer waits, and stops sending its reply.
func (t *Table) onCanceled(id ID) {
	s := t.open[id]
	switch {
	case s != nil:
		delete(t.open, id)
		t.abandon(s)
	case t.replies[id] != nil:
		t.later(func() { t.withdrawReply(id) })
	case len(t.canceled) < openMax:
		if t.canceled == nil {
			t.canceled = make(map[ID]core.Time)
		}
		t.canceled[id] = t.Now().Add(overtakeMax)
		t.reviewBy(t.canceled[id])
	}
}

// endRequests abandons the requests of a member that is gone or has a later epoch now. They stay open, since a member
// that was wrongly declared dead may return in time for a reply.
func (t *Table) endRequests(asker member.NodeID, epoch member.Epoch, isGone bool) {
	var ended []ID
	for id := range t.open {
		if id.Asker == asker && (isGone || id.Epoch < epoch) {
			ended = append(ended, id)
		}
	}
	slices.SortFunc(ended, ID.compare)
	for _, id := range ended {
		t.abandon(t.open[id])
	}
	if len(t.backlog[asker]) > 0 {
		t.later(func() { t.withdrawReplies(func(id ID, _ *reply) bool { return id.Asker == asker && id.Epoch < epoch }) })
	}
}

func (t *Table) forgetExpired(now core.Time) {
	maps.DeleteFunc(t.open, func(_ ID, s *served) bool { return now >= s.deadline })
	maps.DeleteFunc(t.canceled, func(_ ID, until core.Time) bool { return now >= until })
	t.withdrawReplies(func(_ ID, r *reply) bool { return now >= r.deadline })
}

// withdrawReplies stops sending the replies that are no longer of use.
func (t *Table) withdrawReplies(isUseless func(ID, *reply) bool) {
	var useless []ID
	for id, r := range t.replies {
		if isUseless(id, r) {
			useless = append(useless, id)
		}
	}
	slices.SortFunc(useless, ID.compare)
	for _, id := range useless {
		t.withdrawReply(id)
	}
}

// withdrawReply stops sending a reply, unless it has ended in an earlier step.
func (t *Table) withdrawReply(id ID) {
	if r := t.replies[id]; r != nil {
		t.forgetReply(id, r)
		t.Queue.Withdraw(&r.Message)
	}
}
