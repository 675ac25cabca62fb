package main

import (
	"context"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

// updateOutputs gives the agent's own checks their present outputs. While the status of a check stays the same,
// the catalog gets a new output only after some minutes.
func updateOutputs(ctx context.Context, cl *client.Client, checks []api.HealthCheck) {
	if len(checks) == 0 {
		return
	}
	own, _ := cl.OwnChecks(ctx) // if they cannot be read, the outputs of the catalog are still worth showing
	for i := range checks {
		k := &checks[i]
		if present := own[k.CheckID]; present.Node == k.Node && present.Status == k.Status {
			k.Output = present.Output
		}
	}
}
