package httpapi

import (
	"errors"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
)

// Each phrase is one that a public client looks for.
func TestErrorsHaveThePhrasesOfConsul(t *testing.T) {
	a := ruledAgent(t, "a", tokens.Enforce, nil)
	a.must("PUT", "/v1/agent/check/register", `{"Name": "alias", "AliasNode": "a"}`)
	const noTTL, noService = `CheckID "x" does not have associated TTL`, `=Unknown service ID "x". Ensure that the service ID is passed, not the service name.`
	a.check([]step{
		{master, "PUT", "/v1/agent/check/pass/x", "", 404, noTTL},
		{master, "PUT", "/v1/agent/check/fail/x", "", 404, `Unknown check ID "x"`},
		{master, "PUT", "/v1/agent/check/update/x", `{"Status": "passing"}`, 404, noTTL},
		{master, "PUT", "/v1/agent/check/deregister/x", "", 404, `Unknown check ID "x"`},
		{master, "PUT", "/v1/agent/check/pass/alias", "", 500, `=CheckID "alias" does not have associated TTL`},
		{master, "PUT", "/v1/agent/service/deregister/x", "", 404, noService},
		{master, "PUT", "/v1/agent/service/maintenance/x?enable=true", "", 404, noService},
		{master, "GET", "/v1/agent/service/x", "", 404, "unknown service ID"},
		{master, "GET", "/v1/query/" + someID, "", 404, "Query not found"},
		{master, "GET", "/v1/catalog/nodes?dc=none", "", 500, "No path to datacenter"},
	})
	for _, path := range []string{"/v1/catalog/nodes", "/v1/acl/token/self", "/v1/kv/k"} {
		if got := a.do(someSecret, "GET", path, ""); got.text != "ACL not found" {
			t.Errorf("%s with an unknown token: %q", path, got.text)
		}
	}
	a.loading.Store(new(errors.New("no seed has answered")))
	a.check([]step{{someSecret, "GET", "/v1/catalog/nodes", "", 500, "No cluster leader"}})
	ruledAgent(t, "b", tokens.Off, nil).check([]step{{"", "PUT", "/v1/agent/check/pass/x", "", 403, "Permission denied"}})
}
