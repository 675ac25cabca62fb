package hearsay

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
)

// ShardStats describe a node's part of one map of package shard. A map has 256 shards.
type ShardStats struct {
	Name     string
	Keys     int   // gauge: keys of which this member has a copy
	Bytes    int64 // gauge: the memory for these copies, as it counts towards MaxBytes
	MaxBytes int64
	// Moving is a gauge: the shards that this member does not know to have an owner and all their copies.
	Moving int
	// Unavailable is a gauge: the shards that this member owns, and of which no reachable member has a complete copy.
	Unavailable int
	Lost        uint64 // shards that this member has started anew, because all their copies were gone
	Merges      uint64 // reads that have merged concurrent values
}

// shardSources are the maps that are open on a node.
type shardSources struct {
	mu  sync.Mutex
	all []shardSource
}

type shardSource struct {
	open  context.Context
	stats func() ShardStats
	close func(context.Context) error
}

// update adds sources, removes those that have ended, and returns the others.
func (s *shardSources) update(added ...shardSource) []shardSource {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = slices.DeleteFunc(append(s.all, added...), func(source shardSource) bool { return source.open.Err() != nil })
	return slices.Clone(s.all)
}

func (s *shardSources) read() (all []ShardStats) {
	for _, source := range s.update() {
		all = append(all, source.stats())
	}
	slices.SortFunc(all, func(a, b ShardStats) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// close hands the keys of all maps over, and closes them.
func (s *shardSources) close(ctx context.Context) error {
	open := s.update()
	errs := make([]error, len(open))
	var closing sync.WaitGroup
	for i, source := range open {
		closing.Go(func() { errs[i] = source.close(ctx) })
	}
	closing.Wait()
	return errors.Join(errs...)
}

func (inside) AddShard(ctx context.Context, n *Node, stats func() ShardStats, closeMap func(context.Context) error) {
	n.shards.update(shardSource{ctx, stats, closeMap})
}
