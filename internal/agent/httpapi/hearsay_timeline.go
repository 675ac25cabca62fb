package httpapi

import (
	"cmp"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/internal/agent/timeline"
)

const (
	timelineParams = "since until node service key search after limit"
	// entriesMax bounds the entries of one response: about 5 MB.
	entriesMax = 20_000
	// journalMessages is how many messages the dashboard gets beside the timeline.
	journalMessages = 50
)

// hearsayTimeline serves what has happened, and when.
//
// Its endpoints are not for diagnosis, although operators use them for that. They name keys, so they accept neither old
// policies nor the proof of [Server.admitDiagnosis].
type hearsayTimeline struct{ *backend }

// on returns a handler that refuses requests if the agent has no timeline.
func (h *hearsayTimeline) on(serve handler) handler {
	return ifOffered(h.cfg.Timeline != nil, refuse(http.StatusNotImplemented, api.ReasonNotFound, "this agent keeps no timeline"), serve)
}

// timelineFilter is what a client asks for. An entry must match all of it.
type timelineFilter struct {
	timeline.Query
	node, service, key string
	words              []string // in lower case
	self               string   // the name of this agent
}

func timelineFilterOf(_ http.ResponseWriter, r *http.Request) (*timelineFilter, error) {
	q := r.URL.Query()
	f := &timelineFilter{node: q.Get("node"), service: q.Get("service"), key: q.Get("key"), words: strings.Fields(strings.ToLower(q.Get("search")))}
	var errTime, errLimit, errAfter error
	f.Since, f.Until, errTime = periodOf(q)
	f.Limit, errLimit = limitIn(q, 1)
	f.Limit = min(f.Limit, entriesMax)
	if f.After, errAfter = strconv.ParseUint(cmp.Or(q.Get("after"), "0"), 10, 63); errAfter != nil {
		errAfter = invalid("after", q.Get("after"))
	}
	return f, cmp.Or(errTime, errLimit, errAfter)
}

// periodOf reads ?since= and ?until=. Either may be zero.
func periodOf(q url.Values) (since, until time.Time, err error) {
	now := time.Now()
	since, errSince := momentOf(q, "since", now)
	until, errUntil := momentOf(q, "until", now)
	if errUntil == nil && !until.IsZero() && until.Before(since) {
		errUntil = badRequest("until is before since")
	}
	return since, until, cmp.Or(errSince, errUntil)
}

// momentOf reads a parameter that is a time, or how long ago that was. It returns zero if there is none.
func momentOf(q url.Values, name string, now time.Time) (time.Time, error) {
	if at, err := time.Parse(time.RFC3339, q.Get(name)); err == nil || q.Get(name) == "" {
		return at, nil
	}
	ago, err := durationOf(q, name, 0, math.MaxInt64)
	if err != nil {
		return time.Time{}, badRequest(name + ": want a duration such as 20m, or a time such as 2006-01-02T15:04:05Z")
	}
	return now.Add(-ago), nil
}

// matches reports whether a client wants an entry. A summary of several objects matches if it may include a wanted one.
func (f *timelineFilter) matches(e *api.TimelineEntry) bool {
	isOfSeveralNodes := e.Member == "" && (e.Kind == api.KindServicesChanged || e.Kind == api.KindMembersChanged)
	node := e.Member
	if e.Kind == api.KindAgentStarted || e.Kind == api.KindAgentStopped || e.Kind == api.KindGap {
		node = f.self
	}
	if f.node != "" && !strings.EqualFold(f.node, node) && !isOfSeveralNodes {
		return false
	}
	isOfSeveralServices := e.Service == "" && e.Kind == api.KindServicesChanged
	if f.service != "" && !strings.EqualFold(f.service, e.Service) && f.service != e.Instance && !isOfSeveralServices {
		return false
	}
	if f.key != "" && !f.matchesKey(e) {
		return false
	}
	e.Text = timeline.Describe(e)
	text := strings.ToLower(e.Text + " " + e.Kind + " " + node)
	return !slices.ContainsFunc(f.words, func(word string) bool { return !strings.Contains(text, word) && !mayBeSummarized(word, e) })
}

// mayBeSummarized reports whether a word of a search, in lower case, is a key in the folder of a summary.
func mayBeSummarized(word string, e *api.TimelineEntry) bool {
	return e.Kind == api.KindKeysChanged && e.Key != "" && strings.HasPrefix(word, strings.ToLower(e.Key))
}

// matchesKey reports whether an entry is about the wanted key, or about those in a folder of that name.
func (f *timelineFilter) matchesKey(e *api.TimelineEntry) bool {
	isBelow := strings.HasPrefix(e.Key, strings.TrimSuffix(f.key, "/")+"/")
	mayInclude := e.Kind == api.KindKeysChanged && strings.HasPrefix(f.key, e.Key)
	return timeline.IsAboutKeys(e) && (e.Key == f.key || isBelow || mayInclude)
}

func (h *hearsayTimeline) list(w http.ResponseWriter, r *http.Request, f *timelineFilter) error {
	return h.answer(w, r, f, nil)
}

