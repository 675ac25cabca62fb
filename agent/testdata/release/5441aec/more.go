package main

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

const managementToken = "the-management-token-of-the-test"

func init() {
	configure = func(cfg *agent.Config, options *client.Options) {
		cfg.ACL, cfg.TokenFile, options.Token = agent.ACLLog, filepath.Join(cfg.SecretDir, "token"), managementToken
		must(os.WriteFile(cfg.TokenFile, []byte(managementToken), 0o600))
	}
	more = func(ctx context.Context, a *agent.Agent, askA, askB *client.Client) {
		a.Catalog().WaitSynced(ctx)
		services(ctx, askA, askB)
		external(a)
		keys(ctx, askA)
		access(ctx, askA)
		_, err := askA.CreateStoredQuery(ctx, api.StoredQuery{Name: "front", Service: api.ServiceQuery{Service: "web", Tags: []string{"blue"}}})
		must(err)
		backup(ctx, askA)
		for _, c := range []*client.Client{askA, askB} { // waits until what they know of the keys is on disk
			_, err := c.SetMeta(ctx, "old", nil)
			must(err)
			_, err = c.DeleteMeta(ctx, "old")
			must(err)
		}
	}
}

// services registers services with all kinds of fields, one in maintenance, and one that is removed.
func services(ctx context.Context, a, b *client.Client) {
	must(a.Register(ctx, api.ServiceRegistration{
		ID: "web-1", Name: "web", Port: 8080, Address: "192.0.2.1", Tags: []string{"v1", "blue"}, Meta: map[string]string{"rack": "r7"},
		Weights: &api.Weights{Passing: 5, Warning: 2}, TaggedAddresses: map[string]api.ServiceAddress{"wan": {Address: "192.0.2.2", Port: 80}},
		Checks: []api.CheckRegistration{
			{ID: "alive", Name: "reports", TTL: "24h", Notes: "from the application"},
			{ID: "page", Name: "front page", HTTP: "https://127.0.0.1:1/health", Method: "HEAD", TLSServerName: "web.test", Interval: "24h", Timeout: "3s"},
		},
	}))
	must(a.ReportCheck(ctx, "alive", "passing", "all is well"))
	must(a.RegisterCheck(ctx, api.CheckRegistration{ID: "disk", Name: "disk", TTL: "1h"}))
	must(a.Register(ctx, api.ServiceRegistration{Name: "gone", Port: 1}))
	must(a.Deregister(ctx, "gone"))
	must(b.Register(ctx, api.ServiceRegistration{Name: "db", Port: 5432}))
	must(b.Maintain(ctx, "db", true, "new disk"))
}

// external registers a node that runs no agent.
func external(a *agent.Agent) {
	body := `{"Node": "printer", "Address": "192.0.2.9", "Service": {"Service": "ipp", "Port": 631}}`
	r, err := http.NewRequest(http.MethodPut, "http://"+a.HTTPAddr().String()+"/v1/catalog/register", strings.NewReader(body))
	must(err)
	r.Header.Set("X-Consul-Token", managementToken)
	resp, err := http.DefaultClient.Do(r)
	must(err)
	if resp.StatusCode != http.StatusOK {
		must(fmt.Errorf("register an external node: %s", resp.Status))
	}
	must(resp.Body.Close())
}

// keys replaces the ring key, and begins to replace it again. So the key in the secret directory
// is no longer in use.
func keys(ctx context.Context, a *client.Client) {
	before, err := a.RingKeys(ctx)
	must(err)
	second, err := a.InstallRingKey(ctx, api.RingRequest{})
	must(err)
	_, err = a.UseRingKey(ctx, api.RingRequest{ID: second.ID})
	must(err)
	_, err = a.RemoveRingKey(ctx, api.RingRequest{ID: before[0].ID})
	must(err)
	_, err = a.InstallRingKey(ctx, api.RingRequest{})
	must(err)
}

// access creates a policy, a token that has it, and a token that is revoked.
func access(ctx context.Context, a *client.Client) {
	policy, err := a.CreatePolicy(ctx, api.ACLPolicy{Name: "reader", Rules: `key_prefix "config/" { policy = "read" }`})
	must(err)
	links := []api.ACLLink{{ID: policy.ID}}
	_, err = a.CreateToken(ctx, api.ACLToken{SecretID: "11111111-1111-4111-8111-111111111111", Policies: links})
	must(err)
	revoked, err := a.CreateToken(ctx, api.ACLToken{SecretID: "22222222-2222-4222-8222-222222222222", Policies: links})
	must(err)
	must(a.DeleteToken(ctx, revoked.AccessorID))
}

// backup writes what "hearsay kv backup" prints.
func backup(ctx context.Context, a *client.Client) {
	file, err := os.Create(filepath.Join(os.Args[1], "backup.json"))
	must(err)
	must(a.Backup(ctx, file))
	must(file.Close())
}
