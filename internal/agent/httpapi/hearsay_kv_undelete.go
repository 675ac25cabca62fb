package httpapi

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
)

var errPlanOutdated = refuse(http.StatusConflict, api.ReasonNoUndo, "nothing was changed: the deleted keys are no longer those that were listed; repeat the undo")

// undelete lists the keys that a deletion has removed, or restores them if the request names that list.
func (h *hearsayTimeline) undelete(w http.ResponseWriter, r *http.Request, body api.KVUndeleteRequest) error {
	c := callerOf(r)
	if err := c.needAccess(acl.Access{Resource: acl.Key, Level: acl.Write, Name: body.Prefix, Below: true}); err != nil {
		return err
	}
	folder, errFolder := h.folder(c, body.Prefix)
	since, until, errTime := periodOf(url.Values{"since": {body.Since}, "until": {body.Until}})
	g, errGoal := h.goalOf(r.URL.Query())
	if err := cmp.Or(errFolder, errTime, errGoal, h.mayUndo()); err != nil {
		return err
	}
	found, err := h.cfg.Timeline.Deleted(r.Context(), folder, since, until, h.facts().Now())
	if err != nil {
		return refuse(http.StatusConflict, api.ReasonNoUndo, "nothing was changed: "+err.Error())
	}
	if body.Plan == "" {
		for i := range found.Keys {
			if key := &found.Keys[i]; !c.mayReadNode(key.Writer) {
				key.Writer = ""
			}
		}
		if found.IsPartial {
			addProblem(w, "keys outside the prefixes of this agent's setting kv-history cannot be restored, and the list may lack some of them")
		}
		return ok(w, found.KVUndeletion)
	}
	if body.Plan != found.Plan {
		return errPlanOutdated
	}
	found.Keys = nil
	facts := userFacts(h.writer(r), "")
	for i := range found.Writes {
		switch err := h.create(r, facts, &found.Writes[i]); {
		case errors.Is(err, errChangedMeanwhile):
			found.Rewritten++
		case err != nil:
			return withNote(err, fmt.Sprintf("; restored %d of %s, and another undo restores the rest", found.Restored, counted(len(found.Writes), "key", "keys")))
		default:
			found.Restored++
		}
	}
	return h.expect(facts, g).answer(w, r, found.KVUndeletion)
}

// create writes a key unless it has a value.
func (h *hearsayTimeline) create(r *http.Request, facts hearsay.Facts, write *hearsay.FactWrite) error {
	return h.whenAdmitted(r, int64(len(write.Value)), func() error {
		_, err := facts.On(write.Terms).UpdateLocal(r.Context(), write.Key, func(_ hearsay.Fact, found bool) (string, error) {
			if found {
				return "", errChangedMeanwhile
			}
			return write.Value, nil
		})
		return err
	})
}
