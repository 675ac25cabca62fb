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
			Parameters  []struct{ Name, In string }
			RequestBody *struct{ Content map[string]any }
			Responses   map[string]struct{ Content map[string]any }
		}
	}
	got := consul(t, "GET", addr, "/v1/hearsay/openapi.json", "")
	if err := json.Unmarshal([]byte(got.text), &document); err != nil {
		t.Fatal(err)
	}
	for _, write := range []string{"/v1/kv/{key}", "/v1/event/fire/{name}", "/v1/hearsay/messages/{topic}", "/v1/hearsay/answers/{question}"} {
		if body := document.Paths[write]["put"].RequestBody; body == nil || body.Content["application/octet-stream"] == nil {
			t.Errorf("PUT %s takes no bytes", write)
		}
	}
	if !strings.Contains(got.text, `"scheme": "bearer"`) {
		t.Error("the document has no way to send a token")
	}
	names := map[string]string{
		"{name}": "web", "{node}": "a", "{state}": "any", "{id}": "db", "{member}": "a", "{from}": "a", "{to}": "b", "{key}": "zone", "{address}": "127.0.0.1:1",
		"kv/history": "kv/history?key=a",
	}
	var query struct{ ID string }
	check(t, json.Unmarshal([]byte(consul(t, "POST", addr, "/v1/query", `{"Name": "web", "Service": {"Service": "web"}}`).text), &query))
	asked := 0
	for _, e := range append(s.consulEndpoints(), s.endpoints()...) {
		operation, there := document.Paths[e.path][strings.ToLower(e.method)]
		if !there {
			t.Errorf("%s %s is not in the document", e.method, e.path)
		}
		if e.method != "GET" && operation.RequestBody == nil && strings.Contains(reasonWithoutBody(t, addr, &e), "bad_json") {
			t.Errorf("%s %s needs a body that is not in the document", e.method, e.path)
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
		path := strings.Replace(e.path, "query/{id}", "query/"+query.ID, 1)
		for name, value := range names {
			path = strings.ReplaceAll(path, name, value)
		}
		if strings.HasSuffix(path, "/locate") {
			path += "?key=k"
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

// reasonWithoutBody returns the reason and the text of the response to a write whose body is no JSON.
func reasonWithoutBody(t *testing.T, addr string, e *endpoint) string {
	t.Helper()
	if strings.Contains(e.path, "profile") || strings.HasSuffix(e.path, "agent/leave") || strings.Contains(e.path, "join") {
		return "" // these take long, or end the agent
	}
	got := consul(t, e.method, addr, pathNames.ReplaceAllString(e.path, "none"), "?")
	return got.header.Get("X-Hearsay-Reason") + strings.ReplaceAll(got.text, "content_type", "bad_json")
}
