package httpapi

import (
	"net/http"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
)

// outcomes are the outcomes of a report by their names.
var outcomes = map[string]hearsay.Outcome{
	hearsay.OK.String(): hearsay.OK, hearsay.Slow.String(): hearsay.Slow, hearsay.Failing.String(): hearsay.Failing,
}

// report takes the outcome of a request that somebody on this host made to a member.
func (h *hearsayMembers) report(w http.ResponseWriter, r *http.Request, req api.Report) error {
	m, err := lookup(h.node, req.Member)
	if err != nil {
		return err
	}
	outcome, known := outcomes[req.Outcome]
	if !known || len(req.Context) > hearsay.ContextMax {
		return badRequest("outcome: want ok, slow or failing; context: want up to 64 bytes")
	}
	h.node.Report(m.ID, outcome, req.Context)
	return ok(w, struct{}{})
}
