package httpapi

import (
	"net/http"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
)

// ownHealth reports the health of this agent to supervisors and load balancers.
type ownHealth struct{ *backend }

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
	return ok(w, append([]api.AgentProblem{}, h.cfg.Problems(all)...))
}

// healthy fails only for what a restart would mend. Other problems are in the body.
func (h *ownHealth) healthy(w http.ResponseWriter, _ *http.Request) error {
	if err := h.agent.Healthy(); err != nil {
		return refuse(http.StatusServiceUnavailable, api.ReasonClosed, err.Error())
	}
	return answerHealth(w, "ok", h.cfg.Problems(false))
}

func (h *ownHealth) ready(w http.ResponseWriter, _ *http.Request) error {
	if err := h.agent.Ready(); err != nil {
		return refuse(http.StatusServiceUnavailable, api.ReasonNotReady, err.Error())
	}
	return answerHealth(w, "ready", h.cfg.Problems(false))
}

func answerHealth(w http.ResponseWriter, word string, problems []api.AgentProblem) error {
	if i := slices.IndexFunc(problems, func(p api.AgentProblem) bool { return p.Code == api.ProblemAgentHung }); i >= 0 {
		return refuse(http.StatusServiceUnavailable, api.ReasonClosed, string(problems[i].Code)+": "+problems[i].Cause)
	}
	causes := shapes(problems, func(p *api.AgentProblem) string { return p.Cause })
	return ok(w, status{word, strings.Join(causes, "; "), problems})
}

type status struct {
	Status   string             `json:"status"`
	Problem  string             `json:"problem,omitempty"` // the causes of all problems
	Problems []api.AgentProblem `json:"problems,omitempty"`
}
