package httpapi

import (
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"reflect"
	"strings"

	"github.com/hearsay-gossip/hearsay/agent/definition"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/plaintext"
)

// registrationOf reads the body of a registration with one of the functions of package definition.
// Its warnings go to the log and into a header.
func registrationOf[T any](log *slog.Logger, w http.ResponseWriter, r *http.Request, read func([]byte) (T, []definition.Warning, error)) (what T, err error) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return what, bodyRefusal(err, "body", api.ReasonBodyLimit)
	}
	if text, err := plaintext.Decode(body); err == nil { // else read says why
		if err := checkPlaceInBody(text); err != nil {
			return what, err
		}
	}
	var wrong *definition.Error
	what, warnings, err := read(body)
	for _, warning := range warnings {
		if err == nil {
			log.Warn("registration accepted with a warning", "path", r.URL.Path, "warning", warning)
			w.Header().Add(api.ProblemHeader, warning.String())
		}
	}
	switch {
	case errors.Is(err, definition.ErrMesh):
		return what, noMesh(w)
	case errors.As(err, &wrong):
		return what, refuse(http.StatusBadRequest, api.ReasonBadJSON, "Request decode failed: "+wrong.Error())
	case errors.Is(err, plaintext.ErrEncoding):
		return what, refuse(http.StatusBadRequest, api.ReasonBadJSON, "Request decode failed: "+err.Error())
	}
	return what, err
}

// decodeConsul reads a small body as Consul does: with any Content-Type, with names in any case,
// and ignoring unknown names, except those of places.
func decodeConsul(r *http.Request, into any) error { return decodeKnown(r, into, nil) }

// consulBody is decodeConsul for [with].
func consulBody[T any](_ http.ResponseWriter, r *http.Request) (body T, err error) {
	err = decodeConsul(r, &body)
	return body, err
}

// decodeKnown is decodeConsul that refuses the fields which known lacks, unless that is nil.
func decodeKnown(r *http.Request, into, known any) error {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return bodyRefusal(err, "body", api.ReasonBodyLimit)
	}
	text, err := plaintext.Decode(body)
	if err == nil {
		err = json.Unmarshal([]byte(text), into)
	}
	if err == nil {
		if err := checkPlaceInBody(text); err != nil {
			return err
		}
	}
	if err == nil && known != nil {
		strict := json.NewDecoder(strings.NewReader(text))
		strict.DisallowUnknownFields()
		err = strict.Decode(known)
	}
	var wrong *json.UnmarshalTypeError
	switch {
	case errors.As(err, &wrong) && wrong.Field == "":
		err = errors.New("the body is not an object")
	case errors.As(err, &wrong) && wrong.Type.Kind() == reflect.String:
		err = errors.New(wrong.Field + " is not a string")
	case errors.As(err, &wrong):
		err = errors.New(wrong.Field + " cannot be of type " + wrong.Value)
	}
	if err != nil {
		return refuse(http.StatusBadRequest, api.ReasonBadJSON, "Request decode failed: "+err.Error())
	}
	return nil
}
