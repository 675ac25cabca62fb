package sharding

import "github.com/hearsay-gossip/hearsay/member"

// MemberStatus has those fields of a member status that nodes outside the map read.
type MemberStatus struct {
	Epoch uint64
	Phase Phase
	Agent bool
	Cache bool
}

// HolderFact has those fields of a fact in [Namespace] that nodes outside the map read. The fact says that a member has keys of the
// map. Unlike a member status, it stays when the member leaves.
type HolderFact struct {
	Map   string
	ID    member.NodeID
	Disk  uint64 // 0 if the member has no files
	Agent bool
}

// Phase is how far a member has come. It has the numbers of the map's protocol.
type Phase uint8

// The phases.
const (
	Waiting Phase = iota
	Greeting
	Copying
	Serving
	Draining
	Leaving
	Gone
)

// StatusTopic returns the topic on which a member answers an empty request with its [Status], as JSON.
func StatusTopic(name string) string { return KeyPrefix + name + "/status" }

// LocateTopic returns the topic on which a member answers with a [Location], as JSON. The request is the position of a key on
// the ring as 8 bytes, big-endian, so that the key itself does not travel.
func LocateTopic(name string) string { return KeyPrefix + name + "/locate" }

// Location says which members should have a key.
type Location struct {
	Shard int
	Homes []member.NodeID // the owner first; empty while there is none
}

// Status is what one member says about its part of a map. It has no keys of the map.
type Status struct {
	Name           string
	Phase          Phase
	Cache          bool
	Shards, Copies int
	Layout         uint64 // equal at members that place the shards alike

	Keys, OwnedKeys            int
	Bytes, MaxBytes, DiskBytes int64
	LimitCause                 string  // set if the memory of the process makes MaxBytes less than the map's own limit
	Full                       bool    // it refuses writes that add data
	WasFull                    bool    // it has done so within the last five minutes
	Shortage                   string  // set if it does so because too few disks have room
	Scarcity                   string  // set if its own disk lacks room, or will soon
	CallsPerSecond             float64 // that it has served in the last few seconds
	Loads, Bypasses            uint64  // of a cache, since the member has opened it

	Owned int // shards
	// Unsettled are the shards that it does not know to have an owner and all their copies, and Unavailable those of its own of
	// which no reachable member has a complete copy. A member that is the first to return, and has yet to join, names all.
	Unsettled, Unavailable []int
	WaitsFor               string // for whom the unavailable shards wait, as text for people
	// LacksWritesOf names silent members that may have writes which the shards that it serves lack, as text for people.
	LacksWritesOf string
	// FewestCopies is the least number of running copies among the available shards that it owns; 0 if it owns none.
	// ExpectedCopies is Copies, unless the map has never had that many members.
	FewestCopies, ExpectedCopies int
	LostLately                   int // shards that it has begun to serve in the last hour, although they may lack writes

	Absent      []Absent // ordered by name
	DiskProblem string
	Stall       string // why its shards have stopped moving
}

// Absent is a member that does not run, and has neither handed all its copies over nor been given up.
type Absent struct {
	ID         member.NodeID
	Name, Zone string
}
