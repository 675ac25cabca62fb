package api

import "time"

// MapsPath begins the paths of sharded maps. The name of a map follows.
const MapsPath = Prefix + "maps/"

// MapEntry is the state of a key of a sharded map.
type MapEntry struct {
	Key     Bytes     `json:"key"`
	Value   Bytes     `json:"value,omitzero"`
	Missing bool      `json:"missing,omitempty"` // only the watch of a key has such entries
	Expires time.Time `json:"expires,omitzero"`
	// ETag differs after each write of the key, and is the same at all agents. It includes its quotes.
	// The listings of release 0.12 have none, so package client gives their entries the ETag "unknown".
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

// MapChange is a line of the watch of a prefix. Unless Removed or Current is set, the entry was written.
type MapChange struct {
	Key     Bytes     `json:"key,omitzero"`
	Value   Bytes     `json:"value,omitzero"`
	Expires time.Time `json:"expires,omitzero"`
	ETag    string    `json:"etag,omitempty"`
	Removed bool      `json:"removed,omitempty"` // the key was deleted, or has expired
	Current bool      `json:"current,omitempty"` // the earlier lines had all present entries; this line has no key
}

// MapWritten is the response to a batch of writes.
type MapWritten struct {
	Written int `json:"written"` // without the lines that had expired
}

// MapDeleted is the response to the deletion of a prefix, or of all keys.
type MapDeleted struct {
	Deleted int `json:"deleted"`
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
	ReasonBadLine      Reason = "bad_line"     // 400: a line of a batch is malformed, or its key or value is too large
	ReasonMapClosed    Reason = "map_closed"   // 403: a program holds the map, and has not opened it with Exposed
	ReasonNoSum        Reason = "no_sum"       // 409: the value is no integer of 64 bits, or the sum would be none
	ReasonPrecondition Reason = "precondition" // 412: If-Match or If-None-Match does not hold
	ReasonUnavailable  Reason = "unavailable"  // 503: the members or disks that the key needs are out of reach
	ReasonTooOld       Reason = "too_old"      // 503: an owner runs a release that lacks the call
	ReasonUnknownMap   Reason = "unknown_map"  // 503, or 404 for its status: the agent knows of no member that holds or has held the map
	ReasonMapFull      Reason = "map_full"     // 507: a member has no room for the value
)
