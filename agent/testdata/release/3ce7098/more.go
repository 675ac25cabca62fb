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
	earlier := configure
	configure = func(cfg *agent.Config, options *client.Options) {
		earlier(cfg, options)
		cfg.ACLSecretsKeyFile = filepath.Join(cfg.SecretDir, "secrets.key")
		must(os.WriteFile(cfg.ACLSecretsKeyFile, []byte("the-key-for-the-secrets-of-the-test"), 0o600))
	}
	more = append(more, func(ctx context.Context, _ *agent.Agent, askA, _ *client.Client) {
		roles(ctx, askA)
		backup(ctx, askA) // in the place of the earlier one
	})
}

// roles creates a role, and a token that has it, a node identity and a templated policy. Its secret is readable.
func roles(ctx context.Context, a *client.Client) {
	role, err := a.PutRole(ctx, api.ACLRole{Name: "readers", Policies: []api.ACLLink{{Name: "reader"}}})
	must(err)
	_, err = a.CreateToken(ctx, api.ACLToken{
		AccessorID: "33333333-0000-4000-8000-000000000000", SecretID: "33333333-3333-4333-8333-333333333333",
		Roles:             []api.ACLLink{{ID: role.ID}},
		NodeIdentities:    []api.ACLNodeIdentity{{NodeName: "a", Datacenter: "dc1"}},
		TemplatedPolicies: []api.ACLTemplatedPolicy{{TemplateName: "builtin/dns"}},
	})
	must(err)
}
