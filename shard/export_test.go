package shard

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/diskspace"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/shard/internal/host"
)

func init() { onViolation = func(bug error) { panic(bug) } }

// WithShards returns options for a map with few shards, which makes a test cheap and lets its keys meet in a shard.
func WithShards[V any](opts Options[V], shards int) Options[V] {
	opts.shards = shards
	return opts
}

// WithDisk returns options for a map whose files are on another file system, of unknown size.
func WithDisk[V any](opts Options[V], fs snapshot.AppendFS) Options[V] {
	opts.fs = fs
	opts.space = func(string) diskspace.Space { return diskspace.Space{} }
	return opts
}

// WithSpace returns options for a map whose disk has another size.
func WithSpace[V any](opts Options[V], space func(dir string) diskspace.Space) Options[V] {
	opts.space = space
	return opts
}

// Writers returns the length of the longest version vector of a member.
func (m *Map[V]) Writers() int { return m.part.(*host.Host).Writers() }

// PretendPause makes a member believe that its process has not run for some time.
func (m *Map[V]) PretendPause(d time.Duration) { m.part.(*host.Host).PretendPause(d) }

// CompactSoon makes a member with a disk compact its files, however small they are.
func (m *Map[V]) CompactSoon() { m.part.(*host.Host).CompactSoon() }

// Dedups returns the number of a member's deduplication records.
func (m *Map[V]) Dedups() int { return m.part.(*host.Host).Dedups() }

// WithProcessLimit returns options for a map in a process that has a memory limit.
func WithProcessLimit[V any](opts Options[V], bytes int64) Options[V] {
	opts.processLimit = bytes
	return opts
}

// WithCgroupLimit returns options for a map in a process that the kernel kills beyond a limit.
func WithCgroupLimit[V any](opts Options[V], bytes int64) Options[V] {
	opts.cgroupLimit = bytes
	return opts
}

// Subscriptions returns the number of subscriptions at a member, and the bytes of their changed keys.
func (m *Map[V]) Subscriptions() (n, backlog int64) { return m.part.(*host.Host).Subscriptions() }
