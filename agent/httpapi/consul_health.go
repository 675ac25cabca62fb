package httpapi

import (
	"net/http"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/agent/catalog"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/member"
)

// consulHealth serves services with their checks.
type consulHealth struct{ *backend }

// service returns the instances of a service with their nodes and checks.
func (h *consulHealth) service(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("name")
	return h.answerRead(w, r, catalog.TopicService(name), func(a *ask) (result, error) {
		found, index, held := h.catalogue.instances(a, name)
		return listResult(a, shapes(found, entryShape), index, held)
	})
}

// checks returns the checks of a service, without those of its nodes.
func (h *consulHealth) checks(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("name")
	return h.answerRead(w, r, catalog.TopicServiceChecks(name), func(a *ask) (result, error) {
		checks, index := h.catalogue.ServiceChecks(name)
		return listResult(a, h.wanted(a, checks), index, heldFor(a.caller, name, h.catalogue.Service(name)))
	})
}

// nodeChecks returns the checks of a node and of all that runs there.
func (h *consulHealth) nodeChecks(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("node")
	return h.answerRead(w, r, catalog.TopicNode(name), func(a *ask) (result, error) {
		v, index := h.catalogue.Node(name)
		if v == nil {
			v = &catalog.NodeView{}
		}
		return listResult(a, checkShapes(seen(v.Checks, a.caller.seesCheck)), index, 0)
	})
}

// state returns all checks with a status.
func (h *consulHealth) state(w http.ResponseWriter, r *http.Request) error {
	state := catalog.Status(strings.ToLower(r.PathValue("state")))
	if state != "any" && !state.Valid() {
		return badRequest("want any, passing, warning or critical, not " + quote(string(state)))
	}
	return h.answerRead(w, r, catalog.TopicChecks, func(a *ask) (result, error) {
		checks, index := h.catalogue.Checks()
		if state != "any" {
			checks = slices.DeleteFunc(checks, func(c *catalog.Check) bool { return c.Status != state })
		}
		return listResult(a, h.wanted(a, checks), index, 0)
	})
}

// wanted returns the checks on those nodes that a reader asks for.
func (h *consulHealth) wanted(a *ask, checks []*catalog.Check) []api.HealthCheck {
	if len(a.meta) > 0 || a.dc != "" || a.near != "" {
		nodes, _ := h.catalogue.Nodes()
		byName := make(map[string]*catalog.Node, len(nodes))
		for _, n := range slices.Backward(nodes) { // if two nodes have the same name, the first wins
			byName[n.Name] = n
		}
		checks = slices.DeleteFunc(slices.Clone(checks), func(c *catalog.Check) bool { n := byName[c.Node]; return n == nil || !a.wantsNode(n) })
		sortNear(h.node, a.near, checks, func(c **catalog.Check) member.NodeID { return byName[(*c).Node].Member })
	}
	return checkShapes(seen(checks, a.caller.seesCheck))
}
