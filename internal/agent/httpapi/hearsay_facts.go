package httpapi

import (
	"context"
	"fmt"
	"iter"
	"net/http"
	"strings"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/member"
)

// hearsayFacts serves the shared facts: their changes, conflicts and lag.
type hearsayFacts struct{ *backend }

// watch streams shared facts as server-sent events: first all whose keys begin with ?prefix=, or
// the one of ?key=, and then their changes.
func (h *hearsayFacts) watch(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	facts := h.facts()
	watch, start := facts.Watch, q.Get("prefix")
	if q.Has("key") {
		if watch, start = facts.WatchKey, q.Get("key"); q.Has("prefix") || start == "" {
			return badRequest("want either a key or a prefix")
		}
		if err := callerOf(r).need(acl.Key, acl.Read, start); err != nil {
			return err
		}
	}
	if !q.Has("key") || h.etcd.Prefixes().Cover(start) {
		if err := h.gossipOnly(w, "the watch", start); err != nil {
			return err
		}
	}
	begin := h.holdStream(w)
	return h.waiters.stream(w, r, func(ctx context.Context, send sender) {
		if !begin(ctx, func() bool { return listsAny(watch(ctx, start), r) }) {
			return
		}
		for c := range watch(ctx, start) {
			if c.Kind != hearsay.ChangeResync && c.Kind != hearsay.ChangeCurrent && !callerOf(r).sees(acl.Key, c.Fact.Key) {
				continue
			}
			if !send(changeOf(facts, &c)) {
				return
			}
		}
	})
}

// listsAny reports whether the first list of a watch has a fact that the request may see.
func listsAny(watch iter.Seq[hearsay.Change], r *http.Request) bool {
	for c := range watch {
		if c.Kind == hearsay.ChangeCurrent {
			break
		}
		if c.Kind != hearsay.ChangeResync && callerOf(r).sees(acl.Key, c.Fact.Key) {
			return true
		}
	}
	return false
}

func changeOf(facts hearsay.Facts, c *hearsay.Change) api.Change {
	out := api.Change{Kind: c.Kind.String(), Key: c.Fact.Key, Revision: c.Fact.Revision}
	if c.Kind == hearsay.ChangeMerged {
		out.Merged = mergedOf(facts, c.Fact.Key)
	}
	if c.Kind == hearsay.ChangeSet {
		out.Value, out.Flags, out.Leased = new(api.Bytes(c.Fact.Value)), c.Fact.Flags, c.Fact.Leased
		out.Time, out.Expires = c.Fact.Time.UTC(), c.Fact.Expires.UTC()
		out.Writer, out.Dot = c.Fact.Dot.Origin.String(), c.Fact.Dot.String()
	}
	return out
}

// mergedOf returns what the counter, the set and the register under a key hold now.
func mergedOf(facts hearsay.Facts, key string) *api.Merged {
	out := api.Merged{Count: facts.Counter(key).Value()}
	for element := range facts.Set(key).All() {
		if out.Size++; out.Size <= api.ElementsMax {
			out.Elements = append(out.Elements, api.Bytes(element))
		}
	}
	for _, v := range facts.Register(key).Values() {
		out.Values = append(out.Values, api.Bytes(v.Value))
	}
	return &out
}

// conflicts lists the registers that hold several values.
func (h *hearsayFacts) conflicts(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	out := []api.Conflict{}
	for _, c := range h.facts().Conflicts() {
		if !strings.HasPrefix(c.Key, q.Get("prefix")) || !callerOf(r).sees(acl.Key, c.Key) {
			continue
		}
		conflict := api.Conflict{Key: c.Key}
		for _, v := range c.Values {
			conflict.Values = append(conflict.Values, api.ConflictValue{Value: api.Bytes(v.Value), Writer: v.Dot.Origin.String(), Time: v.Time.UTC()})
		}
		out = append(out, conflict)
	}
	return ok(w, out)
}

func (h *hearsayFacts) lag(w http.ResponseWriter, r *http.Request) error {
	lag := lagOf(h.node)
	lag.Members = seen(lag.Members, func(m api.MemberLag) bool { return callerOf(r).sees(acl.Node, m.Name) })
	lag.Absent = seen(h.absent(), func(m api.Member) bool { return callerOf(r).sees(acl.Node, m.Name) })
	lag.Problem = h.redactorOf(callerOf(r)).text(lag.Problem)
	return ok(w, lag)
}

// absent returns the listed members that get no writes now, and those that the agent has not met since its restart.
func (h *hearsayFacts) absent() []api.Member {
	listed, _ := h.listedMembers()
	out := membersOf(seen(listed, func(m hearsay.Member) bool { return !m.Self && !m.Live() && m.Standing != member.Replaced }), nil)
	for _, name := range h.agent.Describe().Unmet {
		if _, known := h.node.Lookup(name); !known {
			out = append(out, api.Member{Name: name, State: member.Dead.String()})
		}
	}
	return out
}

func lagOf(node Node) api.Lag {
	from := node.Lag()
	out := api.Lag{
		Facts: userKeys(node, from.Facts), Root: fmt.Sprintf("%016x", from.Root),
		Coming: from.Coming, Writes: from.Writes, OldestSeconds: from.Oldest.Seconds(),
		HalfSeconds: from.Half.Seconds(), MostSeconds: from.Most.Seconds(), Problem: from.Problem(), Members: []api.MemberLag{},
	}
	for _, m := range from.Members {
		lag := api.MemberLag{ID: m.ID.String(), Name: m.Name, ApartSeconds: m.Apart.Seconds(), Missing: m.Missing}
		if ago := m.InStep.Seconds(); ago >= 0 {
			lag.InStepSeconds = &ago
		}
		out.Members = append(out.Members, lag)
	}
	return out
}
