package httpapi

import (
	"net/http"
)

// reach answers which member could last reach which.
func (h *hearsayMembers) reach(w http.ResponseWriter, r *http.Request) error {
	out, err := h.agent.Reachability(r.Context())
	return reply(w, out, err)
}
