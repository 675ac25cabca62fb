package httpapi

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
	"github.com/hearsay-gossip/hearsay/internal/door"
)

func TestAnAgentThatIsNotLoadedChangesRulesUnlessItWouldHaveToGuess(t *testing.T) {
	a := ruledAgent(t, "a", tokens.Enforce, nil)
	h, elsewhere := a.holderOf(`key_prefix "" { policy = "read" }`), tokens.NewID()
	a.must("PUT", "/v1/acl/role", `{"Name": "r"}`)
	a.setRules(h, "") // its name is then its ID
	a.loading.Store(new(errors.New("no seed has answered")))
	const refused = "no seed has answered"
	a.check([]step{
		{master, "PUT", "/v1/acl/token", `{"Policies": [{"ID": "` + h.policy + `"}]}`, 200, h.policy},
		{master, "PUT", "/v1/acl/token", `{"NodeIdentities": [{"NodeName": "n", "Datacenter": "dc1"}]}`, 200, `"NodeName":"n"`},

		{master, "PUT", "/v1/acl/token", `{"Policies": [{"Name": "` + h.policy + `"}]}`, 500, refused},
		{master, "PUT", "/v1/acl/token", `{"Roles": [{"Name": "r"}]}`, 500, refused},
		{master, "PUT", "/v1/acl/policy/" + h.policy, `{"Name": "` + h.policy + `", "Description": "changed"}`, 500, refused},
		{master, "PUT", "/v1/acl/token/" + h.accessor, `{"Description": "changed"}`, 500, refused},
		{master, "PUT", "/v1/acl/role", `{"Name": "new"}`, 500, refused},
		{master, "PUT", "/v1/acl/policy/" + h.policy, `{"Name": "new"}`, 500, refused},
		{master, "PUT", "/v1/acl/token", `{"Policies": [{"Name": "elsewhere"}]}`, 500, refused},
		{master, "PUT", "/v1/acl/policy/" + elsewhere, `{"Name": "q"}`, 500, refused},
		{master, "PUT", "/v1/acl/token/" + elsewhere, `{}`, 500, refused},
		{master, "PUT", "/v1/acl/token", `{"SecretID": "` + someSecret + `"}`, 500, refused},
		{master, "PUT", "/v1/acl/token", `{"AccessorID": "` + elsewhere + `"}`, 500, refused},
		{master, "PUT", "/v1/acl/token/" + h.accessor + "/clone", "", 500, refused},
		{master, "GET", "/v1/acl/policies", "", 500, refused},
		{h.secret, "PUT", "/v1/acl/token", `{}`, 500, refused},

		{master, "DELETE", "/v1/acl/token/" + h.accessor, "", 200, "true"},
		{master, "DELETE", "/v1/acl/policy/" + h.policy, "", 200, "true"},
		{master, "DELETE", "/v1/acl/token/" + elsewhere, "", 500, refused},
		{master, "DELETE", "/v1/acl/token/" + strings.ToUpper(elsewhere), "", 500, refused},
	})
	a.loading.Store(new(error))
	check(t, a.store.View(func(d *acl.Directory) error {
		if !d.Revoked(h.accessor) || !d.Revoked(h.policy) {
			t.Error("a revocation is lost")
		}
		if d.Revoked(elsewhere) {
			t.Error("it has stored text that may be a secret")
		}
		return nil
	}))
}

func TestAChangeOfRulesSaysThatTheAgentIsNotLoaded(t *testing.T) {
	var node slowNode
	a := ruledAgent(t, "a", tokens.Enforce, func(c *Config) {
		node = slowNode{c.Node.(*hearsay.Node), make(chan error)}
		var err error
		c.Catalog, err = catalog.Start(catalog.Config{Node: node, Logger: discard})
		check(t, err)
		t.Cleanup(c.Catalog.Close)
	})
	var unloaded error = door.Unloaded{Cause: door.ErrNoName, Shows: door.ShowsEverything}
	a.loading.Store(&unloaded)
	node.states <- unloaded
	node.states <- unloaded // so the first one has been reported
	resp := a.open(master, "PUT", "/v1/acl/token", "{}")
	check(t, resp.Body.Close())
	if problem := resp.Header.Get(api.ProblemHeader); resp.StatusCode != http.StatusOK || !strings.Contains(problem, door.ErrNoName.Error()) {
		t.Errorf("status %d, problem %q", resp.StatusCode, problem)
	}
}
