package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// registerSecrets registers an external node with a check of its own, and one of its service web.
func (a *ruled) registerSecrets() {
	definition := func(secret string) string {
		return fmt.Sprintf(`"Status": "passing", "Definition": {"HTTP": "http://me:%[1]s@db/ping?key=%[1]s", "Body": %[1]q, "Header": {"Key": [%[1]q]}}`, secret)
	}
	a.must("PUT", "/v1/catalog/register", `{"Node": "db", "Address": "192.0.2.1", "Service": {"Service": "web"},
		"Checks": [{"Name": "n", `+definition("node-s3cret")+`}, {"Name": "s", "ServiceID": "web", `+definition("web-s3cret")+`}]}`)
	a.must("POST", "/v1/query", `{"Name": "stored", "Service": {"Service": "web"}}`)
}

// firstEvent is a recorder that ends its request when an event with instances has arrived.
type firstEvent struct {
	*httptest.ResponseRecorder
	cancel context.CancelFunc
}

func (w firstEvent) Write(p []byte) (int, error) {
	if strings.Contains(string(p), "CheckID") {
		w.cancel()
	}
	return w.ResponseRecorder.Write(p)
}

// wantSecrets checks which secrets a client finds in the endpoints that show definitions.
func (a *ruled) wantSecrets(remote, token string, ofNode, ofWeb bool) {
	a.t.Helper()
	read := func(path string) string {
		r := from(remote, http.MethodGet, consulPath+path)
		r.Header.Set(api.TokenHeader, token)
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		w := firstEvent{httptest.NewRecorder(), cancel}
		a.server.ServeHTTP(w, r.WithContext(ctx))
		return w.Body.String()
	}
	for _, path := range strings.Fields(`health/service/web catalog/service/web health/checks/web health/node/db health/state/any
		query/web/execute query/stored/execute hearsay/services/watch hearsay/services/web/watch`) {
		text := read(path)
		showsNode := ofNode && path != "health/checks/web"
		if !strings.Contains(text, "db/ping") || strings.Contains(text, "node-s3cret") != showsNode || strings.Contains(text, "web-s3cret") != ofWeb {
			a.t.Errorf("%s from %s with the token %q: %s", path, remote, token, text)
		}
	}
	for path, selector := range map[string]string{
		"health/state/any": "Definition.Body", "health/service/web": "Checks.Definition.Body", "catalog/services": "Checks.Definition.Body",
	} {
		if text := read(path + "?filter=" + url.QueryEscape(selector+` == "web-s3cret"`)); strings.Contains(text, `"web"`) != ofWeb {
			a.t.Errorf("a guess in a filter of %s from %s with the token %q: %s", path, remote, token, text)
		}
	}
}

func TestOnlyClientsThatMayWriteSeeTheSecretsOfExternalChecks(t *testing.T) {
	const local, reader, writer = "127.0.0.1:5", "10.1.0.2:5", "10.2.0.2:5"
	for _, mode := range []string{tokens.Off, tokens.Log} {
		a := ruledAgent(t, "a", mode, func(c *Config) {
			c.ReadNetworks, c.WriteNetworks = []netip.Prefix{netip.MustParsePrefix("10.1.0.0/16")}, []netip.Prefix{netip.MustParsePrefix("10.2.0.0/16")}
		})
		a.registerSecrets()
		a.wantSecrets(outsider, master, true, true) // first, so that the cache has the secrets
		a.wantSecrets(writer, "", true, true)
		for _, remote := range []string{outsider, reader, local} {
			a.wantSecrets(remote, "", false, false)
		}
		if mode == tokens.Log {
			a.wantSecrets(outsider, a.holderOf(`key "a" { policy = "read" }`).secret, true, true)
		}
		a.server.SetToken("")
		a.wantSecrets(local, "", true, true)
		a.wantSecrets(outsider, "", false, false)
	}
}

func TestATokenSeesTheSecretsOfTheChecksThatItMayChange(t *testing.T) {
	const reads = `node_prefix "" { policy = "read" } service_prefix "" { policy = "read" } `
	a := ruledAgent(t, "a", tokens.Enforce, nil)
	a.registerSecrets()
	a.wantSecrets(outsider, master, true, true)
	a.wantSecrets(outsider, a.holderOf(reads).secret, false, false)
	a.wantSecrets(outsider, a.holderOf(reads+`service "web" { policy = "write" }`).secret, false, true)
	a.wantSecrets(outsider, a.holderOf(reads+`node "db" { policy = "write" }`).secret, true, false)
}

func TestATokenThatSeesSecretsSharesNoResponsesInAnotherDatacenter(t *testing.T) {
	const reads = `node_prefix "" { policy = "read" } service_prefix "" { policy = "read" } `
	if ruledAgent(t, "a", tokens.Off, nil).server.ForwardedRights(master).View != "" {
		t.Error("without rules, the agent's token shares its responses")
	}
	a := ruledAgent(t, "b", tokens.Enforce, nil)
	for rules, shares := range map[string]bool{
		reads + `service "web" { policy = "write" }`:                                 true,
		`node_prefix "" { policy = "write" } service_prefix "" { policy = "write" }`: false,
	} {
		if got := a.server.ForwardedRights(a.holderOf(rules).secret).View != ""; got != shares {
			t.Errorf("%s shares its responses: %t", rules, got)
		}
	}
}

func TestAnotherDatacenterShowsSecretsOnlyToItsToken(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	eu, us := linkedGateways(t, time.Hour)
	us.registerSecrets()
	const path = "/v1/health/service/web?dc=us&cached"
	eu.until(path, "db/ping")
	for _, token := range []string{master, "", "another", master, ""} {
		if got := eu.do(token, http.MethodGet, path, ""); !strings.Contains(got.text, "db/ping") || strings.Contains(got.text, "s3cret") != (token == master) {
			t.Errorf("with the token %q: %s", token, got.text)
		}
	}
}

func TestABackupHasTheSecretsOfChecksOnlyForATokenThatMayChangeThem(t *testing.T) {
	const backup = "/v1/hearsay/kv/backup"
	a := ruledAgent(t, "a", tokens.Enforce, nil)
	reader := a.holderOf(`node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }
		key_prefix "" { policy = "read" } query_prefix "" { policy = "read" } acl = "read"`).secret
	a.must("PUT", "/v1/catalog/register", `{"Node": "nas", "Address": "192.0.2.2", "Check": {"Name": "k", "Definition": {"HTTP": "http://nas/ping"}}}`)
	a.check([]step{{reader, "GET", backup, "", 200, "nas/ping"}})
	a.registerSecrets()
	a.check([]step{
		{master, "GET", backup, "", 200, "web-s3cret"},
		{reader, "GET", backup, "", 403, "whose checks have secrets"},
		{reader, "GET", backup + "?partial", "", 200, "nas/ping"},
		{reader, "GET", backup + "?partial", "", 200, "!hearsay/nodes/db/"},
	})
}
