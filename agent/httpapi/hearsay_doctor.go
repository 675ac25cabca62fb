package httpapi

import (
	"context"
	"net/http"

	"github.com/hearsay-gossip/hearsay/agent/logtail"
	"github.com/hearsay-gossip/hearsay/client/api"
)

// hearsayDoctor serves what hearsay doctor and hearsay debug need.
type hearsayDoctor struct {
	diagnose func(context.Context) (api.Diagnosis, error) // see [Config]
	tail     *logtail.Tail                                // nil: the log is not kept
}

// examine takes no parameters, so a caller cannot choose where the trials are sent.
func (h *hearsayDoctor) examine(w http.ResponseWriter, r *http.Request) error {
	if err := decode(r, &struct{}{}); err != nil {
		return err
	}
	if h.diagnose == nil {
		return refuse(http.StatusNotImplemented, api.ReasonNotFound, "this agent makes no trials")
	}
	found, err := h.diagnose(r.Context())
	if err != nil {
		return err
	}
	return ok(w, found)
}

func (h *hearsayDoctor) recentLog(w http.ResponseWriter, _ *http.Request) error {
	if h.tail == nil {
		return refuse(http.StatusNotImplemented, api.ReasonNotFound, "this agent does not offer its log")
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, _ = w.Write(h.tail.Recent()) // the reader may be gone
	return nil
}
