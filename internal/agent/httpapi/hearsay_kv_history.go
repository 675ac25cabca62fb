package httpapi

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/federation"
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
	c := callerOf(r)
	if c == nil || b.cfg.Timeline == nil || c.standing.Load().Accessor == "" {
		return b.node
	}
	return attributedNode{b.node, b.cfg.Timeline.Author(acl.NameOf(c.standing.Load().Accessor))}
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
		return nil, refuse(http.StatusBadRequest, api.ReasonBadKey, quote(key)+" is stored in etcd, and agents keep the history only of gossiped keys")
	}
	if f, found := h.facts().Get(key); found {
		return &f, nil
	}
	return nil, nil //nolint:nilnil // the key has no value
}

// history lists the changes of ?key=.
func (h *hearsayTimeline) history(w http.ResponseWriter, r *http.Request) error {
	c, key := callerOf(r), r.URL.Query().Get("key")
	present, err := h.presentFact(c, acl.Read, key)
	if err != nil {
		return err
	}
	out, problems := h.cfg.Timeline.History(r.Context(), key, present)
	if err := interrupted(r); err != nil {
		return err
	}
	out.ShowsValues = out.KeepsValues && h.mayWriteKey(r, key)
	out.Changes = slices.DeleteFunc(out.Changes, func(change api.KVChange) bool {
		return change.Kind == api.KindKeysChanged && !c.seesAll(acl.Key, change.Prefix)
	})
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

// undo writes the previous value of a key again, and returns the change that had first set it.
func (h *hearsayTimeline) undo(w http.ResponseWriter, r *http.Request, body api.KVUndoRequest) error {
	c := callerOf(r)
	present, errKey := h.presentFact(c, acl.Write, body.Key)
	g, errGoal := h.goalOf(r.URL.Query())
	if err := cmp.Or(errKey, errGoal); err != nil {
		return err
	}
	if data := h.staleness(); data.Age > 0 { // it would also undo the writes that it does not know
		return refuse(http.StatusInternalServerError, api.ReasonStale, describeAge("this agent", data)+"; nothing was changed: use an agent that is current")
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
