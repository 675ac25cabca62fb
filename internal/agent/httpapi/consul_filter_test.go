package httpapi

import (
	"net/url"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/filter"
)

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
		f, err := filter.Parse(text)
		if err == nil {
			_, err = filter.Apply(f, []api.ServiceEntry{})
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