// journal is list with the last messages, which are not stored, and which ?after= does not select.
func (h *hearsayTimeline) journal(w http.ResponseWriter, r *http.Request, f *timelineFilter) error {
	messages, _ := h.cfg.Recent.List("")
	var shown []api.TimelineEntry
	for _, m := range slices.Backward(messages) {
		e := api.TimelineEntry{
			ID: uint64(max(m.Time.UnixMicro(), 0)), Time: m.Time.UTC(), Kind: api.KindMessage, Member: m.OriginName, Topic: m.Topic,
			Detail: timeline.FirstLine(string(m.Payload[:min(len(m.Payload), 1<<10)])),
		}
		isInTime := !e.Time.Before(f.Since) && (f.Until.IsZero() || !e.Time.After(f.Until))
		if isInTime && h.admit(callerOf(r), &e) && f.matches(&e) {
			shown = append(shown, e)
		}
		if len(shown) == journalMessages {
			break
		}
	}
	return h.answer(w, r, f, shown)
}

// answer responds with the entries that a filter selects, and some more.
func (h *hearsayTimeline) answer(w http.ResponseWriter, r *http.Request, f *timelineFilter, more []api.TimelineEntry) error {
	c := callerOf(r)
	f.self = h.node.Self().Name
	// The filter sees only what the client may read. Otherwise the client could use it to test guesses.
	f.Keep = func(e *timeline.Entry) bool { return h.admit(c, &e.TimelineEntry) && f.matches(&e.TimelineEntry) }
	found := h.cfg.Timeline.Read(r.Context(), f.Query)
	if err := interrupted(r); err != nil {
		return err
	}
	out := api.Timeline{
		Since: found.Since, CompleteSince: found.CompleteSince, Revision: found.Revision, More: found.More, Hides: hiddenFrom(c),
		Entries: make([]api.TimelineEntry, 0, len(found.Entries)+len(more)),
	}
	for i := range found.Entries {
		out.Entries = append(out.Entries, found.Entries[i].TimelineEntry)
	}
	out.Entries = append(out.Entries, more...)
	slices.SortStableFunc(out.Entries, func(a, b api.TimelineEntry) int { return a.Time.Compare(b.Time) })
	addProblem(w, found.Problems...)
	return ok(w, out)
}

// admit reports whether a caller may read what an entry is about, and removes from the entry what else it may not read.
func (h *hearsayTimeline) admit(c *caller, e *api.TimelineEntry) bool {
	if !h.seesSubject(c, e) {
		return false
	}
	if e.Member != "" && !c.sees(acl.Node, e.Member) {
		e.Member = ""
	}
	if e.By != "" && !c.sees(acl.Node, e.By) {
		e.By = ""
	}
	if e.Problem != "" && !seesCauses(c) {
		e.Detail = ""
	}
	return true
}

// seesCauses reports whether a caller may read all that the cause of a past problem may name.
func seesCauses(c *caller) bool {
	return c.seesAll(acl.Node, "") && c.seesAll(acl.Service, "") && c.seesAll(acl.Key, "")
}

func (h *hearsayTimeline) seesSubject(c *caller, e *api.TimelineEntry) bool {
	switch {
	case e.Kind == api.KindKeysChanged:
		return !h.etcd.Prefixes().Cover(e.Key) && c.seesAll(acl.Key, e.Key)
	case timeline.IsAboutKeys(e):
		return !h.etcd.Prefixes().Cover(e.Key) && c.sees(acl.Key, e.Key) // a prefix hides the gossiped keys below it
	case e.Kind == api.KindMessage:
		return c.sees(acl.Event, e.Topic)
	case e.Kind == api.KindMembersChanged:
		return c.seesAll(acl.Node, "") && c.seesAll(acl.Agent, "")
	case e.Kind == api.KindServicesChanged && e.Service == "" && !c.seesAll(acl.Service, ""),
		e.Service != "" && !c.sees(acl.Service, e.Service),
		e.Problem != "" && !c.sees(acl.Agent, e.Member):
		return false
	case e.Member != "":
		return c.sees(acl.Node, e.Member)
	case e.Kind == api.KindServicesChanged:
		return c.seesAll(acl.Node, "")
	}
	return c.sees(acl.Node, h.node.Self().Name) // it is about this agent
}

// seesAll reports whether an answer may list all objects whose names begin with a prefix.
func (c *caller) seesAll(resource acl.Resource, prefix string) bool {
	return c.has(acl.Access{Resource: resource, Level: acl.Read, Name: prefix, Below: true}) || c.standing.Load().lenient
}

// hiddenFrom returns the kinds of objects of which a caller may not read all. It tells nothing about what exists.
func hiddenFrom(c *caller) (kinds []string) {
	for name, resource := range map[string]acl.Resource{"node": acl.Node, "service": acl.Service, "key": acl.Key, "event": acl.Event} {
		if !c.seesAll(resource, "") {
			kinds = append(kinds, name)
		}
	}
	slices.Sort(kinds)
	return kinds
}

// checksSince lists since when each check, or each of ?node=, has had its status. It leaves out those for which that is not known.
func (h *hearsayTimeline) checksSince(w http.ResponseWriter, r *http.Request) error {
	if err := h.catalogue.offered(); err != nil {
		return err
	}
	var checks []*catalog.Check
	if name := r.URL.Query().Get("node"); name == "" {
		checks, _ = h.catalogue.Checks()
	} else if n, _ := h.catalogue.Node(name); n != nil {
		checks = n.Checks
	}
	out := []api.CheckSince{}
	for _, k := range seen(checks, callerOf(r).seesCheck) {
		if since := h.cfg.Timeline.Since(k); !since.IsZero() {
			out = append(out, api.CheckSince{Node: services.ListedNode(k), Check: k.ID, Status: string(k.Status), Since: since})
		}
	}
	return ok(w, out)
}
