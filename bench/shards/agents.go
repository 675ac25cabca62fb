package shards

import (
	"context"
	"iter"

	"github.com/hearsay-gossip/hearsay/bench/agents"
	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

// startAgents starts agents that hold a map, and connects to one of them over HTTP.
func (c *cluster) startAgents(ctx context.Context, program string) (batchStore, error) {
	holders := agents.MapHolders{Program: program, Dir: c.dir, Count: c.members, Diskless: !c.durable}
	processes, addr, err := holders.Start(ctx)
	c.processes = processes
	if err != nil {
		return nil, err
	}
	agent, err := client.New(addr, client.Options{})
	if err != nil {
		return nil, err
	}
	c.leave = agent.CloseIdle
	return overHTTP{agent.Map(agents.MapName)}, nil
}

type overHTTP struct{ m client.Map }

func (h overHTTP) putAll(ctx context.Context, values iter.Seq2[string, string]) error {
	entries := func(yield func(api.MapEntry, error) bool) {
		for key, value := range values {
			if !yield(api.MapEntry{Key: api.Bytes(key), Value: api.Bytes(value)}, nil) {
				return
			}
		}
	}
	_, err := h.m.PutAll(ctx, entries, 0)
	return err
}

func (h overHTTP) getAll(ctx context.Context, keys []string) (map[string]string, error) {
	entries, err := h.m.GetAll(ctx, keys)
	values := make(map[string]string, len(entries))
	for key, e := range entries {
		values[key] = string(e.Value)
	}
	return values, err
}

func (h overHTTP) list(ctx context.Context, prefix string) (map[string]string, error) {
	values := make(map[string]string)
	for e, err := range h.m.All(ctx, prefix) {
		if err != nil {
			return nil, err
		}
		values[string(e.Key)] = string(e.Value)
	}
	return values, nil
}
