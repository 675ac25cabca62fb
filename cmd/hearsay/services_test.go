package main

import (
	"context"
	"errors"
	"net/http"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/hearsay-gossip/hearsay/client"
)

// found NAME SERVICE waits until an agent knows instances of a service.
func cmdFound(ts *testscript.TestScript, _ bool, args []string) {
	untilAgent(ts, args[0], func(ctx context.Context, cl *client.Client) (bool, error) {
		instances, err := cl.Instances(ctx, args[1])
		var refusal *client.Error
		if errors.As(err, &refusal) && refusal.Status == http.StatusInternalServerError {
			return false, nil // the agent has not synced with the others yet
		}
		return len(instances) > 0, err
	})
}
