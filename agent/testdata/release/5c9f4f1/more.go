package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/shard"
)

const century = 100 * 365 * 24 * time.Hour

func init() {
	earlier := configure
	configure = func(cfg *agent.Config, options *client.Options) {
		earlier(cfg, options)
		cfg.Maps, cfg.KVHistory = []string{"carts"}, []string{"config/"}
	}
	more = append(more, func(ctx context.Context, a *agent.Agent, askA, askB *client.Client) {
		mapOfAgents(ctx, askA, askB)
		mapOfPrograms(ctx, a.Node(), nodeB)
		mapRules(ctx, askA)
		backup(ctx, askA)           // in the place of the earlier one
		time.Sleep(3 * time.Second) // the timeline is written once a second
	})
}

// mapOfAgents fills the map carts, and writes its backup.
func mapOfAgents(ctx context.Context, askA, askB *client.Client) {
	for {
		status, err := askA.MapStatus(ctx, "carts")
		if err == nil && status.Settled && len(status.Members) == 2 {
			break
		}
		must(ctx.Err())
		time.Sleep(100 * time.Millisecond)
	}
	a, b := askA.Map("carts"), askB.Map("carts")
	put := func(m client.Map, key, value string, ttl time.Duration) {
		_, err := m.Put(ctx, key, []byte(value), client.MapTerms{TTL: ttl})
		must(err)
	}
	put(a, "overwritten", "first", 0)
	put(b, "overwritten", "second", 0)
	put(a, "bytes", "\x00\xff\n", 0)
	put(b, "empty", "", 0)
	put(a, "lasting", "tea", century)
	put(a, "expired", "milk", time.Second)
	put(a, "deleted", "bread", 0)
	must(b.Delete(ctx, "deleted", client.MapTerms{}))
	time.Sleep(2 * time.Second)

	file, err := os.Create(filepath.Join(os.Args[1], "carts.gz"))
	must(err)
	must(a.Backup(ctx, file))
	must(file.Close())
}

// mapOfPrograms fills the map scores. Node b opens it when it already has keys, so b's files have whole states of
// shards, and changes after them. The changes include those of operations, which are stored with their results.
func mapOfPrograms(ctx context.Context, nodeA, nodeB *hearsay.Node) {
	open := func(node *hearsay.Node) (*shard.Map[int], shard.Op[int, int]) {
		m, err := shard.Open(ctx, node, "scores", shard.Options[int]{Merge: func(x, y int) int { return max(x, y) }})
		must(err)
		add := m.Op("add", func(e *shard.Edit[int], n int) (int, error) {
			sum := e.Value + n
			e.Set(sum)
			return sum, nil
		})
		must(m.WaitSettled(ctx))
		return m, add
	}
	a, addAtA := open(nodeA)
	for i := range 100 {
		_, err := addAtA.Call(ctx, fmt.Sprint("player-", i), i)
		must(err)
	}
	must(a.Put(ctx, "deleted early", 1))
	must(a.Delete(ctx, "deleted early"))
	must(a.Put(ctx, "deleted late", 1))

	b, addAtB := open(nodeB)
	must(a.WaitSettled(ctx))
	for i := range 50 {
		_, err := addAtB.Call(ctx, fmt.Sprint("player-", i), 1000)
		must(err)
	}
	must(b.Delete(ctx, "deleted late"))
}

// mapRules creates a token that may read the map carts.
func mapRules(ctx context.Context, a *client.Client) {
	policy, err := a.CreatePolicy(ctx, api.ACLPolicy{Name: "carts", Rules: `map "carts" { policy = "read" }`})
	must(err)
	_, err = a.CreateToken(ctx, api.ACLToken{SecretID: "66666666-6666-4666-8666-666666666666", Policies: []api.ACLLink{{ID: policy.ID}}})
	must(err)
}
