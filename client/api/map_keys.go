package api

import "time"

// MapsPath begins the paths of sharded maps. The name of a map follows.
const MapsPath = Prefix + "maps/"

// MapEntry is the state of a key of a sharded map.
type MapEntry struct {
	Key     Bytes     `json:"key"`
	Value   Bytes     `json:"value,omitzero"`
	Missing bool      `json:"missing,omitempty"` // only a watch has such entries
	Expires time.Time `json:"expires,omitzero"`
	// ETag differs after each write of the key, and is the same at all agents. It includes its quotes. Listings have none.
	ETag string `json:"etag,omitempty"`
	// Concurrent is 0, or the number of values that were written concurrently. Listings do not say.
	Concurrent int `json:"concurrent,omitempty"`
}

// MapListEnd is the last line of a listing. A listing without it is incomplete too.
type MapListEnd struct {
	Complete bool   `json:"complete"`
	Count    int    `json:"count"`            // of the lines before
	Next     Bytes  `json:"next,omitzero"`    // if the limit has cut the listing: the key to pass as after
	Error    string `json:"error,omitempty"`  // why it is incomplete otherwise
	Reason   Reason `json:"reason,omitempty"` // likewise
}

// Headers of the response with the value of a key of a map.
const (
	// ExpiresHeader says when the value expires, in the format of RFC 3339.
	ExpiresHeader = "X-Hearsay-Expires"
	// ConcurrentHeader has the number of values that were written concurrently, if there are several. The response has the latest.
	ConcurrentHeader = "X-Hearsay-Concurrent"
)

// The reasons for refusing a request for the keys of a map, besides [ReasonUnknownKey].
const (
	ReasonMapClosed    Reason = "map_closed"   // 403: a program holds the map, and has not opened it with Exposed
	ReasonPrecondition Reason = "precondition" // 412: If-Match or If-None-Match does not hold
	ReasonUnavailable  Reason = "unavailable"  // 503: the members or disks that the key needs are out of reach
	ReasonUnknownMap   Reason = "unknown_map"  // 503, or 404 for its status: the agent knows of no member that holds or has held the map
	ReasonMapFull      Reason = "map_full"     // 507: a member has no room for the value
)
