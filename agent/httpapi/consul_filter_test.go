package httpapi

import (
	"net/url"
	"strings"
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
		f, err := filterOfText(text)
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		found, err := filtered(f, entries)
		if err != nil || (len(found) == 1) != want {
			t.Errorf("%s: %t, %v, want %t", text, len(found) == 1, err, want)
		}
	}
}

func TestFiltersThatMakeNoSenseAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		`Odd == 1`:                     "there is no field Odd",
		`Service.Odd.Deep == 1`:        "there is no field Odd",
		`Checks.Odd == 1`:              "there is no field Odd",
		`Service.ID.Deep == 1`:         "Service.ID has no fields",
		`Service.Port == eighty`:       `want a value of type int, not "eighty"`,
		`Service.Port is empty`:        `"is empty" does not work`,
		`Service.Port matches 8`:       `"matches" does not work`,
		`x in Service.Port`:            `"in" does not work`,
		`Service == web`:               `"equal" does not work`,
		`Service.Tags == web`:          `"equal" does not work`,
		`Service.ID matches "("`:       "missing closing",
		`"/Service/Port" == 80`:        "malformed",
		`Service.ID == a and Odd == 1`: "there is no field Odd",
		`not Odd == 1`:                 "there is no field Odd",
	} {
		f, err := filterOfText(text)
		if err == nil {
			_, err = filtered(f, []api.ServiceEntry{})
		}
		if err == nil || refusalOf(err).status != 400 || !strings.Contains(refusalOf(err).Problem.Error, want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}

// Each filtered list accepts a key that some of its items lack.
func TestEachFilteredListTakesAMissingKey(t *testing.T) {
	_, addr := offering(t)
	for path, key := range map[string]string{
		"/v1/catalog/services": "ServiceTaggedAddresses.wan.Port", "/v1/catalog/service/web": "ServiceTaggedAddresses.wan.Port",
		"/v1/catalog/nodes": "TaggedAddresses.none", "/v1/catalog/node/a": "TaggedAddresses.wan.Port", "/v1/catalog/node-services/a": "TaggedAddresses.wan.Port",
		"/v1/health/service/web": "Service.TaggedAddresses.wan.Port", "/v1/agent/services": "TaggedAddresses.wan.Port", "/v1/agent/members": "Tags.none",
	} {
		none := consul(t, "GET", addr, path+"?filter="+url.QueryEscape(key+" == 1"), "")
		all := consul(t, "GET", addr, path+"?filter="+url.QueryEscape(key+" != 1"), "")
		if none.status != 200 || all.status != 200 || len(none.text) >= len(all.text) {
			t.Errorf("%s: %s == 1 gives %s, and != gives %s", path, key, none.text, all.text)
		}
	}
	checkRows(t, addr, []row{
		{"Q11", "GET", "/v1/agent/checks?filter=v2+in+ServiceTags", "", 200, `{"service:web 2":`},
		{"Q11", "GET", "/v1/health/checks/web?filter=v2+in+ServiceTags", "", 200, `"service:web 2"`},
		{"Q11", "GET", "/v1/health/node/a?filter=ServiceName+!=+%22%22", "", 200, `"service:db"`},
		{"Q11", "GET", "/v1/health/state/any?filter=Status==warning", "", 200, `"service:web 2"`},
	})
}
