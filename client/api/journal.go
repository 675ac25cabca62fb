package api

import "time"

// Journal is what has happened lately, as one agent has seen it. The dashboard shows it.
type Journal struct {
	// Since is when the agent began to record what happens to members.
	Since time.Time `json:"since"`
	// ChangesSince is when it began to record changes of services, metadata and keys, which it does only while its
	// dashboard is in use. It is zero until the agent has listed the latest writes and messages from before that.
	ChangesSince time.Time   `json:"changes_since,omitzero"`
	Discarded    bool        `json:"discarded,omitempty"` // older entries had to make room
	Entries      []Happening `json:"entries"`             // the newest first
}

// Happening is one entry of a [Journal]. Its kind is that of an [Event], or one of those below.
type Happening struct {
	ID       uint64    `json:"id"` // unique until the agent restarts
	Kind     string    `json:"kind"`
	Time     time.Time `json:"time"`
	Member   string    `json:"member,omitempty"` // name of the member that it is about, or that has written or sent it
	By       string    `json:"by,omitempty"`     // name of the accuser, or of the other member in a conflict
	Key      string    `json:"key,omitempty"`
	Topic    string    `json:"topic,omitempty"`
	Value    *Bytes    `json:"value,omitempty"` // the beginning of a value or a payload
	Service  string    `json:"service,omitempty"`
	Instance string    `json:"instance,omitempty"`
	Status   string    `json:"status,omitempty"`
	Reason   string    `json:"reason,omitempty"`
	Count    int       `json:"count,omitempty"`
}

// The kinds of a [Happening] that no [Event] has.
const (
	// KindKey begins the kinds about the KV store. The kind of a [Change] follows, as in "key-set".
	KindKey             = "key-"
	KindInstanceAdded   = "instance-added"
	KindInstanceChanged = "instance-changed" // its status
	KindInstanceRemoved = "instance-removed"
	KindServiceChanged  = "service-changed" // Count instances at once
)
