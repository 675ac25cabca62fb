package api

import "time"

// Kinds of events beside those of package hearsay.
const (
	// KindMessage: Message was delivered.
	KindMessage = "message"
	// KindLagged: Count messages were lost here because the reader was slow. For a reader that comes back, Count is 1
	// and stands for any number. After a restart of the agent that may be none.
	KindLagged = "lagged"
	// KindMissed: Count messages of Message's origin did not come, and no member has them
	// any more.
	KindMissed = "missed"
)

// Message is something that a member told all others.
type Message struct {
	ID         string    `json:"id,omitempty"` // the same on every node
	Topic      string    `json:"topic,omitempty"`
	Payload    *Bytes    `json:"payload,omitempty"`
	Ordered    bool      `json:"ordered,omitempty"`
	Origin     string    `json:"origin"` // ID of the member that published it
	OriginName string    `json:"origin_name"`
	Epoch      uint64    `json:"epoch"`
	Seq        uint64    `json:"seq,omitempty"` // counts the origin's messages in the epoch
	Hops       int       `json:"hops"`          // times it was passed on; 0: published by this agent
	Time       time.Time `json:"time"`
}

// SendReport says how many members have a message.
type SendReport struct {
	ID             string  `json:"id"`
	Reached        int     `json:"reached"` // members that have it, the agent included
	Live           int     `json:"live"`    // members that were live when it was published
	ElapsedSeconds float64 `json:"elapsed_seconds"`
	Done           bool    `json:"done"` // no more news will come
	// Matched is how many live members the filter is for, as far as the agent knows;
	// nil without a filter.
	Matched *int `json:"matched,omitempty"`
	// Stale is set if the agent is stale, so that Live may leave out running members. It has the cause; see
	// [StaleHeader]. It is empty for a message to members that are all named.
	Stale string `json:"stale,omitempty"`
}

// SizeHeader has the largest payload of a message in bytes. It is set on answers to messages that
// were too large.
const SizeHeader = "X-Hearsay-Size-Max"

// Filter says which members a message or query is for; empty: all. One of Names, all of Tags, and
// Zone must match. Names and values may hold the wildcard *. Tags and zone are metadata of the
// member.
type Filter struct {
	Names []string          `json:"names,omitempty"`
	Tags  map[string]string `json:"tags,omitempty"`
	Zone  string            `json:"zone,omitempty"`
}

// QueryRequest is a question to members.
type QueryRequest struct {
	Topic          string  `json:"topic"`
	Payload        Bytes   `json:"payload"`
	Filter         Filter  `json:"filter"`
	TimeoutSeconds float64 `json:"timeout_seconds,omitempty"` // default 5
	WantAck        bool    `json:"want_ack,omitempty"`
}

// Answer is what one member answered.
type Answer struct {
	ID             string  `json:"id"`
	Name           string  `json:"name"`
	Payload        Bytes   `json:"payload"`
	ElapsedSeconds float64 `json:"elapsed_seconds"` // since the query
	Lagged         int     `json:"lagged,omitempty"`
}

// QueryStats says how many members a query reached, and how many answered.
type QueryStats struct {
	Live           int     `json:"live"`
	Reached        int     `json:"reached"` // includes members that do not match the filter
	Acks           int     `json:"acks"`
	Answers        int     `json:"answers"`
	ElapsedSeconds float64 `json:"elapsed_seconds"`
	Matched        *int    `json:"matched,omitempty"` // as in SendReport
}

// QueryNews is one event of the stream that answers a query: an answer, or at
// the end the stats.
type QueryNews struct {
	Answer *Answer     `json:"answer,omitempty"`
	Stats  *QueryStats `json:"stats,omitempty"`
}

// Question is a query that this agent's node is asked.
type Question struct {
	ID          string    `json:"id"` // names it in the path of an answer
	Topic       string    `json:"topic"`
	Payload     Bytes     `json:"payload"`
	Asker       string    `json:"asker"`
	AskerName   string    `json:"asker_name"`
	Deadline    time.Time `json:"deadline"`
	SecondsLeft float64   `json:"seconds_left"`
	Lagged      int       `json:"lagged,omitempty"` // number of queries that were lost here; all else is empty
}

// UserEvent is a message in the shape of Consul's interface.
type UserEvent struct {
	ID            string
	Name          string
	Payload       []byte // null when empty
	NodeFilter    string
	ServiceFilter string
	TagFilter     string
	Version       int
	LTime         uint64
}
