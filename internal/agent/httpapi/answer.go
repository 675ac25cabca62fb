package httpapi

import (
	"context"
	"errors"
	"net/http"
	"strconv"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/encoded"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/filter"
	"github.com/hearsay-gossip/hearsay/internal/agent/locks"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
	"github.com/hearsay-gossip/hearsay/rotation"
)

// handler answers a request, or returns the error to answer with.
type handler func(w http.ResponseWriter, r *http.Request) error

// ServeHTTP implements http.Handler.
func (h handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if err := h(w, r); err != nil {
		writeError(w, err)
	}
}

// with returns a handler that first reads something of a request, such as its body, and gives that to serve.
func with[T any](read func(http.ResponseWriter, *http.Request) (T, error), serve func(http.ResponseWriter, *http.Request, T) error) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		value, err := read(w, r)
		if err != nil {
			return err
		}
		return serve(w, r, value)
	}
}

// ifOffered returns serve if the agent has what that needs, and else a handler that refuses all requests.
func ifOffered(has bool, refusal error, serve handler) handler {
	if has {
		return serve
	}
	return func(http.ResponseWriter, *http.Request) error { return refusal }
}

// refusal is an error with the status and reason of its answer.
type refusal struct {
	status int
	api.Problem
}

func (r *refusal) Error() string { return r.Problem.Error }

func refuse(status int, reason api.Reason, message string) error {
	return &refusal{status, api.Problem{Error: message, Reason: reason}}
}

func badRequest(message string) error {
	return refuse(http.StatusBadRequest, api.ReasonBadRequest, message)
}

// withNote returns an error with the same status and reason, and with more text.
func withNote(err error, note string) error {
	r := refusalOf(err)
	return refuse(r.status, r.Reason, r.Problem.Error+note)
}

// sentinels are the errors of the node that a caller can do something about.
var sentinels = []struct {
	err    error
	status int
	reason api.Reason
}{
	{rotation.ErrExpelled, http.StatusConflict, api.ReasonExpelled},
	{rotation.ErrExpelling, http.StatusConflict, api.ReasonExpelling},
	{rotation.ErrSuperseded, http.StatusConflict, api.ReasonExpelling},
	{rotation.ErrAmbiguous, http.StatusConflict, api.ReasonAmbiguous},
	{rotation.ErrSelf, http.StatusConflict, api.ReasonBadRequest},
	{rotation.ErrNotExpelled, http.StatusConflict, api.ReasonBadRequest},
	{rotation.ErrExpulsions, http.StatusConflict, api.ReasonBadRequest},
	{rotation.ErrLeftOut, http.StatusConflict, api.ReasonBadRequest},
	{rotation.ErrKeyRefused, http.StatusConflict, api.ReasonBadRequest},
	{hearsay.ErrUnknownMember, http.StatusNotFound, api.ReasonUnknownMember},
	{hearsay.ErrUnknownKey, http.StatusNotFound, api.ReasonUnknownKey},
	{rotation.ErrUnknownKey, http.StatusNotFound, api.ReasonUnknownRingKey},
	{rotation.ErrPrimary, http.StatusConflict, api.ReasonPrimaryKey},
	{rotation.ErrRemoved, http.StatusConflict, api.ReasonPrimaryKey},
	{hearsay.ErrNotDead, http.StatusConflict, api.ReasonNotDead},
	{hearsay.ErrSyncing, http.StatusConflict, api.ReasonNotReady},
	{hearsay.ErrMetaKey, http.StatusBadRequest, api.ReasonBadKey},
	{hearsay.ErrMetaFull, http.StatusBadRequest, api.ReasonKeysLimit},
	{hearsay.ErrFactKey, http.StatusBadRequest, api.ReasonBadKey},
	{hearsay.ErrFactsFull, http.StatusInsufficientStorage, api.ReasonFactsFull},
	{hearsay.ErrFactsBusy, http.StatusTooManyRequests, api.ReasonBackpressure},
	{hearsay.ErrFactValue, http.StatusRequestEntityTooLarge, api.ReasonValueLimit},
	{hearsay.ErrMetaValue, http.StatusRequestEntityTooLarge, api.ReasonValueLimit},
	{hearsay.ErrTopic, http.StatusBadRequest, api.ReasonBadTopic},
	{hearsay.ErrFilter, http.StatusBadRequest, api.ReasonBadFilter},
	{hearsay.ErrExpired, http.StatusNotFound, api.ReasonUnknownQuery},
	{hearsay.ErrSize, http.StatusRequestEntityTooLarge, api.ReasonMessageLimit},
	{hearsay.ErrBackpressure, http.StatusTooManyRequests, api.ReasonBackpressure},
	{hearsay.ErrConsensus, http.StatusNotImplemented, api.ReasonNeedsConsensus},
	{hearsay.ErrUnsaved, http.StatusInternalServerError, api.ReasonUnsaved},
	{hearsay.ErrLeft, http.StatusServiceUnavailable, api.ReasonClosed},
	{hearsay.ErrClosed, http.StatusServiceUnavailable, api.ReasonClosed},
	{catalog.ErrInvalid, http.StatusBadRequest, api.ReasonBadRequest},
	{catalog.ErrUnknownService, http.StatusNotFound, api.ReasonNotFound},
	{catalog.ErrCommand, http.StatusForbidden, api.ReasonBadRequest},
	{catalog.ErrFull, http.StatusInsufficientStorage, api.ReasonFactsFull},
	{catalog.ErrClosed, http.StatusInternalServerError, api.ReasonClosed},
	{acl.ErrNotFound, http.StatusNotFound, api.ReasonUnknownACL},
	{acl.ErrInvalid, http.StatusBadRequest, api.ReasonBadRequest},
	{acl.ErrNameTaken, http.StatusInternalServerError, api.ReasonBadRequest}, // clients look for Consul's status, too
	{tokens.ErrNoSecretsKey, http.StatusConflict, api.ReasonNoSecretsKey},
	{acl.ErrTooLarge, http.StatusRequestEntityTooLarge, api.ReasonACLLimit},
	{acl.ErrFull, http.StatusInsufficientStorage, api.ReasonACLLimit},
	{tokens.ErrLoading, http.StatusInternalServerError, api.ReasonNotReady},
	{locks.ErrUnknown, http.StatusInternalServerError, api.ReasonUnreachable},
	{locks.ErrUnavailable, http.StatusInternalServerError, api.ReasonUnreachable},
	{locks.ErrContended, http.StatusInternalServerError, api.ReasonBackpressure},
	{locks.ErrInvalid, http.StatusBadRequest, api.ReasonBadRequest},
	{locks.ErrTooLarge, http.StatusRequestEntityTooLarge, api.ReasonValueLimit},
	{locks.ErrUnsupported, http.StatusNotImplemented, api.ReasonNeedsConsensus},
	{context.DeadlineExceeded, http.StatusGatewayTimeout, api.ReasonTimeout},
}

