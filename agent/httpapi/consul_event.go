package httpapi

import (
	"context"
	"net/http"
	"regexp"
	"slices"
	"strconv"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/agent/catalog"
	"github.com/hearsay-gossip/hearsay/agent/recent"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/acl"
	"github.com/hearsay-gossip/hearsay/internal/glob"
)

// consulEvents serves messages in the form of Consul's user events.
type consulEvents struct {
	node    Node
	catalog *catalog.Catalog // chooses members by their services; may be nil
	recent  *recent.Log
	waiters *waiters
}

// fire publishes the body of a request as a message on the topic of its path.
func (h *consulEvents) fire(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	names, err := patternsOf(q.Get("node"))
	if err == nil && (q.Get("service") != "" || q.Get("tag") != "") {
		names, err = h.nodesOffering(q.Get("service"), q.Get("tag"), names)
	}
	if err != nil {
		return err
	}
	payload, err := payloadOf(w, r)
	if err != nil {
		return err
	}
	m := hearsay.Message{Topic: r.PathValue("name"), Payload: payload, Filter: hearsay.Filter{Names: names}}
	receipt, err := h.node.Broadcast(r.Context(), m)
	if err != nil {
		return err
	}
	id := receipt.ID()
	m.OriginID, m.Epoch, m.Seq = id.Origin, id.Epoch, id.Seq
	fired := userEventOf(&m)
	fired.NodeFilter, fired.ServiceFilter, fired.TagFilter = q.Get("node"), q.Get("service"), q.Get("tag")
	return ok(w, fired)
}

// nodesOffering returns the names of the nodes that have a service, and a tag if one is given. Both
// are regular expressions. If there are patterns, the name of the node must match one of them.
//
// A message can be addressed by names and metadata, but not by services, so this agent chooses the
// nodes for all members.
func (h *consulEvents) nodesOffering(service, tag string, patterns []string) (names []string, err error) {
	if h.catalog == nil {
		return nil, refuse(http.StatusBadRequest, api.ReasonBadRequest,
			"this agent has no catalogue of services to filter by; use node to filter by name, or "+api.Prefix+"messages to filter by metadata")
	}
	if service == "" {
		return nil, refuse(http.StatusBadRequest, api.ReasonBadFilter, "Cannot provide tag filter without service filter")
	}
	isService, err := expressionOf("service", service)
	if err != nil {
		return nil, err
	}
	isTag, err := expressionOf("tag", tag)
	if err != nil {
		return nil, err
	}
	for i := range h.catalog.Instances() {
		if isService.MatchString(i.Service.Name) && (tag == "" || slices.ContainsFunc(i.Service.Tags, isTag.MatchString)) &&
			glob.Allows(patterns, i.Node.Name) && !slices.Contains(names, i.Node.Name) {
			names = append(names, i.Node.Name)
		}
	}
	if len(names) == 0 || len(names) > patternsMax {
		return nil, refuse(http.StatusBadRequest, api.ReasonBadFilter,
			strconv.Itoa(len(names))+" nodes match; a message can be addressed to 1 to "+strconv.Itoa(patternsMax)+" of them, or to all")
	}
	return names, nil
}

func expressionOf(name, text string) (*regexp.Regexp, error) {
	e, err := regexp.Compile(text)
	if err != nil {
		return nil, refuse(http.StatusBadRequest, api.ReasonBadFilter, name+": "+err.Error())
	}
	return e, nil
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
	for {
		messages, changed := h.recent.List(q.Get("name"))
		messages = seen(messages, func(m hearsay.Message) bool { return callerOf(r).sees(acl.Event, m.Topic) })
		now := recent.Index(messages)
		if now == index {
			select {
			case <-changed:
				continue
			case <-ctx.Done():
			}
		}
		out := make([]api.UserEvent, len(messages))
		for i := range messages {
			out[i] = userEventOf(&messages[i])
		}
		consulHeaders(w, now)
		return ok(w, out)
	}
}

func userEventOf(m *hearsay.Message) api.UserEvent {
	e := api.UserEvent{ID: recent.UUIDOf(m.ID()).String(), Name: m.Topic, Version: 1, LTime: m.Seq}
	if len(m.Payload) > 0 {
		e.Payload = m.Payload
	}
	return e
}
