package httpapi

import (
	"net/http"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// examine takes no parameters, so a caller cannot choose where the trials are sent.
func (h *hearsaySelf) examine(w http.ResponseWriter, r *http.Request, _ struct{}) error {
	if h.cfg.Diagnose == nil {
		return refuse(http.StatusNotImplemented, api.ReasonNotFound, "this agent makes no trials")
	}
	found, err := h.cfg.Diagnose(r.Context())
	return reply(w, found, err)
}

func (h *hearsaySelf) recentLog(w http.ResponseWriter, _ *http.Request) error {
	if h.cfg.Log == nil {
		return refuse(http.StatusNotImplemented, api.ReasonNotFound, "this agent does not offer its log")
	}
	write(w, http.StatusOK, plainText, h.cfg.Log.Recent())
	return nil
}
