package httpapi

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/federation"
	"github.com/hearsay-gossip/hearsay/internal/agent/timeline"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/internal/frontend/kv"
)

// attributedNode is a node whose writes the timeline attributes to a token.
type attributedNode struct {
	Node
	author kv.Author
}

// Facts implements [Node].
func (n attributedNode) Facts(prefix string) hearsay.Facts {
	return door.Inside.With(n.Node.Facts(prefix), kv.Options{Author: n.author})
}

// writer returns the node through which a request writes keys.
func (b *backend) writer(r *http.Request) Node {
	var accessor string
	if c := callerOf(r); c != nil && c.standing.Load().Accessor != "" {
		accessor = acl.NameOf(c.standing.Load().Accessor)
	}
	switch {
	case b.cfg.Timeline == nil:
	case r.Method == http.MethodDelete:
		return attributedNode{b.node, b.cfg.Timeline.Deleter(accessor)}
	case accessor != "":
		return attributedNode{b.node, b.cfg.Timeline.Author(accessor)}
	}
	return b.node
}

// presentFact returns the fact of a key, or nil, if a caller has a level on it.
func (h *hearsayTimeline) presentFact(c *caller, level acl.Level, key string) (*hearsay.Fact, error) {
	if err := c.need(acl.Key, level, key); err != nil {
		return nil, err
	}
	switch {
	case key == "":
		return nil, refuse(http.StatusBadRequest, api.ReasonBadKey, "Missing key name")
	case h.etcd.Prefixes().Cover(key):
		return nil, errInEtcd(key)
	}
	if f, found := h.facts().Get(key); found {
		return &f, nil
	}
	return nil, nil //nolint:nilnil // the key has no value
}

func errInEtcd(key string) error {
	return refuse(http.StatusBadRequest, api.ReasonBadKey, quote(key)+" is stored in etcd, and agents keep the history only of gossiped keys")
}

// folder returns the gossiped keys with a prefix that a caller may read.
func (h *hearsayTimeline) folder(c *caller, prefix string) (*timeline.Folder, error) {
	inEtcd := h.etcd.Prefixes().Cover
	if inEtcd(prefix) {
		return nil, errInEtcd(prefix)
	}
	return &timeline.Folder{
		Prefix: prefix, Facts: h.facts().Snapshot(),
		Shows:    func(key string) bool { return !inEtcd(key) && c.sees(acl.Key, key) },
		ShowsAll: func(prefix string) bool { return !inEtcd(prefix) && c.seesAll(acl.Key, prefix) },
	}, nil
}

// changes returns the history that a request asks for, and its problems.
func (h *hearsayTimeline) changes(r *http.Request) (out api.KVHistory, problems []string, err error) {
	c, key := callerOf(r), r.URL.Query().Get("key")
	recurses, err := flagOf(r.URL.Query(), "recurse")
	if err != nil {
		return out, nil, err
	}
	if recurses {
		folder, err := h.folder(c, key)
		if err != nil {
			return out, nil, err
		}
		out, problems = h.cfg.Timeline.FolderHistory(r.Context(), folder)
		return out, problems, nil
	}
	present, err := h.presentFact(c, acl.Read, key)
	if err != nil {
		return out, nil, err
	}
	out, problems = h.cfg.Timeline.History(r.Context(), key, present)
	out.ShowsValues = out.KeepsValues && h.mayWriteKey(r, key)
	out.Changes = slices.DeleteFunc(out.Changes, func(change api.KVChange) bool {
		return change.Kind == api.KindKeysChanged && !c.seesAll(acl.Key, change.Prefix)
	})
	return out, problems, nil
}

// history lists the changes of ?key=, or with ?recurse those of all keys that begin with it.
func (h *hearsayTimeline) history(w http.ResponseWriter, r *http.Request) error {
	c := callerOf(r)
	out, problems, err := h.changes(r)
	if err := cmp.Or(err, interrupted(r)); err != nil {
		return err
	}
	for i := range out.Changes {
		change := &out.Changes[i]
		if !out.ShowsValues {
			change.Value, change.Flags = nil, 0
		}
		if change.Writer != "" && !c.sees(acl.Node, change.Writer) {
			change.Writer = ""
		}
	}
	addProblem(w, problems...)
	return ok(w, out)
}

// mayWriteKey reports whether the client of a read could also write a key. Clients in other datacenters never count,
// because these may share a response among their tokens.
func (h *hearsayTimeline) mayWriteKey(r *http.Request, key string) bool {
	c, scope := callerOf(r), h.writeScope(r)
	if scope == writesNothing || federation.IsForwarded(r) {
		return false
	}
	return scope == writesAll || c.has(acl.Access{Resource: acl.Key, Level: acl.Write, Name: key})
}

var errChangedMeanwhile = refuse(http.StatusConflict, api.ReasonNoUndo, "nothing was changed: the key has just been written again")

// mayUndo refuses an undo at a stale agent, which would also undo the writes that it does not know.
func (h *hearsayTimeline) mayUndo() error {
	if data := h.staleness(); data.Age > 0 {
		return refuse(http.StatusInternalServerError, api.ReasonStale, describeAge("this agent", data)+"; nothing was changed: use an agent that is current")
	}
	return nil
}

// undo writes the previous value of a key again, and returns the change that had first set it.
func (h *hearsayTimeline) undo(w http.ResponseWriter, r *http.Request, body api.KVUndoRequest) error {
	c := callerOf(r)
	present, errKey := h.presentFact(c, acl.Write, body.Key)
	g, errGoal := h.goalOf(r.URL.Query())
	if err := cmp.Or(errKey, errGoal); err != nil {
		return err
	}
	if err := h.mayUndo(); err != nil {
		return err
	}
	origin, write, err := h.cfg.Timeline.Previous(r.Context(), body.Key, present, h.facts().Now())
	if err != nil {
		return refuse(http.StatusConflict, api.ReasonNoUndo, "nothing was changed: "+err.Error())
	}
	var pending pendingWrite
	err = h.whenAdmitted(r, int64(len(write.Value)), func() error {
		pending = h.expect(userFacts(h.writer(r), "").On(write.Terms), g)
		_, err := pending.Facts.UpdateLocal(r.Context(), write.Key, func(now hearsay.Fact, found bool) (string, error) {
			if found != (present != nil) || (found && now.Dot != present.Dot) {
				return "", errChangedMeanwhile
			}
			return write.Value, nil
		})
		return err
	})
	if err != nil {
		return err
	}
	if !c.mayReadNode(origin.Writer) {
		origin.Writer = ""
	}
	return pending.answer(w, r, origin)
}
