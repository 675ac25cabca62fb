package httpapi

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/filter"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/shapes"
	"github.com/hearsay-gossip/hearsay/internal/agent/recent"
	"github.com/hearsay-gossip/hearsay/internal/base/glob"
)

// consulEvents serves messages in the form of Consul's user events.
type consulEvents struct {
	*backend
	own atomic.Pointer[ownEvent] // the last one
}

// ownEvent is an event that was fired at this agent, and is for it, too.
type ownEvent struct {
	id    hearsay.MessageID
	topic string
	fired time.Time // before the node got it
}

// listedWithin is for how long after an event a list waits for it.
const listedWithin = time.Second

// fire publishes the body of a request as a message on the topic of its path.
func (h *consulEvents) fire(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	filters, err := h.filtersOf(w, r)
	if err != nil {
		return err
	}
	payload, err := payloadOf(w, r)
	if err != nil {
		return err
	}
	m := hearsay.Message{Topic: r.PathValue("name"), Payload: payload}
	id, err := h.publish(r.Context(), m, filters)
	if err != nil {
		return err
	}
	m.OriginID, m.Epoch, m.Seq = id.Origin, id.Epoch, id.Seq
	fired := userEventOf(&m)
	fired.NodeFilter, fired.ServiceFilter, fired.TagFilter = q.Get("node"), q.Get("service"), q.Get("tag")
	return ok(w, fired)
}

// publish sends a message once for each filter, and returns the ID of the first one. After that has
// gone out it waits for room, so that an event does not reach only some of its members.
func (h *consulEvents) publish(ctx context.Context, m hearsay.Message, filters []hearsay.Filter) (id hearsay.MessageID, err error) {
	for i, f := range filters {
		m.Filter = f
		fired := time.Now()
		receipt, err := h.node.Broadcast(ctx, m)
		for limit := time.Now().Add(receiptMax); i > 0 && errors.Is(err, hearsay.ErrBackpressure) && time.Now().Before(limit) && ctx.Err() == nil; {
			time.Sleep(roomEvery)
			receipt, err = h.node.Broadcast(ctx, m)
		}
		switch {
		case err != nil && i > 0:
			return id, fmt.Errorf("the event was sent to only %d members: %w", i*filter.PatternsMax, err)
		case err != nil:
			return id, err
		case i == 0:
			id = receipt.ID()
		}
		if glob.Allows(f.Names, h.node.Self().Name) {
			h.noteOwn(&ownEvent{receipt.ID(), m.Topic, fired})
		}
	}
	return id, nil
}

// roomEvery is how often publish tries again while too many messages are in flight.
const roomEvery = 10 * time.Millisecond

// nobody is a pattern that matches no member, since a name has no space.
const nobody = " "

// filtersOf returns filters that together choose the members of an event. ?node=, ?service= and ?tag=
// are regular expressions. A filter has 16 names or patterns, and cannot ask for
// services. So this agent finds the members itself, unless patterns choose the same ones.
func (h *consulEvents) filtersOf(w http.ResponseWriter, r *http.Request) (filters []hearsay.Filter, err error) {
	q := r.URL.Query()
	var all filter.Regexps
	is := make(map[string]*regexp.Regexp)
	for _, name := range []string{"node", "service", "tag"} {
		if is[name], err = all.Compile(q.Get(name)); err != nil {
			return nil, refuse(http.StatusBadRequest, api.ReasonBadFilter, name+": "+err.Error())
		}
	}
	byService, byTag := q.Get("service") != "", q.Get("tag") != ""
	patterns, possible := filter.Patterns(q.Get("node"))
	switch {
	case byTag && !byService:
		return nil, refuse(http.StatusBadRequest, api.ReasonBadFilter, "Cannot provide tag filter without service filter")
	case byService && h.cfg.Catalog == nil:
		return nil, badRequest("this agent has no catalog of services to filter by; use node to filter by name, or " + api.Prefix + "messages to filter by metadata")
	case byService:
		err = h.awaitTargets(w, r, allCatalog)
	case !possible:
		err = h.awaitTargets(w, r, allMembers)
	default: // the receivers apply the filter, but this agent may not reach them
		warnOfAge(w, h.staleness())
	}
	if err != nil {
		return nil, err
	}
	chosen := make(map[string]bool)
	switch {
	case byService:
		for i := range h.cfg.Catalog.Instances() {
			if !i.Node.Member.IsZero() && is["service"].MatchString(i.Service.Name) && (!byTag || slices.ContainsFunc(i.Service.Tags, is["tag"].MatchString)) {
				chosen[i.Node.Name] = true
			}
		}
	case possible:
		return []hearsay.Filter{{Names: patterns}}, nil
	default:
		for _, m := range h.node.Members() {
			chosen[m.Name] = true
		}
	}
	maps.DeleteFunc(chosen, func(name string, _ bool) bool { return !is["node"].MatchString(name) })
	if len(chosen) == 0 {
		chosen[nobody] = true
	}
	for names := range slices.Chunk(slices.Sorted(maps.Keys(chosen)), filter.PatternsMax) {
		filters = append(filters, hearsay.Filter{Names: names})
	}
	return filters, nil
}

// list returns the last messages that reached this node, oldest first.
func (h *consulEvents) list(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	index, wait, err := h.waiters.blocking(r, q)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), wait)
	defer cancel()
	h.awaitOwn(r.Context())
	for {
		messages, changed := h.cfg.Recent.List(q.Get("name"))
		messages = seen(messages, func(m hearsay.Message) bool { return callerOf(r).sees(acl.Event, m.Topic) })
		now := recent.Index(messages)
		if now == index {
			select {
			case <-changed:
				continue
			case <-ctx.Done():
			}
		}
		setIndex(w, now)
		return ok(w, shapes.Each(messages, userEventOf))
	}
}

// noteOwn keeps the latest of concurrent events. The log gets the others before it.
func (h *consulEvents) noteOwn(e *ownEvent) {
	for {
		last := h.own.Load()
		if overtaken := last != nil && last.id.Epoch == e.id.Epoch && last.id.Seq > e.id.Seq; overtaken || h.own.CompareAndSwap(last, e) {
			return
		}
	}
}

// awaitOwn lets a client read the event that it has just fired, although the log fills in the background.
func (h *consulEvents) awaitOwn(ctx context.Context) {
	own := h.own.Load()
	if own == nil {
		return
	}
	ctx, cancel := context.WithDeadline(ctx, own.fired.Add(listedWithin))
	defer cancel()
	for ctx.Err() == nil {
		messages, changed := h.cfg.Recent.List(own.topic)
		listed := slices.ContainsFunc(messages, func(m hearsay.Message) bool { return m.ID() == own.id })
		if listed || h.cfg.Recent.Lacks(own.fired, own.topic) {
			h.own.CompareAndSwap(own, nil)
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

func userEventOf(m *hearsay.Message) api.UserEvent {
	e := api.UserEvent{ID: recent.UUIDOf(m.ID()).String(), Name: m.Topic, Version: 1, LTime: m.Seq}
	if len(m.Payload) > 0 {
		e.Payload = m.Payload
	}
	return e
}
