package httpapi

import (
	"cmp"
	"maps"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/plaintext"
)

// strict wraps the handler of one of hearsay's own endpoints. It refuses all parameters except those in the endpoint's row, and those that
// all endpoints have. If a mistyped filter were ignored, the request would match everything.
func (s *Server) strict(serve handler) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		names := slices.DeleteFunc(strings.Fields(s.patterns[r.Pattern].params), isCommon)
		for _, name := range slices.Sorted(maps.Keys(r.URL.Query())) {
			if !slices.Contains(names, name) && !isCommon(name) {
				return badRequest("no such parameter: " + quote(name) + "; there are " + strings.Join(names, ", "))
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
		return false, badRequest(name + ": want true or false, not " + quote(text))
	}
	return on, nil
}

// durationOf reads a parameter that is a duration, and limits it to most. It returns none if that is empty.
func durationOf(q url.Values, name string, none, most time.Duration) (time.Duration, error) {
	d, err := time.ParseDuration(q.Get(name))
	switch {
	case q.Get(name) == "":
		return none, nil
	case err != nil:
		return 0, badRequest(name + ": want a duration such as 1.5s")
	case d < 0:
		return 0, badRequest(name + ": want a duration of 0 or more")
	}
	return min(d, most), nil
}

// limitIn reads ?limit=, which must not be below least. Without one, and for 0, it returns the largest number.
func limitIn(q url.Values, least int) (int, error) {
	text := q.Get("limit")
	limit, err := strconv.Atoi(text) // 0 if there is none
	if text != "" && (err != nil || limit < least) {
		return 0, invalid("limit", text)
	}
	return cmp.Or(limit, math.MaxInt), nil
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
	return badRequest("invalid " + parameter + ": " + quote(text))
}
