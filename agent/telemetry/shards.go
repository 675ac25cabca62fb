package telemetry

import (
	"slices"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/frontend/fault"
)

var (
	shardKeys         = desc("shard_keys", "Keys of a sharded map of which this node has a copy.", "map")
	shardBytes        = desc("shard_bytes", "Memory for this node's copies of a sharded map.", "map")
	shardLimit        = desc("shard_limit_bytes", "Memory at which this node refuses writes that add to a sharded map.", "map")
	shardsMoving      = desc("shard_moving", "Shards that this node does not know to have an owner and all their copies.", "map")
	shardsUnavailable = desc("shard_unavailable", "Shards of this node of which no reachable member has a complete copy.", "map")
	shardsInOneZone   = desc("shard_in_one_zone", "Shards of this node whose copies are all in one zone, although there are several.", "map")
	shardDiskBytes    = desc("shard_disk_bytes", "Size of this node's files of a sharded map.", "map")
	shardEvictions    = desc("shard_evictions_total", "Keys that this node has removed from a cache to make room.", "map")
	shardsLost        = desc("shard_lost_total", "Shards that this node has begun to serve although they may lack acknowledged writes.", "map")
	shardMerges       = desc("shard_merges_total", "Reads of a sharded map that have merged concurrent values.", "map")
	shardsAwaited     = desc("shard_awaited_members", "Absent members whose disks may have this node's unavailable shards.", "map")
	shardDiskFailing  = desc("shard_disk_failing", "1 while this node's disk does not count for a sharded map, because it fails, hangs or is slow.", "map")
	shardProblem      = desc("shard_problem", "1 while this node's part of a sharded map has the fault with this code, however briefly.", "map", "code", "severity")
	shardCalls        = desc("shard_calls_total", "Calls of this node to a sharded map that have ended, by kind and result.", "map", "call", "result")
	shardLatency      = desc("shard_call_seconds", "Duration of the successful calls of this node to a sharded map.", "map", "call")
	shardServed       = desc("shard_served_total", "Requests that this node has got as the owner of their keys.", "map")
	shardHits         = desc("shard_hits_total", "Reads that have found their key at this node, its owner.", "map")
	shardMisses       = desc("shard_misses_total", "Reads that have not found their key at this node, its owner. They include those that load it.", "map")
	shardConflicts    = desc("shard_conflicts_total", "Updates and conditional writes that this node has turned away, because another write of their key came first.", "map")
	shardLoads        = desc("shard_loads_total", "Loads of a key from the source of a cache that this node has run.", "map")
	shardBypasses     = desc("shard_bypasses_total", "Loads of this node that have bypassed the cache, because it could not answer or could not store the value.", "map")
)

func (p page) addShards(maps []hearsay.ShardStats) {
	for i := range maps {
		s := &maps[i]
		for _, c := range s.Calls {
			for result, n := range map[string]uint64{"ok": c.Succeeded, "unavailable": c.Unavailable, "full": c.Full, "timed_out": c.TimedOut, "other": c.Other} {
				p.add(shardCalls, float64(n), s.Name, c.Call, result)
			}
			p.addDurations(shardLatency, &c.Latency, s.Name, c.Call)
		}
		p.add(shardLoads, float64(s.Loads), s.Name)
		p.add(shardBypasses, float64(s.Bypasses), s.Name)
		if isHeld := s.MaxBytes > 0; isHeld {
			p.addShare(s)
		}
	}
}

// addShare adds the numbers of a map of which the node holds a share.
func (p page) addShare(s *hearsay.ShardStats) {
	p.add(shardKeys, float64(s.Keys), s.Name)
	p.add(shardBytes, float64(s.Bytes), s.Name)
	p.add(shardLimit, float64(s.MaxBytes), s.Name)
	p.add(shardsMoving, float64(s.Moving), s.Name)
	p.add(shardsUnavailable, float64(s.Unavailable), s.Name)
	p.add(shardsAwaited, float64(len(s.Awaited)), s.Name)
	p.add(shardsInOneZone, float64(s.InOneZone), s.Name)
	p.add(shardDiskBytes, float64(s.DiskBytes), s.Name)
	p.add(shardDiskFailing, oneIf(s.DiskProblem != ""), s.Name)
	p.add(shardEvictions, float64(s.Evictions), s.Name)
	p.add(shardsLost, float64(s.Lost), s.Name)
	p.add(shardMerges, float64(s.Merges), s.Name)
	p.add(shardServed, float64(s.Served), s.Name)
	p.add(shardHits, float64(s.Hits), s.Name)
	p.add(shardMisses, float64(s.Misses), s.Name)
	p.add(shardConflicts, float64(s.Conflicts), s.Name)
	for _, k := range fault.Kinds {
		if k.IsOfMap() {
			p.add(shardProblem, oneIf(slices.Contains(s.Problems, k.Code)), s.Name, k.Code, k.Severity)
		}
	}
}