// refusalOf returns an error with the status and reason of its answer.
func refusalOf(err error) *refusal {
	if known, is := errors.AsType[*refusal](err); is {
		return known
	}
	if _, is := errors.AsType[*rotation.Blocked](err); is {
		return &refusal{http.StatusConflict, api.Problem{Error: err.Error(), Reason: api.ReasonBlocked}}
	}
	if bad, is := errors.AsType[filter.Error](err); is {
		return &refusal{http.StatusBadRequest, api.Problem{Error: bad.Error(), Reason: api.ReasonBadFilter}}
	}
	if bad, is := errors.AsType[locks.SessionError](err); is {
		return &refusal{http.StatusInternalServerError, api.Problem{Error: bad.Error(), Reason: api.ReasonBadRequest}}
	}
	for _, s := range sentinels {
		if errors.Is(err, s.err) {
			return &refusal{s.status, api.Problem{Error: err.Error(), Reason: s.reason}}
		}
	}
	return &refusal{http.StatusInternalServerError, api.Problem{Error: err.Error(), Reason: api.ReasonInternal}}
}

func writeError(w http.ResponseWriter, err error) {
	r := refusalOf(err)
	writeJSON(w, r.status, r.Problem)
}

// prettyWriter marks the response to a request with ?pretty on one of Consul's paths.
type prettyWriter struct{ http.ResponseWriter }

// Unwrap is for http.ResponseController.
func (w prettyWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// isPretty reports whether w is a prettyWriter, or wraps one.
func isPretty(w http.ResponseWriter) bool {
	switch w := w.(type) {
	case prettyWriter:
		return true
	case interface{ Unwrap() http.ResponseWriter }:
		return isPretty(w.Unwrap())
	}
	return false
}

func writeJSON(w http.ResponseWriter, status int, body any) {
	text, err := encoded.JSON(body, isPretty(w))
	if err != nil { // all types of package api can be encoded
		status, text = http.StatusInternalServerError, []byte(`{"error":"cannot encode the answer","reason":"internal"}`+"\n")
	}
	write(w, status, "application/json", text)
}

const plainText = "text/plain; charset=utf-8"

// write ends an answer. It ignores write errors, which mean that the client is gone.
func write(w http.ResponseWriter, status int, kind string, body []byte) {
	w.Header().Set("Content-Type", kind)
	w.WriteHeader(status)
	_, _ = w.Write(body)
}

func ok(w http.ResponseWriter, body any) error {
	writeJSON(w, http.StatusOK, body)
	return nil
}

// reply answers with the result of a call, unless that has failed.
func reply(w http.ResponseWriter, body any, err error) error {
	if err != nil {
		return err
	}
	return ok(w, body)
}

// quote shortens and quotes text from a request, so that it is safe in an error message.
func quote(text string) string {
	const most = 256
	return strconv.QuoteToASCII(text[:min(len(text), most)])
}

// gatekeeper decides about an answer.
type gatekeeper interface {
	// begin is called before each part goes out. If it fails, that part is dropped.
	begin(status int) error
}

// gate writes an answer if its keeper lets it.
type gate struct {
	http.ResponseWriter
	keeper gatekeeper
}

// WriteHeader implements http.ResponseWriter.
func (w *gate) WriteHeader(status int) {
	if w.keeper.begin(status) == nil {
		w.ResponseWriter.WriteHeader(status)
	}
}

// Write implements http.ResponseWriter.
func (w *gate) Write(b []byte) (int, error) {
	if err := w.keeper.begin(http.StatusOK); err != nil {
		return 0, err
	}
	return w.ResponseWriter.Write(b)
}

// FlushError is for http.ResponseController.
func (w *gate) FlushError() error {
	if err := w.keeper.begin(http.StatusOK); err != nil {
		return err
	}
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// Unwrap is for http.ResponseController.
func (w *gate) Unwrap() http.ResponseWriter { return w.ResponseWriter }
