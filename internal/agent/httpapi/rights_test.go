package httpapi

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
)

func TestAServiceTokenChangesOnlyItsServiceOnAnExternalNode(t *testing.T) {
	a := ruledAgent(t, "a", tokens.Enforce, nil)
	const (
		register, deregister = "/v1/catalog/register", "/v1/catalog/deregister"
		node                 = `{"Node": "nas", "Address": "10.0.0.9", `
		web                  = `"Service": {"Service": "web"}}`
	)
	a.must("PUT", register, node+`"Service": {"Service": "db"}, "Check": {"Name": "db-up", "ServiceID": "db"}}`)
	secret := a.holderOf(`service "web" { policy = "write" }`).secret
	a.check([]step{
		{secret, "PUT", register, node + `"Check": {"Name": "web-up", "ServiceID": "web"}, ` + web, 200, ""},
		{secret, "PUT", register, `{"Node": "nas", "Address": "10.0.0.6", ` + web, 403, "nas"},
		{secret, "PUT", register, node + `"NodeMeta": {"k": "v"}, ` + web, 403, "nas"},
		{secret, "PUT", register, node + `"TaggedAddresses": {"lan_ipv4": "10.0.0.6"}, ` + web, 403, "nas"},
		{secret, "PUT", register, node + `"ID": "` + tokens.NewID() + `", ` + web, 403, "nas"},
		{secret, "PUT", register, `{"Node": "nas", "Address": "10.0.0.6", "SkipNodeUpdate": true, ` + web, 200, ""},
		{secret, "PUT", register, node + `"Service": {"ID": "db", "Service": "web"}}`, 403, "db"},
		{secret, "PUT", register, node + `"Check": {"Name": "db-up", "ServiceID": "web"}}`, 403, "db"},
		{secret, "PUT", deregister, `{"Node": "nas", "ServiceID": "db", "CheckID": "web-up"}`, 403, "db"},
		{secret, "PUT", deregister, `{"Node": "nas", "CheckID": "web-up"}`, 200, ""},
		{master, "GET", "/v1/catalog/node/nas", "", 200, "!10.0.0.6"},
	})
}

func TestContradictoryTokenRequestsAreRefused(t *testing.T) {
	a := ruledAgent(t, "a", tokens.Enforce, nil)
	const create = "/v1/acl/token"
	id, update := tokens.NewID(), create+"/"+a.holderOf("").accessor
	tomorrow := jsonOf(time.Now().Add(24 * time.Hour))
	a.check([]step{
		{master, "PUT", create, `{"ExpirationTTL": "-1h"}`, 400, "negative"},
		{master, "PUT", create, `{"ExpirationTTL": "1h", "ExpirationTime": ` + tomorrow + `}`, 400, "both"},
		{master, "PUT", create, `{"AccessorID": "` + id + `", "SecretID": "` + id + `"}`, 400, "must differ"},
		{master, "PUT", update, `{"AccessorID": "` + id + `"}`, 400, "differ"},
		{master, "PUT", update, `{"ExpirationTTL": "1h"}`, 400, "cannot be changed"},
		{master, "PUT", update, `{"Local": true}`, 400, "cannot be changed"},
	})
}

func TestWhichForwardedTokensMayShareResponses(t *testing.T) {
	for _, mode := range []string{tokens.Enforce, tokens.Log} {
		a := ruledAgent(t, "a", mode, func(c *Config) { c.RequireToken = true })
		token := acl.Token{Accessor: tokens.NewID(), Hash: acl.HashOf("ordinary"), Expires: time.Now().Add(time.Hour)}
		_, err := a.store.CreateToken(t.Context(), &token)
		check(t, err)
		for secret, want := range map[string]bool{"ordinary": mode == tokens.Enforce, master: false, "unknown": false, "": false} {
			if got := a.server.ForwardedRights(secret).View != ""; got != want {
				t.Errorf("%s: token %q shares responses: %t", mode, secret, got)
			}
		}
		if got := a.server.ForwardedRights("ordinary").Expires; !got.Equal(token.Expires) {
			t.Errorf("%s: the rights expire at %v, want %v", mode, got, token.Expires)
		}
	}
}
