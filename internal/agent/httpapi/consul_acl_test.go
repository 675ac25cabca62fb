package httpapi

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
)

const (
	someID     = "11111111-2222-4333-8444-555555555555"
	someSecret = "aaaaaaaa-2222-4333-8444-555555555555"
)

func TestPoliciesAreThoseOfConsul(t *testing.T) {
	a := ruledAgent(t, "a", tokens.Enforce, nil)
	var p api.ACLPolicy
	check(t, json.Unmarshal([]byte(a.must("PUT", "/v1/acl/policy", `{"name": "app", "rules": "key_prefix \"app/\" { policy = \"read\" }"}`)), &p))
	a.must("PUT", "/v1/acl/token", `{"SecretID": "`+someSecret+`", "Policies": [{"Name": "app"}]}`)
	a.check([]step{
		{"", "GET", "/v1/acl/replication", "", 200, `"Enabled":false`},
		{master, "PUT", "/v1/acl/bootstrap", "", 403, "ACL bootstrap no longer allowed"},
		{master, "GET", "/v1/acl/policies", "", 200, `"Name":"global-management"`},
		{master, "GET", "/v1/acl/policies", "", 200, `!Rules`},
		{master, "GET", "/v1/acl/policy/" + p.ID, "", 200, `"Rules":"key_prefix`},
		{master, "GET", "/v1/acl/policy/name/app", "", 200, p.ID},
		{master, "GET", "/v1/acl/policy/name/none", "", 404, "=ACL not found"},
		{master, "GET", "/v1/acl/policy/" + someID, "", 404, "=ACL not found"},
		{master, "PUT", "/v1/acl/policy", `{"Name": "APP"}`, 500, `=Invalid Policy: A Policy with Name "APP" already exists`},
		{master, "PUT", "/v1/acl/policy", `{"Name": "a b"}`, 400, "letters, digits"},
		{master, "PUT", "/v1/acl/policy", `{"Name": "x", "ID": "` + someID + `"}`, 400, "cannot have an ID"},
		{master, "PUT", "/v1/acl/policy", `{"Name": "x", "Datacenters": "dc1"}`, 400, "Datacenters cannot be of type string"},
		{master, "PUT", "/v1/acl/policy", `{"Name": "x", "Rules": "key \"a\" { policy = \"all\" }"}`, 400, `key "a": want "read"`},
		{master, "PUT", "/v1/acl/policy", jsonOf(api.ACLPolicy{Name: "x", Rules: strings.Repeat(" ", acl.RulesMax+1)}), 413, "at most 131072"},
		{master, "PUT", "/v1/acl/policy/" + someID, `{"Name": "x"}`, 404, "=ACL not found"},
		{master, "PUT", "/v1/acl/policy/" + acl.ManagementPolicy, `{"Name": "x"}`, 400, "built in"},
		{master, "DELETE", "/v1/acl/policy/" + acl.ManagementPolicy, "", 400, "reserved"},
		{master, "DELETE", "/v1/acl/token/" + p.ID, "", 404, "=Cannot find token to delete"},

		{someSecret, "PUT", "/v1/kv/app/x", "1", 403, `lacks write on key "app/x"`},
		{master, "PUT", "/v1/acl/policy/" + p.ID, `{"Name": "renamed", "Rules": "{\"key_prefix\": {\"app/\": {\"policy\": \"write\"}}}"}`, 200, `"Name":"renamed"`},
		{someSecret, "PUT", "/v1/kv/app/x", "1", 200, "true"},
		{master, "PUT", "/v1/acl/policy/" + p.ID, `{"Name": "app", "Datacenters": ["eu"], "Rules": "key_prefix \"\" { policy = \"write\" }"}`, 200, `["eu"]`},
		{someSecret, "PUT", "/v1/kv/app/x", "1", 403, "Permission denied"},
		{master, "DELETE", "/v1/acl/policy/" + p.ID, "", 200, "=true"},
		{master, "GET", "/v1/acl/policy/" + p.ID, "", 404, "=ACL not found"},
		{someSecret, "GET", "/v1/acl/token/self", "", 200, "!Policies"},
	})
	got := a.do(master, "PUT", "/v1/acl/policy", `{"Name": "typo", "Rules": "keys \"a\" { policy = \"deny\" }"}`)
	if problem := got.header.Get(api.ProblemHeader); got.status != http.StatusOK || !strings.Contains(problem, `"keys" is not a word`) {
		t.Errorf("an unknown word: %d, with the problem %q", got.status, problem)
	}
}

