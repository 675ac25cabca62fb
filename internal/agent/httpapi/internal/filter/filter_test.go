package filter

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// Q11: filters match as Consul documents.
func TestFilters(t *testing.T) {
	entries := []api.ServiceEntry{{
		Node: api.Node{Node: "a", Meta: map[string]string{"os": "linux"}, TaggedAddresses: map[string]string{"lan": "10.0.0.1"}},
		Service: api.AgentService{
			ID: "web", Port: 80, Tags: []string{"/api", "v1"}, Meta: map[string]string{"path": "/api", "a.b": "", "n": "7"},
			TaggedAddresses: map[string]api.ServiceAddress{"lan": {Address: "10.0.0.1", Port: 81}},
		},
		Checks: []api.HealthCheck{{CheckID: "serfHealth", Status: "passing"}, {CheckID: "c", Status: "warning", ServiceTags: []string{"v1"}}},
	}}
	for text, want := range map[string]bool{
		`Node.Meta.os == linux`:      true,
		`Node.Meta.os != linux`:      false,
		`Node.Meta.os matches "^li"`: true,
		`os in Node.Meta`:            true,
		// A missing map key is not an error, at any depth.
		`Node.TaggedAddresses.wan == "10.0.0.1"`:                             false,
		`Node.TaggedAddresses.wan != "10.0.0.1"`:                             true,
		`Node.TaggedAddresses.wan matches ".*"`:                              false,
		`Node.TaggedAddresses.wan not matches ".*"`:                          true,
		`Service.Meta.none is empty and "x" not in Service.Meta.none`:        true,
		`Service.TaggedAddresses.lan.Port == 81`:                             true,
		`Service.TaggedAddresses.wan.Port == 81`:                             false,
		`Service.TaggedAddresses.wan.Port != 81`:                             true,
		`Service.TaggedAddresses["wan"].Address == "" or Service.Port == 80`: true,
		`wan in Service.TaggedAddresses`:                                     false,
		// A list matches if one of its items does.
		`Checks.Status == warning`:                        true,
		`Checks.Status != passing`:                        true,
		`Checks.Status == critical`:                       false,
		`not (Checks.Status == critical)`:                 true,
		`v1 in Checks.ServiceTags`:                        true,
		`Checks.ServiceTags is empty`:                     true,
		`Checks is empty`:                                 false,
		`Service.Tags contains "v1"`:                      true,
		`Service.Tags contains v`:                         false,
		`Service.ID contains we and Service.Port == 80`:   true,
		`Service.Meta["a.b"] is empty`:                    true,
		`Service.EnableTagOverride == false`:              true,
		`Service.Weights.Passing != 0`:                    false,
		`Service.Meta.path == "/api"`:                     true,
		`Service.Meta.path == "api"`:                      false,
		"Service.Meta.path == `/api`":                     true,
		`"/api" in Service.Tags and "v1" in Service.Tags`: true,
		// Fields that only a service mesh uses are empty.
		`Service.Kind == "" and Service.Kind != "connect-proxy"`: true,
		`Service.Connect.Native == true`:                         false,
		`Service.Proxy.Upstreams.DestinationName == db`:          false,
	} {
		f, err := Parse(text)
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		found, err := Apply(f, entries)
		if err != nil || (len(found) == 1) != want {
			t.Errorf("%s: %t, %v, want %t", text, len(found) == 1, err, want)
		}
	}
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
		e, err := Parse(text)
		if err != nil {
			return
		}
		_, none := Apply(e, []api.ServiceEntry{})
		_, some := Apply(e, []api.ServiceEntry{{Checks: []api.HealthCheck{{}}, Service: api.AgentService{Ports: []api.ServicePort{{}}, Tags: []string{"x"}}}})
		if (none == nil) != (some == nil) {
			t.Errorf("%s: %v without items, %v with some", text, none, some)
		}
	})
}
