package httpapi

import (
	"net/http"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
)

// journal lists what has happened lately, as far as the caller may read it.
func (h *hearsayEvents) journal(w http.ResponseWriter, r *http.Request) error {
	if h.cfg.Journal == nil {
		return ok(w, api.Journal{Entries: []api.Happening{}})
	}
	out, c := h.cfg.Journal.Read(), callerOf(r)
	out.Entries = seen(out.Entries, func(e api.Happening) bool { return h.seesHappening(c, &e) })
	for i := range out.Entries {
		e := &out.Entries[i]
		for _, name := range []*string{&e.Member, &e.By} {
			if *name != "" && !c.sees(acl.Node, *name) {
				*name = ""
			}
		}
	}
	return ok(w, out)
}

// seesHappening reports whether a caller may read what an entry is about.
func (h *hearsayEvents) seesHappening(c *caller, e *api.Happening) bool {
	switch {
	case strings.HasPrefix(e.Kind, api.KindKey):
		isHidden := isExternal(h.node, e.Key) || h.etcd.Prefixes().Cover(e.Key)
		return !isHidden && c.sees(acl.Key, e.Key)
	case e.Kind == api.KindMessage:
		return c.sees(acl.Event, e.Topic)
	case e.Kind == api.KindMissed:
		return true
	case e.Service != "" && !c.sees(acl.Service, e.Service):
		return false
	}
	return e.Member == "" || c.sees(acl.Node, e.Member)
}

// hiddenFrom returns the kinds of objects of which a caller may not read all. It tells nothing about what exists.
func hiddenFrom(c *caller) (kinds []string) {
	for name, resource := range map[string]acl.Resource{"node": acl.Node, "service": acl.Service, "key": acl.Key, "event": acl.Event} {
		if !c.has(acl.Access{Resource: resource, Level: acl.Read, Below: true}) && !c.standing.Load().lenient {
			kinds = append(kinds, name)
		}
	}
	slices.Sort(kinds)
	return kinds
}
