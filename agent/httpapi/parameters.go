package httpapi

import (
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/plaintext"
)

// strict wraps the handler of one of hearsay's own endpoints. It refuses all parameters except those in the endpoint's row, and those that
// all endpoints have. If a mistyped filter were ignored, the request would match everything.
func (s *Server) strict(serve handler) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		names := slices.DeleteFunc(strings.Fields(s.patterns[r.Pattern].params), isCommon)
		for _, name := range slices.Sorted(maps.Keys(r.URL.Query())) {
			if !slices.Contains(names, name) && !isCommon(name) {
				return refuse(http.StatusBadRequest, api.ReasonBadRequest, "no such parameter: "+quote(name)+"; there are "+strings.Join(names, ", "))
			}
		}
		return serve(w, r)
	}
}

// isCommon reports whether all endpoints have a parameter.
func isCommon(param string) bool {
	return param == "token" || isPlace(param) || slices.Contains(ageParams, param)
}

// flagOf reads a parameter that is true, false, or bare for true.
func flagOf(q url.Values, name string) (bool, error) {
	text := q.Get(name)
	if text == "" {
		return q.Has(name), nil
	}
	on, err := strconv.ParseBool(text)
	if err != nil {
		return false, refuse(http.StatusBadRequest, api.ReasonBadRequest, name+": want true or false, not "+quote(text))
	}
	return on, nil
}

// durationOf parses a duration, and limits it to most. It returns none if text is empty.
func durationOf(text string, none, most time.Duration) (time.Duration, error) {
	if text == "" {
		return none, nil
	}
	d, err := time.ParseDuration(text)
	switch {
	case err != nil:
		return 0, errors.New("want a duration such as 1.5s")
	case d < 0:
		return 0, errors.New("want a duration of 0 or more")
	}
	return min(d, most), nil
}

// itemsOf returns the items of lists that were written with commas, and perhaps spaces.
func itemsOf(lists []string) (items []string) {
	for _, list := range lists {
		for item := range strings.SplitSeq(list, ",") {
			if item = plaintext.Trim(item); item != "" {
				items = append(items, item)
			}
		}
	}
	return items
}

// invalid returns an error for a parameter whose value cannot be read.
func invalid(parameter, text string) error {
	return refuse(http.StatusBadRequest, api.ReasonBadRequest, "invalid "+parameter+": "+quote(text))
}
