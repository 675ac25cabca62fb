package httpapi

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
)

// choice says which events a client asks for.
type choice struct {
	kinds  []string  // none: all
	topics []string  // of messages; none: all
	recent bool      // begin with the last messages that reached this node
	since  time.Time // with recent: the reader has all messages up to then
}

// choiceOf reads ?kind= (repeated or separated by commas), ?topic= (repeated), ?recent and ?since=. A
// request with a topic and no kind gets only messages.
func choiceOf(_ http.ResponseWriter, r *http.Request) (c choice, err error) {
	q := r.URL.Query()
	c.kinds = itemsOf(q["kind"])
	if c.topics = q["topic"]; len(c.topics) > 0 && len(c.kinds) == 0 {
		c.kinds = []string{api.KindMessage}
	}
	if text := q.Get("since"); text != "" && c.since.UnmarshalText([]byte(text)) != nil {
		return c, invalid("since", text)
	}
	if c.recent, err = flagOf(q, "recent"); err != nil {
		return c, err
	}
	for _, kind := range c.kinds {
		if !isKind(kind) {
			return c, badRequest("no such kind of event: " + quote(kind))
		}
	}
	return c, nil
}

// isKind reports whether a kind of events exists.
func isKind(kind string) bool {
	if kind == api.KindMessage || kind == api.KindLagged || kind == api.KindMissed {
		return true
	}
	for k := hearsay.Joined; k <= hearsay.Resync; k++ {
		if k.String() == kind {
			return true
		}
	}
	return false
}

func (c *choice) wants(kind string) bool {
	switch kind {
	case api.KindResync:
		return true
	case api.KindLagged, api.KindMissed:
		kind = api.KindMessage
	}
	return len(c.kinds) == 0 || slices.Contains(c.kinds, kind)
}

// hearsayEvents tells what happens in the cluster, and sends messages.
type hearsayEvents struct {
	*backend
	began time.Time
}

func newHearsayEvents(b *backend) *hearsayEvents { return &hearsayEvents{b, time.Now()} }

// now returns the time as the node dates its messages: it follows no step of the host's clock. Readers compare these times.
func (h *hearsayEvents) now() time.Time { return h.began.Add(time.Since(h.began)).UTC().Round(0) }

// stream sends news about members, metadata and messages as server-sent events (WHATWG HTML
// section 9.2). A resync comes first. It comes again wherever events were lost since the reader was too
// slow, and when the agent has loaded: no event tells of the members that it has not found.
func (h *hearsayEvents) stream(w http.ResponseWriter, r *http.Request, wanted choice) error {
	return h.waiters.subscription(w, r, func(ctx context.Context) func(sender) {
		happenings := h.node.Events(ctx)
		var before []hearsay.Message
		after := slices.Values(before)
		if wanted.wants(api.KindMessage) {
			before, after = h.messages(ctx, &wanted)
		}
		return func(send sender) {
			var pumps sync.WaitGroup
			defer pumps.Wait()
			offer := func(e api.Event) bool {
				isShown := wanted.wants(e.Kind) && seesEvent(callerOf(r), &e)
				return !isShown || send(e)
			}
			resync := func() bool { return offer(api.Event{Kind: api.KindResync, Time: h.now()}) }
			loading := h.unloaded() != nil
			if !resync() {
				return
			}
			if loading {
				pumps.Go(func() {
					if h.cfg.Catalog.WaitSynced(ctx) {
						resync()
					}
				})
			}
			pumps.Go(func() {
				for _, m := range before {
					if !offer(h.eventOfMessage(&m)) {
						return
					}
				}
				for m := range after {
					if !offer(h.eventOfMessage(&m)) {
						return
					}
				}
			})
			for e := range happenings {
				if !offer(eventOf(&e)) {
					return
				}
			}
		}
	})
}

// seesEvent reports whether a caller may read all that an event is about.
func seesEvent(c *caller, e *api.Event) bool {
	switch {
	case e.Kind == api.KindMessage:
		return c.sees(acl.Event, e.Message.Topic)
	case e.Kind == api.KindMissed: // it has no topic, but names a sender
		if !c.has(acl.Access{Resource: acl.Node, Level: acl.Read, Name: e.Message.OriginName}) && !c.standing.Load().lenient {
			e.Message = &api.Message{Time: e.Message.Time}
		}
		return true
	case e.Member != nil && !c.sees(acl.Node, e.Member.Name):
		return false
	}
	return !isOurs(e.Key) || c.seesAccess(allServices)
}