func TestTokensAreThoseOfConsul(t *testing.T) {
	a := ruledAgent(t, "a", tokens.Enforce, nil)
	policy := a.holderOf(`key_prefix "" { policy = "read" }`).policy
	a.must("PUT", "/v1/kv/k", "v")
	own := `{"AccessorID": "` + someID + `", "SecretID": "` + someSecret + `", "Description": "first", "ExpirationTTL": "1h"}`
	a.check([]step{
		{master, "PUT", "/v1/acl/token", own, 200, `"SecretID":"` + someSecret},
		{master, "PUT", "/v1/acl/token", own, 400, "AccessorID is already in use"},
		{master, "PUT", "/v1/acl/token", `{"SecretID": "` + someSecret + `"}`, 400, "SecretID is already in use"},
		{master, "PUT", "/v1/acl/token", `{"SecretID": "short"}`, 400, "=invalid: SecretID is not a UUID"},
		{master, "PUT", "/v1/acl/token", `{"AccessorID": "` + acl.ManagementToken + `"}`, 400, "reserved"},
		{master, "PUT", "/v1/acl/token", `{"Policies": [{"Name": "none"}]}`, 400, `no such ACL policy: "none"`},
		{master, "PUT", "/v1/acl/token", `{"Policies": [` + strings.Repeat(`{"ID": "`+policy+`"},`, acl.LinksMax) + `{"ID": "` + policy + `"}]}`, 413, "at most 128"},
		{master, "PUT", "/v1/acl/token", `{"Rules": "acl = \"read\""}`, 501, "only a policy"},
		{master, "PUT", "/v1/acl/token", `{"ExpirationTime": "2001-01-01T00:00:00Z"}`, 400, "in the past"},
		{master, "PUT", "/v1/acl/token", `{"ExpirationTTL": "soon"}`, 400, "want a duration"},
		{master, "GET", "/v1/acl/token/" + someID, "", 200, `"SecretID":"\u003chidden\u003e"`},
		{master, "GET", "/v1/acl/token/" + someSecret, "", 404, "=ACL not found"},
		{master, "GET", "/v1/acl/tokens", "", 200, "!SecretID"},
		{master, "GET", "/v1/acl/tokens?policy=" + policy, "", 200, "!" + someID},
		{master, "GET", "/v1/acl/token/self", "", 200, "global-management"},
		{someSecret, "GET", "/v1/acl/token/self", "", 200, `"Description":"first"`},
		{someSecret, "GET", "/v1/kv/k?raw", "", 403, "Permission denied"},

		{master, "PUT", "/v1/acl/token/" + someID, `{"SecretID": "<hidden>", "Policies": [{"ID": "` + policy + `"}]}`, 200, "ExpirationTime"},
		{someSecret, "GET", "/v1/kv/k?raw", "", 200, "=v"},
		{"", "GET", "/v1/kv/k?raw&token=" + someSecret, "", 200, "=v"},
		{master, "PUT", "/v1/acl/token/" + someID, `{"SecretID": "` + someID + `"}`, 400, "SecretID cannot be changed"},
		{master, "PUT", "/v1/acl/token/" + someID, `{"ExpirationTime": "2999-01-01T00:00:00Z"}`, 400, "ExpirationTime cannot be changed"},
		{master, "PUT", "/v1/acl/token/" + someID + "/clone", `{"Description": "second"}`, 200, policy},
		{master, "GET", "/v1/acl/token/none?expanded=true", "", 501, "expanded"},
		{master, "PUT", "/v1/acl/token/none/clone", "", 404, "=ACL not found"},

		{master, "DELETE", "/v1/acl/token/" + someSecret, "", 400, "that is the secret"},
		{master, "DELETE", "/v1/acl/token/" + acl.AnonymousToken, "", 400, "reserved"},
		{master, "DELETE", "/v1/acl/token/" + someID, "", 200, "=true"},
		{someSecret, "GET", "/v1/kv/k", "", 403, "=ACL not found"},
		{master, "PUT", "/v1/acl/token/" + someID, `{}`, 404, "=ACL not found"},
		{master, "PUT", "/v1/acl/token", own, 400, "belongs to a deleted token"},

		{"", "GET", "/v1/kv/k?raw", "", 403, `requests without a token lack read on key "k"`},
		{master, "PUT", "/v1/acl/token/" + acl.AnonymousToken, `{"SecretID": "anonymous", "Policies": [{"ID": "` + policy + `"}]}`, 200, policy},
		{"", "GET", "/v1/kv/k?raw", "", 200, "=v"},

		{master, "PUT", "/v1/acl/token", `{"SecretID": "` + someSecret + `", "ServiceIdentities": [{"ServiceName": "web"}]}`, 200, `"ServiceName":"web"`},
		{someSecret, "PUT", "/v1/agent/service/register", `{"Name": "web"}`, 200, ""},
		{someSecret, "PUT", "/v1/agent/service/register", `{"Name": "db"}`, 403, `service "db"`},
		{someSecret, "GET", "/v1/health/service/web", "", 200, `"Node":"a"`},

		// No request for shared facts reaches the records.
		{master, "GET", "/v1/kv/?keys", "", 200, `=["k"]`},
		{master, "GET", "/v1/hearsay/kv", "", 200, "!token"},
		{master, "DELETE", "/v1/kv/?recurse", "", 200, "true"},
		{someSecret, "GET", "/v1/acl/token/self", "", 200, "web"},
	})
}

