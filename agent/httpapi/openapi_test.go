package httpapi

import (
	"bytes"
	"encoding/json"
	"net/http"
	"reflect"
	"strings"
	"testing"
)

// Each JSON response has the fields that the OpenAPI document lists, and each endpoint is
// documented.
func TestTheDocumentDescribesTheHandlers(t *testing.T) {
	_, addr := offering(t)
	s := New(Config{Metrics: http.NotFoundHandler(), Logger: discard})
	var document struct {
		Paths map[string]map[string]struct {
			Parameters []struct{ Name, In string }
			Responses  map[string]struct{ Content map[string]any }
		}
	}
	got := consul(t, "GET", addr, "/v1/hearsay/openapi.json", "")
	if err := json.Unmarshal([]byte(got.text), &document); err != nil {
		t.Fatal(err)
	}
	names := map[string]string{
		"{name}": "web", "{node}": "a", "{state}": "any", "{id}": "db", "{member}": "a", "{from}": "a", "{to}": "b", "{key}": "zone", "{address}": "127.0.0.1:1",
	}
	asked := 0
	for _, e := range append(s.consulEndpoints(), s.endpoints()...) {
		operation, there := document.Paths[e.path][strings.ToLower(e.method)]
		if !there {
			t.Errorf("%s %s is not in the document", e.method, e.path)
		}
		for name := range strings.FieldsSeq(e.params) {
			found := false
			for _, p := range operation.Parameters {
				found = found || p.Name == name && p.In == "query"
			}
			if !found {
				t.Errorf("%s %s: parameter %s is not in the document", e.method, e.path, name)
			}
		}
		if e.method != "GET" || e.answer == nil || strings.Contains(e.path, "{key}") || strings.Contains(e.path, "rtt") || strings.Contains(e.path, "/acl/") {
			continue
		}
		path := e.path
		for name, value := range names {
			path = strings.ReplaceAll(path, name, value)
		}
		got := consul(t, "GET", addr, path, "")
		answer := reflect.New(reflect.TypeOf(e.answer))
		d := json.NewDecoder(bytes.NewReader([]byte(got.text)))
		d.DisallowUnknownFields()
		if err := d.Decode(answer.Interface()); err != nil || got.status >= 500 && got.status != 503 || got.status == 404 && !strings.Contains(path, "coordinate") {
			t.Errorf("GET %s: %v, %d %.200s", path, err, got.status, got.text)
		}
		asked++
	}
	if asked < 30 {
		t.Errorf("only %d endpoints were requested", asked)
	}
}