// messages returns the earlier messages that a client asks for, and those from now on.
//
// The cursor in ?since= is the timestamp of the client's last message. A clean stop saves the last timestamp of each
// topic. Without those, as after a crash, or if the clock was set back by more than a second, the client is told that
// it has lagged. A process ID in the cursor would be simpler, but existing clients send only a timestamp, and expect no
// report if they have missed nothing.
func (h *hearsayEvents) messages(ctx context.Context, wanted *choice) (before []hearsay.Message, after iter.Seq[hearsay.Message]) {
	if !wanted.recent {
		return nil, h.node.Messages(ctx, wanted.topics...)
	}
	before, after = h.cfg.Recent.Follow(ctx, h.cfg.MessageMax, wanted.topics...)
	clockWentBack := wanted.since.Sub(h.now()) > time.Second
	if clockWentBack || (!wanted.since.IsZero() && h.cfg.Recent.Lacks(wanted.since, wanted.topics...)) {
		before = slices.Insert(before, 0, hearsay.Message{Lagged: 1}) // or more
	}
	return before, after
}

func eventOf(e *hearsay.Event) api.Event {
	out := api.Event{
		Kind: e.Kind.String(), Time: e.Time.UTC().Round(0), Key: e.Key, Hops: e.Hops, By: idOf(e.By),
		Reason: e.Reason, Count: e.Count, ElapsedSeconds: e.Elapsed.Seconds(),
	}
	if !e.Member.ID.IsZero() {
		out.Member = new(memberOf(&e.Member))
	}
	if e.Kind == hearsay.MetaSet {
		out.Value = new(api.Bytes(e.Value))
	}
	return out
}

func (h *hearsayEvents) eventOfMessage(m *hearsay.Message) api.Event {
	if m.Lagged > 0 {
		return api.Event{Kind: api.KindLagged, Time: h.now(), Count: m.Lagged}
	}
	out := api.Event{Kind: api.KindMessage, Time: m.Time.UTC().Round(0), Message: messageOf(m)}
	if m.Missed > 0 {
		out.Kind, out.Count, out.Message.Payload = api.KindMissed, m.Missed, nil
	}
	return out
}

func messageOf(m *hearsay.Message) *api.Message {
	out := &api.Message{
		Topic: m.Topic, Payload: new(api.Bytes(m.Payload)), Ordered: m.Ordered, Origin: idOf(m.OriginID), OriginName: m.OriginName,
		Epoch: m.Epoch, Seq: m.Seq, Hops: m.Hops, Time: m.Time.UTC().Round(0),
	}
	if m.Seq > 0 {
		out.ID = m.ID().String()
	}
	return out
}

// receiptMax bounds the wait for a receipt, and for copies.
const receiptMax = 20 * time.Second

// send publishes the body of a request as a message. With ?wait= it answers when all live members
// have the message, or that time is over.
func (h *hearsayEvents) send(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	wait, errWait := durationOf(q, "wait", 0, receiptMax)
	ordered, errOrdered := flagOf(q, "ordered")
	to, errTo := filterOf(q)
	if err := cmp.Or(errWait, errOrdered, errTo); err != nil {
		return err
	}
	names, err := h.targetNames(w, r, to.Names)
	if err != nil {
		return err
	}
	to.Names = names
	payload, err := payloadOf(w, r)
	if err != nil {
		return err
	}
	receipt, err := h.node.Broadcast(r.Context(), hearsay.Message{
		Topic: r.PathValue("topic"), Payload: payload, Ordered: ordered, Filter: to,
	})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), wait)
	defer cancel()
	// If that takes longer, the answer holds the progress so far.
	p, err := receipt.Wait(ctx)
	if errors.Is(err, hearsay.ErrClosed) {
		return err
	}
	report := api.SendReport{
		ID: receipt.ID().String(), Reached: p.Reached, Live: p.Live, ElapsedSeconds: p.Elapsed.Seconds(), Done: p.Done,
		Matched: liveMatches(h.node, &to),
	}
	if data := h.staleness(); !namesAll(&to) && warnOfAge(w, data) {
		report.Stale = data.Cause
	}
	return ok(w, report)
}

// namesAll reports whether a filter names each member that it is for. The sender then sees which ones are missing.
func namesAll(f *hearsay.Filter) bool {
	return len(f.Names) > 0 && len(f.Tags) == 0 && f.Zone == "" && !strings.Contains(strings.Join(f.Names, ""), "*")
}
