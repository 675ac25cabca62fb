package main

import (
	"context"
	"sync"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

func init() {
	more = append(more, func(ctx context.Context, a *agent.Agent, askA, _ *client.Client) {
		for !crossReset(ctx, a.Node(), nodeB) {
		}
		forAllZones(ctx, askA)
		backup(ctx, askA) // in the place of the earlier one
	})
}

// crossReset adds 7 to a counter at node b, and then adds 2 while node a resets it. It reports whether the two calls
// have crossed. The store then has b's part with the value 9, and an offset of 7.
func crossReset(ctx context.Context, a, b *hearsay.Node) bool {
	atA, atB := a.Facts("types"), b.Facts("types")
	written := func(_ hearsay.Dot, err error) { must(err) }
	confirm := func() {
		for _, facts := range []hearsay.Facts{atA, atB} {
			_, err := facts.Confirm(ctx)
			must(err)
		}
	}
	share := func() string {
		for e := range atA.Snapshot().Entries("reset") {
			return e.Share
		}
		return ""
	}
	written(atB.Counter("reset").Reset(ctx))
	written(atB.Counter("reset").Add(ctx, 7))
	confirm()
	before := share()

	var both sync.WaitGroup
	both.Go(func() { written(atB.Counter("reset").Add(ctx, 2)) })
	both.Go(func() { written(atA.Counter("reset").Reset(ctx)) })
	both.Wait()
	confirm()
	return share() == before && atA.Counter("reset").Value() == 2
}

// forAllZones creates a token whose policy names the default datacenter.
func forAllZones(ctx context.Context, a *client.Client) {
	rules := `key_prefix "config/" { policy = "read" }`
	policy, err := a.CreatePolicy(ctx, api.ACLPolicy{Name: "all-zones", Rules: rules, Datacenters: []string{"dc1"}})
	must(err)
	_, err = a.CreateToken(ctx, api.ACLToken{SecretID: "55555555-5555-4555-8555-555555555555", Policies: []api.ACLLink{{ID: policy.ID}}})
	must(err)
}
