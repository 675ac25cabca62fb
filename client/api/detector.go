package api

import "time"

// Explanation says why the agent lists a member as alive, suspect, dead or left.
type Explanation struct {
	Member Member `json:"member"`
	// Reach is the result of this agent's last probe of the member; null if there was none.
	Reach *Reach `json:"reach"`
	// Steps are the observations that led to its state, oldest first. Dropped counts older ones
	// that are no longer known.
	Steps   []Step `json:"steps"`
	Dropped int    `json:"dropped"`
}

// Reach is the result of the last probe of a member.
type Reach struct {
	Time       time.Time `json:"time"`
	Path       string    `json:"path"` // direct, repeated, helper, stream, or empty if it did not answer
	RTTSeconds float64   `json:"rtt_seconds"`
}

// Step is one observation or statement about a member.
type Step struct {
	Time  time.Time `json:"time"`
	Last  time.Time `json:"last"`  // when the step came last, if it came several times in a row
	Times int       `json:"times"` // how often it came in a row
	Kind  string    `json:"kind"`  // such as probe-failed, member-accused, member-died
	Text  string    `json:"text"`  // the rest of a sentence about the member
	By    string    `json:"by,omitempty"`
	// ByName is the name of By, if it is known.
	ByName string `json:"by_name,omitempty"`
	// Path is how the member was reached, or how the statement came: direct, repeated,
	// helper, stream, witness, gossip.
	Path           string  `json:"path,omitempty"`
	Count          int     `json:"count,omitempty"`
	Total          int     `json:"total,omitempty"`
	ElapsedSeconds float64 `json:"elapsed_seconds,omitempty"`
	Reason         string  `json:"reason,omitempty"`
	Context        string  `json:"context,omitempty"` // which requests of an application
	Epoch          uint64  `json:"epoch,omitempty"`
	Incarnation    uint64  `json:"incarnation,omitempty"`
}

// Reachability tells which member could last reach which.
type Reachability struct {
	Rows []ReachRow `json:"rows"` // ordered by name
	// Silent are the live members that did not answer.
	Silent []string `json:"silent"`
}

// ReachRow has the results of the last probes of one member, by the name of the probed member:
// direct, repeated, helper, stream, or none if there was no answer. Members that it never probed
// are missing.
type ReachRow struct {
	From string            `json:"from"`
	To   map[string]string `json:"to"`
}

// Report is the outcome of an application's request to a member.
type Report struct {
	Member  string `json:"member"`  // name or ID
	Outcome string `json:"outcome"` // ok, slow or failing
	Context string `json:"context"` // which requests, up to 64 bytes
}

// RTT is the estimated round trip time of two members.
type RTT struct {
	From string `json:"from"` // names
	To   string `json:"to"`
	// Known is false while one of them has hardly measured anything.
	Known   bool    `json:"known"`
	Seconds float64 `json:"seconds"`
}

// CoordinateEntry is the coordinate of a member, in Consul's shape.
type CoordinateEntry struct {
	Node    string
	Segment string // always empty
	Coord   Coordinate
}

// Coordinate is a place in a space of round trip times, in seconds.
type Coordinate struct {
	Vec        []float64
	Error      float64
	Adjustment float64
	Height     float64
}

// CoordinateArea holds the coordinates of one zone, in Consul's shape.
type CoordinateArea struct {
	Datacenter  string
	AreaID      string
	Coordinates []CoordinateEntry
}
