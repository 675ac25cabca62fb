package httpapi

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
)

// ownHealth reports the health of this agent to supervisors and load balancers.
type ownHealth struct {
	node     Node
	agent    Agent
	problems func(all bool) []api.AgentProblem // see [Config]
}

func (h *ownHealth) list(w http.ResponseWriter, r *http.Request) error {
	all, err := flagOf(r.URL.Query(), "all")
	if err != nil {
		return err
	}
	if all { // a filtered list would pass for that of a healthy cluster
		if err := callerOf(r).needAccess(acl.Access{Resource: acl.Agent, Level: acl.Read, Below: true}); err != nil {
			return err
		}
	}
	return ok(w, append([]api.AgentProblem{}, h.problems(all)...))
}

func (h *ownHealth) healthy(w http.ResponseWriter, _ *http.Request) error {
	if err := h.agent.Healthy(); err != nil {
		return refuse(http.StatusServiceUnavailable, api.ReasonClosed, err.Error())
	}
	return ok(w, status{"ok", h.problem()})
}

func (h *ownHealth) ready(w http.ResponseWriter, _ *http.Request) error {
	if err := h.agent.Ready(); err != nil {
		return refuse(http.StatusServiceUnavailable, api.ReasonNotReady, err.Error())
	}
	return ok(w, status{"ready", h.problem()})
}

// problem returns faults that do not make the agent unhealthy, since a restart would not mend them.
func (h *ownHealth) problem() string {
	lag := h.node.Lag()
	problems := []string{h.agent.Describe().Problem, lag.Problem()}
	if twin := h.node.Stats().Twin; twin.IsValid() {
		problems = append(problems, fmt.Sprintf(
			"another process, at %v, runs with the key of this node: remove node.key from the data directory of the copy", twin))
	}
	return strings.Join(slices.DeleteFunc(problems, func(p string) bool { return p == "" }), "; ")
}

type status struct {
	Status  string `json:"status"`
	Problem string `json:"problem,omitempty"`
}
