package client

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
)

// listingAgent answers each request with the next of some responses, and notes the queries and bodies. An empty response stands for a
// refused connection.
type listingAgent struct {
	responses, queries []string
	bodies             string
}

func (a *listingAgent) RoundTrip(r *http.Request) (*http.Response, error) {
	a.queries = append(a.queries, strings.NewReplacer("limit=10000", "limit", "&prefix=", "").Replace(r.URL.RawQuery))
	if r.Body != nil {
		body, _ := io.ReadAll(r.Body) // it is in memory
		a.bodies += string(body)
	}
	response := a.responses[0]
	if len(a.responses) > 1 {
		a.responses = a.responses[1:]
	}
	w := httptest.NewRecorder()
	switch response {
	case "":
		return nil, errors.New("connection refused")
	case "400":
		w.WriteHeader(http.StatusBadRequest)
	default:
		_, _ = io.WriteString(w, response)
	}
	return w.Result(), nil
}

func TestAListingFetchesPagesAndContinuesBehindItsLastKey(t *testing.T) {
	const a, b, end = `{"key":"a"}`, `{"key":"b"}`, `{"complete":true}`
	for name, c := range map[string]struct {
		responses     []string
		keys, queries string
	}{
		"two pages":             {[]string{a + `{"next":"a"}`, b + end}, "a b", "limit after=a&limit"},
		"the empty key":         {[]string{`{"key":""}{"next":""}`, a + end}, " a", "limit after=&limit"},
		"a broken connection":   {[]string{a + `{"key":"b`, "", b + end}, "a b", "limit after=a&limit after=a&limit"},
		"an agent that is gone": {[]string{a, ""}, "a error", "limit" + strings.Repeat(" after=a&limit", 6)},
		"a repeated page":       {[]string{a + `{"next":"a"}`}, "a error", "limit after=a&limit"},
		"no agent":              {[]string{""}, "error", "limit"},
		"an agent of 0.12":      {[]string{"400", b + a + end}, "b a", "limit prefix="},
		"that breaks off":       {[]string{"400", b}, "b error", "limit prefix="},
		"a bad request":         {[]string{"400"}, "error", "limit prefix="},
	} {
		synctest.Test(t, func(t *testing.T) {
			agent := &listingAgent{responses: c.responses}
			cl, err := New("localhost:1", Options{HTTP: &http.Client{Transport: agent}})
			if err != nil {
				t.Fatal(err)
			}
			var keys []string
			for e, err := range cl.Map("m").All(t.Context(), "") {
				if err != nil {
					e.Key = []byte("error")
				}
				keys = append(keys, string(e.Key))
			}
			if strings.Join(keys, " ") != c.keys || strings.Join(agent.queries, " ") != c.queries {
				t.Errorf("%s: got %q by the queries %q", name, keys, agent.queries)
			}
		})
	}
}
