package httpapi

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/hearsay-gossip/hearsay/agent/catalog"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
)

// consulQueries serves prepared queries.
type consulQueries struct{ *backend }

// execute answers a prepared query. If no stored one has or had it, the name of a service works as a query,
// which returns the passing instances, nearest first.
func (h *consulQueries) execute(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	connect, err := flagOf(q, "connect")
	if err := cmp.Or(h.catalogue.ready(), err); err != nil {
		return err
	}
	if connect && q.Get("connect") != "" { // Consul ignores it without a value
		return noMesh(w)
	}
	limit, err := limitIn(q, 0)
	if err != nil {
		return err
	}
	name := r.PathValue("name")
	if !h.cfg.Queries.IsService(name) {
		return h.executeStored(w, r, limit)
	}
	all := h.catalogue.Resolve(name).Instances
	if !slices.ContainsFunc(all, func(i catalog.Instance) bool { return callerOf(r).sees(acl.Service, i.Service.Name) }) {
		return refuse(http.StatusNotFound, api.ReasonNotFound, "Query not found: no service has the name "+quote(name))
	}
	a := ask{caller: callerOf(r), consul: true, near: cmp.Or(q.Get("near"), "_agent"), dc: q.Get("dc"), passing: true}
	found, index, held := h.catalogue.instances(&a, name)
	found = found[:min(limit, len(found))]
	setIndex(w, index)
	h.catalogue.doubts(w, held)
	noteFound(w, len(found) > 0)
	return ok(w, api.QueryResult{Service: name, Nodes: shapes(found, entryShape), Datacenter: h.datacenterNames()[0]})
}
