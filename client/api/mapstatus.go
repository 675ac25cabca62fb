package api

// MapStatus is the state of a sharded map, as its members report it. It has none of the map's keys.
type MapStatus struct {
	Name string `json:"name"`
	// Settled is set if all running members have opened the map and serve, and all shards are available and where they belong. The map may still have problems.
	Settled bool `json:"settled"`
	// Summary says in a few words how far the map is, such as "settled" or "37 of 256 shards are moving".
	Summary string `json:"summary"`
	// Partial is set if a running member has not reported, or some shards have no owner. The numbers below then lack a part.
	Partial bool `json:"partial"`
	// Uncounted is set if no member has reported an available shard. Keys, FewestCopies and CallsPerSecond are then unknown. If Shards
	// is 0, no member has reported at all, and the other numbers are unknown too.
	Uncounted bool `json:"uncounted"`

	OfAgents       bool    `json:"of_agents"` // otherwise programs hold the map
	Cache          bool    `json:"cache"`
	Copies         int     `json:"copies"`        // that each key should have
	FewestCopies   int     `json:"fewest_copies"` // the least number of running copies of an available shard
	Keys           int     `json:"keys"`          // in the available shards, each counted once
	Bytes          int64   `json:"bytes"`         // the memory for all copies
	CallsPerSecond float64 `json:"calls_per_second"`

	// Loads and Bypasses are the sums of those of the members. Programs that are only connected to the map do not report theirs.
	Loads    uint64 `json:"loads"`
	Bypasses uint64 `json:"bypasses"`

	Shards      int `json:"shards"`
	Moving      int `json:"moving"`      // shards that are on their way to their members
	Unavailable int `json:"unavailable"` // shards of which no running member has a complete copy
	Lost        int `json:"lost"`        // shards that have gone on in the last hour, although they may lack writes

	Members  []MapMember  `json:"members"`  // ordered by name, then ID
	Problems []MapProblem `json:"problems"` // the critical ones first
}

// MapMember is a member that holds a share of a map, or that the map misses.
type MapMember struct {
	Name string `json:"name"`
	ID   string `json:"id"`
	Zone string `json:"zone,omitempty"`
	// State is "starting", "copying", "serving", "draining" or "leaving" for a member that has the map open. Otherwise it is "silent" if
	// the member has not answered, "dead", or "stopped" if it has stopped with copies on its disk. If its node runs, it is
	// "opening" until the member has joined the map, and "unopened" if it has closed the map or no longer opens it.
	State string `json:"state"`
	// Reported is set if the member has sent the numbers below.
	Reported bool `json:"reported"`
	Full     bool `json:"full"` // it refuses writes that add data
	Busy     bool `json:"busy"` // it serves far more calls than the others

	Keys           int     `json:"keys"`  // of which it has a copy
	Bytes          int64   `json:"bytes"` // the memory for these copies
	MaxBytes       int64   `json:"max_bytes"`
	DiskBytes      int64   `json:"disk_bytes"`
	CallsPerSecond float64 `json:"calls_per_second"` // that it has served in the last few seconds
	Owned          int     `json:"owned"`            // shards
	Moving         int     `json:"moving"`           // shards that it waits for, or still has to hand over

	// LimitCause is set if the memory of the member's process makes MaxBytes less than the map's own limit. It is text for people.
	LimitCause string `json:"limit_cause,omitempty"`

	// Loads counts the keys that the member has fetched from the source of a cache since it opened the map. Bypasses counts those among
	// them that have bypassed the cache, because it could not answer or could not store the value.
	Loads    uint64 `json:"loads"`
	Bypasses uint64 `json:"bypasses"`
}

// MapProblem is a fault that members of a map have at this moment. Unlike an [AgentProblem], it need not have lasted.
type MapProblem struct {
	Code     ProblemCode `json:"code"`
	Severity string      `json:"severity"`
	Members  []string    `json:"members"` // the names of those that have it
	Cause    string      `json:"cause"`
	Remedy   string      `json:"remedy"`
}

// MapLocation says which members should have a key of a map. The key need not exist.
type MapLocation struct {
	Shard   int       `json:"shard"`
	Members []MapHome `json:"members"` // the owner first
}

// MapHome is a member that should have a key.
type MapHome struct {
	Name    string `json:"name"`
	ID      string `json:"id"`
	Zone    string `json:"zone,omitempty"`
	Address string `json:"address"`
	Owner   bool   `json:"owner"` // it serves the key's calls; the others keep copies
}

// UnsettledMap is a map that has not settled since the start of an agent that holds it.
type UnsettledMap struct {
	Name  string `json:"name"`
	Cause string `json:"cause"`
	// ServedElsewhere is set if members that started before the agent have served the map ever since it found its cluster, as in a rolling restart.
	ServedElsewhere bool `json:"served_elsewhere"`
}

// MapRemoval asks agents to delete their files of a map that they no longer hold.
type MapRemoval struct {
	// Members are the IDs of those agents. Without any, nothing is deleted, and the response says which members have files.
	Members []string `json:"members,omitempty"`
}

// MapFiles says what one member has of a map.
type MapFiles struct {
	Member string `json:"member"`
	ID     string `json:"id"`
	State  string `json:"state"` // one of the constants below
	// Paths are the directories on the member's host, and Bytes the size of their files.
	Paths []string `json:"paths,omitempty"`
	Bytes int64    `json:"bytes"`
	Error string   `json:"error,omitempty"` // why it has failed
}

// The states of [MapFiles].
const (
	MapFilesHeld    = "held"    // the agent's settings name the map, or the member is a program, so the files stay
	MapFilesUnused  = "unused"  // they can be removed
	MapFilesRemoved = "removed" // this request has removed them
	MapFilesAway    = "away"    // the member is not running
	MapFilesFailed  = "failed"  // the agent has not answered, or cannot read or remove the files
)
