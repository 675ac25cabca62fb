package hearsay

import (
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/frontend/sharding"
	"github.com/hearsay-gossip/hearsay/internal/node/driver"
	"github.com/hearsay-gossip/hearsay/member"
)

// ShardCallStats counts the calls of one kind that a node has made to a sharded map, by their results.
type ShardCallStats struct {
	Call        string // "get", "put", "delete", "update" or "op"
	Succeeded   uint64
	Unavailable uint64 // shard.ErrUnavailable
	Full        uint64 // shard.ErrFull
	TimedOut    uint64
	Other       uint64 // all other errors, including those of the program's own functions
	// Latency is how long the successful calls took.
	Latency Durations
}

func (s *ShardCallStats) add(more *ShardCallStats) {
	s.Succeeded += more.Succeeded
	s.Unavailable += more.Unavailable
	s.Full += more.Full
	s.TimedOut += more.TimedOut
	s.Other += more.Other
	s.Latency.Sum += more.Latency.Sum
	for class, n := range more.Latency.Counts {
		s.Latency.Counts[class] += n
	}
}

// connectedMap is a map of which a node holds no share.
type connectedMap interface{ Stats() ShardStats }

// read returns the numbers of all maps. A node may connect to a map several times, and may also hold it, but has one entry for it.
func (m *openMaps) read() (all []ShardStats) {
	for _, one := range m.list() {
		all = append(all, one.Stats())
	}
	m.mu.Lock()
	connected := slices.Clone(m.connected)
	m.mu.Unlock()
	for _, one := range connected {
		stats := one.Stats()
		known := slices.IndexFunc(all, func(s ShardStats) bool { return s.Name == stats.Name })
		if known < 0 {
			all = append(all, stats)
			continue
		}
		for i := range stats.Calls {
			all[known].Calls[i].add(&stats.Calls[i])
		}
	}
	slices.SortFunc(all, func(a, b ShardStats) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// AddConnectedShard makes [Node.Stats] include the calls to a map of which the node holds no share, until remove is called.
func (inside) AddConnectedShard(n *Node, added connectedMap) (remove func()) {
	m := &n.shards
	m.mu.Lock()
	defer m.mu.Unlock()
	m.connected = append(m.connected, added)
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.connected = slices.DeleteFunc(m.connected, func(one connectedMap) bool { return one == added })
	}
}

// MapStatuses returns the status of each map of which a node holds a share, ordered by name.
func (inside) MapStatuses(n *Node) (all []sharding.Status) {
	for _, one := range n.shards.list() {
		all = append(all, one.Status())
	}
	slices.SortFunc(all, func(a, b sharding.Status) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// MemberStatuses returns the encoded member statuses that some members have last published, by the name of the map. Members may be dead.
func (inside) MemberStatuses(n *Node, of []member.NodeID) map[string]map[member.NodeID][]byte {
	statuses := map[string]map[member.NodeID][]byte{}
	driverOf(n).Read(func(l *driver.Loop) {
		for _, id := range of {
			l.Machine.EachMeta(id, func(key string, value []byte) {
				name, isOfMap := strings.CutPrefix(key, sharding.KeyPrefix)
				if !isOfMap {
					return
				}
				if statuses[name] == nil {
					statuses[name] = map[member.NodeID][]byte{}
				}
				statuses[name][id] = slices.Clone(value)
			})
		}
	})
	return statuses
}
