package shard

import "time"

// WithShards returns options for a map with few shards, which makes a test cheap and lets its keys meet in a shard.
func WithShards[V any](opts Options[V], shards int) Options[V] {
	opts.shards = shards
	return opts
}

// Writers returns the length of the longest version vector of a member.
func (m *Map[V]) Writers() (most int) {
	m.host.mu.Lock()
	defer m.host.mu.Unlock()
	for _, s := range m.host.shards {
		most = max(most, len(s.seen))
	}
	return most
}

// PretendPause makes a member believe that its process has not run for some time.
func (m *Map[V]) PretendPause(d time.Duration) {
	m.host.mu.Lock()
	defer m.host.mu.Unlock()
	m.host.awake = time.Now().Add(-d)
}