func TestRolesAreThoseOfConsul(t *testing.T) {
	a := ruledAgent(t, "a", tokens.Enforce, nil)
	a.must("PUT", "/v1/kv/k", "v")
	allow, deny := a.holderOf(`key_prefix "" { policy = "read" }`).policy, a.holderOf(`key "k" { policy = "deny" }`).policy
	var role api.ACLRole
	check(t, json.Unmarshal([]byte(a.must("PUT", "/v1/acl/role", `{"Name": "app", "Policies": [{"ID": "`+allow+`"}]}`)), &role))
	a.must("PUT", "/v1/acl/token", `{"AccessorID": "`+someID+`", "SecretID": "`+someSecret+`", "Roles": [{"Name": "app"}]}`)
	path := "/v1/acl/role/" + role.ID
	a.check([]step{
		{someSecret, "GET", "/v1/kv/k?raw", "", 200, "=v"},
		{someSecret, "GET", "/v1/acl/token/self", "", 200, `"Roles":[{"ID":"` + role.ID + `","Name":"app"}]`},
		{master, "GET", path, "", 200, allow},
		{master, "GET", "/v1/acl/role/name/app", "", 200, role.ID},
		{master, "GET", "/v1/acl/role/" + allow, "", 404, "=ACL not found"},
		{master, "GET", "/v1/acl/policy/" + role.ID, "", 404, "=ACL not found"},
		{master, "GET", "/v1/acl/roles?policy=" + allow, "", 200, role.ID},
		{master, "GET", "/v1/acl/roles?policy=" + deny, "", 200, "=[]"},
		{master, "GET", "/v1/acl/tokens?role=" + role.ID, "", 200, someID},
		{master, "GET", "/v1/acl/tokens?role=" + allow, "", 200, "=[]"},
		{master, "PUT", "/v1/acl/token/" + someID + "/clone", "", 200, role.ID},
		{master, "PUT", "/v1/acl/policy", `{"Name": "app"}`, 200, ""},
		{master, "PUT", "/v1/acl/role", `{"Name": "app"}`, 500, `=Invalid Role: A Role with Name "app" already exists`},
		{master, "PUT", "/v1/acl/role", `{"Name": "x", "Policies": [{"ID": "` + role.ID + `"}]}`, 400, "no such ACL policy"},
		{master, "PUT", "/v1/acl/role", `{"Name": "x", "Roles": [{"Name": "app"}]}`, 400, "only a token"},
		{master, "PUT", "/v1/acl/token", `{"Roles": [{"Name": "none"}]}`, 400, `no such ACL role: "none"`},
		{master, "PUT", "/v1/acl/token", `{"NodeIdentities": [{"NodeName": "a"}]}`, 400, "needs a Datacenter"},
		{master, "PUT", "/v1/acl/token", `{"TemplatedPolicies": [{"TemplateName": "builtin/service"}]}`, 400, "identity"},
		{master, "PUT", "/v1/acl/token", `{"TemplatedPolicies": [{"TemplateName": "builtin/api-gateway"}]}`, 400, "use a plain policy"},

		{master, "PUT", "/v1/acl/role/" + role.ID, `{"Name": "app", "Policies": [{"ID": "` + allow + `"}, {"ID": "` + deny + `"}]}`, 200, deny},
		{someSecret, "GET", "/v1/kv/k?raw", "", 403, "Permission denied"},
		{master, "PUT", path, `{"Name": "app", "NodeIdentities": [{"NodeName": "a", "Datacenter": "eu"}]}`, 200, `[{"NodeName":"a","Datacenter":"eu"}]`},
		{someSecret, "PUT", "/v1/agent/maintenance?enable=false", "", 403, `node "a"`},
		{master, "PUT", path, `{"Name": "app", "NodeIdentities": [{"NodeName": "a", "Datacenter": "dc1"}]}`, 200, ""},
		{someSecret, "PUT", "/v1/agent/maintenance?enable=false", "", 200, ""},
		{master, "PUT", path, `{"Name": "app", "TemplatedPolicies": [{"TemplateName": "builtin/dns"}]}`, 200, `[{"TemplateName":"builtin/dns"}]`},
		{someSecret, "GET", "/v1/catalog/nodes", "", 200, `"Node":"a"`},
		{someSecret, "PUT", "/v1/agent/service/register", `{"Name": "web"}`, 403, `service "web"`},
		{master, "PUT", path, `{"Name": "app", "TemplatedPolicies": [{"TemplateName": "builtin/service", "TemplateVariables": {"Name": "web"}}]}`, 200, `{"Name":"web"}`},
		{someSecret, "PUT", "/v1/agent/service/register", `{"Name": "web"}`, 200, ""},

		{master, "GET", "/v1/hearsay/kv/backup", "", 200, "role/" + role.ID},
		{master, "DELETE", "/v1/acl/policy/" + role.ID, "", 404, "Cannot find policy"},
		{master, "DELETE", path, "", 200, "=true"},
		{master, "DELETE", "/v1/acl/role/" + role.ID, "", 404, "Cannot find role"},
		{someSecret, "PUT", "/v1/agent/service/register", `{"Name": "web"}`, 403, `service "web"`},
		{someSecret, "GET", "/v1/acl/token/self", "", 200, "!Roles"},
	})
}

