package httpapi

import (
	"context"
	"maps"
	"net/http"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/loading"
)

// vouch serves a request if the data of the agent is good enough for it, so that no partial answer
// passes for a complete one. A write is judged before it begins. A read is judged again when it
// answers, since it may have waited for long.
func (s *Server) vouch(from source, serve handler, w http.ResponseWriter, r *http.Request) error {
	if !from.allows(s.unloaded()) {
		ctx, cancel := context.WithTimeout(r.Context(), loadingWait(from))
		s.awaitLoaded(ctx, from.allows)
		cancel()
		if err := s.unloaded(); !from.allows(err) {
			return notLoaded(err)
		}
	}
	if !isRead(r) {
		return serve(w, r)
	}
	out := &vouchedWriter{ResponseWriter: w, server: s, from: from}
	err := serve(out, r)
	if err != nil && refusalOf(err).status != http.StatusNotFound {
		return err
	}
	if refused := out.begin(); refused != nil {
		maps.DeleteFunc(w.Header(), func(name string, _ []string) bool { return guardHeaders[name] == nil && name != "Connection" })
		return refused
	}
	return err
}

// noteFound is how a handler tells, before it answers, whether it has found anything of what was asked
// for. An answer for which it has not said so may mean that something does not exist.
func noteFound(w http.ResponseWriter, something bool) {
	if out, is := w.(*vouchedWriter); is {
		out.found = something
	}
}

// vouchedWriter decides whether the answer to a read may be given, when that begins. If not, it drops
// the answer.
type vouchedWriter struct {
	http.ResponseWriter
	server *Server
	from   source
	found  bool

	begun   bool
	refusal error
}

// begin returns the refusal that takes the place of the answer, if there is one.
func (w *vouchedWriter) begin() error {
	if !w.begun {
		w.begun, w.refusal = true, w.judgeLoading()
	}
	return w.refusal
}

func (w *vouchedWriter) judgeLoading() error {
	unloaded := w.server.unloaded()
	if unloaded == nil {
		return nil
	}
	deniesExistence := w.from.shows != loading.Nothing && !w.found
	if deniesExistence || !w.from.allows(unloaded) {
		return notLoaded(unloaded)
	}
	if w.from.warns {
		w.Header().Add(api.ProblemHeader, "the answer may be incomplete: "+unloaded.Error())
	}
	return nil
}

// WriteHeader implements http.ResponseWriter.
func (w *vouchedWriter) WriteHeader(status int) {
	if w.begin() == nil {
		w.ResponseWriter.WriteHeader(status)
	}
}

// Write implements http.ResponseWriter.
func (w *vouchedWriter) Write(b []byte) (int, error) {
	if err := w.begin(); err != nil {
		return 0, err
	}
	return w.ResponseWriter.Write(b)
}

// FlushError is for http.ResponseController.
func (w *vouchedWriter) FlushError() error {
	if err := w.begin(); err != nil {
		return err
	}
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// Unwrap is for http.ResponseController.
func (w *vouchedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
