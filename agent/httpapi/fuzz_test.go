package httpapi

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// No request body makes an endpoint fail, and each rejection is in JSON.
func FuzzBodies(f *testing.F) {
	for _, body := range []string{
		`{"addrs":["127.0.0.1:7946"]}`, `{"member":"b"}`, `{"value":"x"}`, `{"value":{"base64":"/w=="}}`, `{}`, `null`, `[]`,
		`{"value":"\ud800"}`, `{"addrs":null}`, `{"addrs":["srv:_a._b.c"]}`, `{"VALUE":"x"}`,
	} {
		for i := range uint8(4) {
			f.Add(i, []byte(body))
		}
	}
	f.Fuzz(func(t *testing.T, endpoint uint8, body []byte) {
		node := newFake()
		s := New(Config{Node: node, Agent: node, Metrics: http.NotFoundHandler(), Logger: discard})
		to := [...]struct{ method, path string }{{"POST", "join"}, {"POST", "retire"}, {"PUT", "meta/k"}, {"POST", "leave"}}[endpoint%4]
		r := httptest.NewRequest(to.method, "http://localhost"+api.Prefix+to.path, strings.NewReader(string(body)))
		r.Header.Set("Content-Type", "application/json")
		r.RemoteAddr = "127.0.0.1:1"
		w := httptest.NewRecorder()
		s.ServeHTTP(w, r)
		switch w.Code {
		case 200, 400, 404, 409, 413, 502:
		default:
			t.Errorf("%s %s %q: %d", to.method, to.path, body, w.Code)
		}
		if kind := w.Header().Get("Content-Type"); kind != "application/json" {
			t.Errorf("%s %s %q: answer as %q", to.method, to.path, body, kind)
		}
	})
}

// No filter makes an evaluation fail.
func FuzzFilters(f *testing.F) {
	for _, text := range []string{
		`Service.Port == 80 and not (Checks.Status != passing)`, `"/a" in Service.Tags or Node.Meta["k"] is not empty`, `Service.ID matches "^w"`,
		`Checks.Definition.TLSSkipVerify == true`, `Service.Ports.Port == 1`, "`x` not in Service.TaggedAddresses.lan", `Service.Proxy.Upstreams is empty`,
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		e, err := filterOfText(text)
		if err != nil {
			return
		}
		_, none := filtered(e, []api.ServiceEntry{})
		_, some := filtered(e, []api.ServiceEntry{{Checks: []api.HealthCheck{{}}, Service: api.AgentService{Ports: []api.ServicePort{{}}, Tags: []string{"x"}}}})
		if (none == nil) != (some == nil) {
			t.Errorf("%s: %v without items, %v with some", text, none, some)
		}
	})
}