func TestStoredSecretsAreShownOnlyToWhoMayWriteTokens(t *testing.T) {
	a := ruledAgent(t, "a", tokens.Enforce, nil)
	keeper := func(key string) *ruled { // another agent with the same facts
		return ruledAgent(t, "b", tokens.Enforce, func(c *Config) {
			c.Tokens = tokens.New(tokens.Config{
				Node: a.node, Mode: tokens.Enforce, Logger: discard, SecretsKey: key,
				Loaded: func() error { return nil }, Save: func(context.Context) error { return nil },
			})
		})
	}
	reader, writer := a.holderOf(`acl = "read"`+"\n"+readAll), a.holderOf(`acl = "write"`)
	b, path := keeper("one key"), "/v1/acl/token/"+someID
	b.check([]step{
		{master, "PUT", "/v1/acl/token", `{"AccessorID": "` + someID + `", "SecretID": "` + someSecret + `"}`, 200, someSecret},
		{writer.secret, "GET", path, "", 200, someSecret},
		{writer.secret, "GET", "/v1/acl/tokens", "", 200, someSecret},
		{reader.secret, "GET", path, "", 200, "hidden"},
		{reader.secret, "GET", "/v1/acl/tokens", "", 200, "!" + someSecret},
		{master, "GET", "/v1/acl/token/" + reader.accessor, "", 200, "hidden"},
		{master, "PUT", "/v1/hearsay/acl/secrets", `["` + reader.secret + `", "of no token"]`, 200, "=true"},
		{master, "GET", "/v1/acl/token/" + reader.accessor, "", 200, reader.secret},
	})
	a.check([]step{
		{master, "PUT", path, `{"Description": "changed without the key"}`, 200, "hidden"},
		{master, "PUT", "/v1/hearsay/acl/secrets", `[]`, 409, "acl-secrets-key-file"},
		{reader.secret, "GET", "/v1/hearsay/kv/backup", "", 200, "secret/" + someID},
		{reader.secret, "GET", "/v1/hearsay/kv/backup", "", 200, "!" + someSecret},
	})
	other := keeper("another key")
	other.check([]step{{master, "GET", path, "", 200, "hidden"}})
	for i, c := range []struct {
		at           *ruled
		secret, path string
		warns        bool
	}{
		{other, master, path, true},
		{b, master, "/v1/acl/token/" + writer.accessor, true},
		{b, writer.secret, "/v1/acl/token/self", false},
		{b, master, "/v1/acl/token/" + acl.AnonymousToken, false},
		{b, master, path, false},
		{other, reader.secret, path, false},
		{a, master, path, false},
	} {
		if problem := c.at.do(c.secret, "GET", c.path, "").header.Get(api.ProblemHeader); strings.Contains(problem, "acl-secrets-key-file") != c.warns {
			t.Errorf("case %d: the warning is %q", i, problem)
		}
	}
	b.check([]step{{master, "GET", path, "", 200, someSecret}, {master, "DELETE", path, "", 200, "=true"}})
	a.check([]step{{master, "GET", "/v1/hearsay/kv/backup", "", 200, "!secret/" + someID}})
}

