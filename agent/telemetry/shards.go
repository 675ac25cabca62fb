package telemetry

import "github.com/hearsay-gossip/hearsay"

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
)

func (p page) addShards(maps []hearsay.ShardStats) {
	for _, s := range maps {
		p.add(shardKeys, float64(s.Keys), s.Name)
		p.add(shardBytes, float64(s.Bytes), s.Name)
		p.add(shardLimit, float64(s.MaxBytes), s.Name)
		p.add(shardsMoving, float64(s.Moving), s.Name)
		p.add(shardsUnavailable, float64(s.Unavailable), s.Name)
		p.add(shardsInOneZone, float64(s.InOneZone), s.Name)
		p.add(shardDiskBytes, float64(s.DiskBytes), s.Name)
		p.add(shardEvictions, float64(s.Evictions), s.Name)
		p.add(shardsLost, float64(s.Lost), s.Name)
		p.add(shardMerges, float64(s.Merges), s.Name)
	}
}
