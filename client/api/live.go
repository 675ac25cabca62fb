package api

import "time"

// The stream /v1/hearsay/live feeds the dashboard, at a rate that does not depend on the size of
// the cluster. Its events are named members, pulse and rumors.

// LiveMembers are members that are new or have changed since the stream last reported them.
type LiveMembers struct {
	Members []Member `json:"members"`
	Gone    []string `json:"gone"` // IDs of members that are no longer listed
	More    int      `json:"more"` // changed members that the next events bring
}

// Pulse has the counters of the agent at a moment.
type Pulse struct {
	Time  time.Time `json:"time"`
	Info  Info      `json:"info"`
	Stats Stats     `json:"stats"`
	Lag   Lag       `json:"lag"` // without the members
	// Hides has those of node, service, key and event of which the reader's token may not read all.
	Hides []string `json:"hides,omitempty"`
}

// Rumors are some of the messages that have reached the agent since the last event.
type Rumors struct {
	Rumors []Rumor `json:"rumors"`
	More   int     `json:"more"` // others that came in that time
}

// Rumor is one message, without its payload.
type Rumor struct {
	Topic  string `json:"topic"`
	Origin string `json:"origin"` // ID of the member that published it
	Hops   int    `json:"hops"`   // how many times it was passed on
}

// ServiceSummary counts the instances of a service by status.
type ServiceSummary struct {
	Name        string   `json:"name"`
	Tags        []string `json:"tags"` // of all instances
	Passing     int      `json:"passing"`
	Warning     int      `json:"warning"`
	Critical    int      `json:"critical"`
	Maintenance int      `json:"maintenance"`
	// Lost instances are on nodes that are dead or unreachable. LastResort instances are doubtful,
	// and offered only because no other passes. Neither are among the counts above.
	Lost       int `json:"lost"`
	LastResort int `json:"last_resort"`
}

// ServiceInstance is an instance with its effective status, which follows from its node, its checks
// and its maintenance mode.
type ServiceInstance struct {
	ID      string            `json:"id"`
	Node    string            `json:"node"`
	Address string            `json:"address"` // host:port
	Tags    []string          `json:"tags"`
	Meta    map[string]string `json:"meta"`
	Status  string            `json:"status"`
	Reason  string            `json:"reason"` // which check is worst and what it found; empty if all pass
	Held    bool              `json:"held"`   // offered only as a last resort; Reason says why
	Lost    bool              `json:"lost"`   // critical, since its node is dead or unreachable, or left with the last instance
	Left    bool              `json:"left"`   // lost, and no longer registered: its node has left the cluster
}