func TestADeletionThatFindsNothingRevokesNothing(t *testing.T) {
	var age atomic.Int64
	a := ruledAgent(t, "a", tokens.Enforce, func(c *Config) {
		c.Freshness = func() hearsay.Freshness { return hearsay.Freshness{Age: time.Duration(age.Load())} }
	})
	a.check([]step{
		{master, "DELETE", "/v1/acl/token/" + someID, "", 404, "=Cannot find token to delete"},
		{master, "PUT", "/v1/acl/token", `{"AccessorID": "` + someID + `"}`, 200, ""},
	})
	age.Store(int64(time.Minute)) // the token may be on the other side of a partition
	other := tokens.NewID()
	got := a.do(master, "DELETE", "/v1/acl/token/"+other, "")
	if problem := got.header.Get(api.ProblemHeader); got.status != http.StatusOK || !strings.Contains(problem, "does not know the ID") {
		t.Errorf("at a stale agent: %d, with the problem %q", got.status, problem)
	}
	a.check([]step{{master, "PUT", "/v1/acl/token", `{"AccessorID": "` + other + `"}`, 400, "belongs to a deleted token"}})
}

func TestWithoutRulesTheirEndpointsAnswer401(t *testing.T) {
	a := ruledAgent(t, "a", tokens.Off, nil)
	for _, e := range append(a.server.consulEndpoints(), a.server.endpoints()...) {
		if strings.Contains(e.path, "/acl/") {
			a.check([]step{{master, e.method, placeholder.ReplaceAllString(e.path, someID), "{}", 401, "ACL support disabled"}})
		}
	}
}

// No body makes the agent fail, and a token that was accepted works.
func FuzzPoliciesAndTokens(f *testing.F) {
	for _, body := range []string{
		`{"Name": "p", "Rules": "acl = \"read\"", "Datacenters": ["dc1"]}`, `{"Policies": [{"Name": "global-management"}], "ExpirationTTL": "1h"}`, `null`,
		`{"ServiceIdentities": [{"ServiceName": "web"}], "ExpirationTime": "9999-12-31T23:59:59-23:00"}`, `{"ExpirationTTL": 9223372036854775807}`,
		`{"AccessorID": "` + someID + `", "SecretID": "` + someSecret + `", "Hash": "AA=="}`,
	} {
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body string) {
		a := ruledAgent(t, "a", tokens.Enforce, nil)
		for _, path := range []string{"policy", "role", "token/" + acl.AnonymousToken, "token"} {
			r := httptest.NewRequest(http.MethodPut, "http://localhost/v1/acl/"+path+"?token="+master, strings.NewReader(body))
			w := httptest.NewRecorder()
			a.server.ServeHTTP(w, r)
			var made api.ACLToken
			switch w.Code {
			case 400, 413, 501:
			case 500:
				if !strings.Contains(w.Body.String(), "already exists") {
					t.Errorf("PUT %s %q: %s", path, body, w.Body)
				}
			case 200:
				check(t, json.Unmarshal(w.Body.Bytes(), &made))
				if _, err := a.store.Resolve(made.SecretID); err != nil && made.ExpirationTime.IsZero() {
					t.Errorf("PUT %s %q: the token does not work: %v", path, body, err)
				}
			default:
				t.Errorf("PUT %s %q: %d %s", path, body, w.Code, w.Body)
			}
		}
	})
}
