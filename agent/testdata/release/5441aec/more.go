package main

import (
	"context"
	"os"
	"path/filepath"

	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

func init() {
	managementToken = "the-management-token-of-the-test"
	configure = func(cfg *agent.Config, options *client.Options) {
		cfg.ACL, cfg.TokenFile, options.Token = agent.ACLLog, filepath.Join(cfg.SecretDir, "token"), managementToken
		must(os.WriteFile(cfg.TokenFile, []byte(managementToken), 0o600))
	}
	more = append(more, func(ctx context.Context, _ *agent.Agent, askA, _ *client.Client) {
		access(ctx, askA)
		_, err := askA.CreateStoredQuery(ctx, api.StoredQuery{Name: "front", Service: api.ServiceQuery{Service: "web", Tags: []string{"blue"}}})
		must(err)
		backup(ctx, askA)
	})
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
