package telemetry

import "github.com/hearsay-gossip/hearsay"

var (
	shardKeys         = desc("shard_keys", "Keys of a sharded map of which this node has a copy.", "map")
	shardBytes        = desc("shard_bytes", "Memory for this node's copies of a sharded map.", "map")
	shardLimit        = desc("shard_limit_bytes", "Memory at which this node refuses writes that add to a sharded map.", "map")
	shardsMoving      = desc("shard_moving", "Shards that this node does not know to have an owner and all their copies.", "map")
	shardsUnavailable = desc("shard_unavailable", "Shards of this node of which no reachable member has a complete copy.", "map")
	shardsLost        = desc("shard_lost_total", "Shards that this node has started anew, because all their copies were gone.", "map")
	shardMerges       = desc("shard_merges_total", "Reads of a sharded map that have merged concurrent values.", "map")
)

func (p page) addShards(maps []hearsay.ShardStats) {
	for _, s := range maps {
		p.add(shardKeys, float64(s.Keys), s.Name)
		p.add(shardBytes, float64(s.Bytes), s.Name)
		p.add(shardLimit, float64(s.MaxBytes), s.Name)
		p.add(shardsMoving, float64(s.Moving), s.Name)
		p.add(shardsUnavailable, float64(s.Unavailable), s.Name)
		p.add(shardsLost, float64(s.Lost), s.Name)
		p.add(shardMerges, float64(s.Merges), s.Name)
	}
}
