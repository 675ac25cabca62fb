package api

import "time"

// Timeline is what has happened in the cluster, as one agent has seen it.
type Timeline struct {
	// Since is how far back the agent's records go.
	Since time.Time `json:"since"`
	// CompleteSince is the end of the last gap in them, which is usually when the agent started.
	CompleteSince time.Time `json:"complete_since"`
	// Revision is for ?after= of the next request, which then returns only new and changed entries.
	Revision uint64 `json:"revision"`
	// More is set if older entries were left out because of the limit.
	More bool `json:"more,omitempty"`
	// Hides has the kinds of objects of which the token may not read all, such as "key".
	Hides   []string        `json:"hides,omitempty"`
	Entries []TimelineEntry `json:"entries"` // the oldest first
}

// TimelineEntry is one change, or a summary of many. Its kind is that of an [Event], or one of those below.
type TimelineEntry struct {
	// ID is unique at one agent. A summary keeps its ID while it grows.
	ID uint64 `json:"id"`
	// Time is when the agent noticed the change. For a write of a key, it is by the clock of the writer. If the agent
	// has heard late of a member's death or leave, it is the time of that event itself.
	Time time.Time `json:"time"`
	Kind string    `json:"kind"`
	// Text describes the entry to people. It may contain terminal escapes.
	Text string `json:"text,omitempty"`
	// Changes is set for a summary, whose other fields are those of the last change. First is the time of the first.
	Changes int       `json:"changes,omitempty"`
	First   time.Time `json:"first,omitzero"`

	Member   string `json:"member,omitempty"` // name of the node that it is about, or of the writer
	By       string `json:"by,omitempty"`     // name of the accuser, or of the other member in a conflict
	Key      string `json:"key,omitempty"`
	Topic    string `json:"topic,omitempty"`
	Service  string `json:"service,omitempty"`
	Instance string `json:"instance,omitempty"` // the ID of the service
	Check    string `json:"check,omitempty"`    // its ID
	Problem  string `json:"problem,omitempty"`  // its code
	Status   string `json:"status,omitempty"`   // of a check, or the severity of a problem
	// Detail is one line: the output of a check, a reason, or the cause of a problem.
	Detail string `json:"detail,omitempty"`
	Count  int    `json:"count,omitempty"` // as in an Event
}

// The kinds of a [TimelineEntry] that no [Event] has.
const (
	// KindKey begins the kinds about one key of the KV store. The kind of a [Change] follows, as in "key-set".
	KindKey              = "key-"
	KindServiceAdded     = "service-added"
	KindServiceUpdated   = "service-updated"
	KindServiceRemoved   = "service-removed"
	KindServiceDown      = "service-down"     // its node has died
	KindServiceInDoubt   = "service-in-doubt" // its node is unreachable, or its changes do not arrive
	KindServiceBack      = "service-back"     // after either of these
	KindCheckChanged     = "check-changed"
	KindCheckRemoved     = "check-removed"
	KindMaintenanceBegan = "maintenance-began"
	KindMaintenanceEnded = "maintenance-ended"
	KindProblemBegan     = "problem-began"
	KindProblemEnded     = "problem-ended"
	KindAgentStarted     = "agent-started" // First is the last record of the run before
	KindAgentStopped     = "agent-stopped"
	KindGap              = "gap" // entries from First to Time may be missing

	// These summarize changes of several objects. They name a member only if all the changes have the same.
	KindKeysChanged     = "keys-changed"     // Key is a prefix of all the keys
	KindServicesChanged = "services-changed" // Service is set if all belong to one service
	KindMembersChanged  = "members-changed"  // also their metadata and problems
)

// CheckSince says since when a check has had its status. If the agent has not seen that change, it may have been earlier.
type CheckSince struct {
	Node   string    `json:"node"`
	Check  string    `json:"check"` // its ID
	Status string    `json:"status"`
	Since  time.Time `json:"since"`
}

// KVHistory is the changes that an agent knows of one key, or of all keys that begin with Key. The latter have no values.
type KVHistory struct {
	Key string `json:"key"`
	// Since and CompleteSince are those of the [Timeline].
	Since         time.Time `json:"since"`
	CompleteSince time.Time `json:"complete_since"`
	// KeepsValues is set if the key is below a prefix of the agent's setting kv-history. ShowsValues is set if the
	// client may also write the key, and therefore gets those values.
	KeepsValues bool       `json:"keeps_values"`
	ShowsValues bool       `json:"shows_values"`
	More        bool       `json:"more,omitempty"` // older changes were left out
	Changes     []KVChange `json:"changes"`        // the oldest first
}

// KVChange is one change of a key, or a summary of many.
type KVChange struct {
	Key  string    `json:"key,omitempty"` // empty in a summary of a prefix
	Time time.Time `json:"time"`
	// Kind is that of a [Change], or [KindKeysChanged] for a summary of a prefix, which may include the key.
	Kind    string    `json:"kind"`
	Prefix  string    `json:"prefix,omitempty"`
	Changes int       `json:"changes,omitempty"` // as in a TimelineEntry
	First   time.Time `json:"first,omitzero"`
	Writer  string    `json:"writer,omitempty"` // its name, unless the token may not read that node
	// Accessor identifies the token of the request. Only the agent that took the write knows it.
	Accessor string `json:"accessor,omitempty"`
	Current  bool   `json:"current,omitempty"` // the key has this value now
	Value    *Bytes `json:"value,omitempty"`
	Flags    uint64 `json:"flags,omitempty"` // set only with a value
}

// KVUndoRequest names the key whose previous value is to be written again.
type KVUndoRequest struct {
	Key string `json:"key"`
}

// KVUndeleteRequest selects deleted keys: those that the last deletion below a prefix has removed.
type KVUndeleteRequest struct {
	Prefix string `json:"prefix"`
	// Since and Until select all deletions of a time instead. Each is a time in RFC 3339, or a duration such as "20m".
	Since string `json:"since,omitempty"`
	Until string `json:"until,omitempty"`
	// Plan is that of an earlier response to the same request, and has its keys restored. Without it, nothing is written.
	Plan string `json:"plan,omitempty"`
}

// KVUndeletion is the deleted keys that a [KVUndeleteRequest] selects.
type KVUndeletion struct {
	// Plan identifies the values that can be restored. It is empty if there are none.
	Plan string `json:"plan,omitempty"`
	// Keys has the selected keys that have no value now, in their order. It is empty once the plan is carried out.
	// Outside the prefixes of the agent's setting kv-history, a prefix with an asterisk may stand for many keys.
	Keys []KVDeletedKey `json:"keys,omitempty"`
	// Restored is how many keys were written.
	Restored int `json:"restored"`
	// Rewritten is how many more of the selected keys have got a value since their deletion. They are left alone.
	Rewritten int `json:"rewritten"`
	// Lost is how many values of these deletions the agent has dropped for lack of room. Their keys are not known.
	Lost int `json:"lost"`
	// Others is how many keys below the prefix were removed by deletions that are not selected.
	Others int `json:"others"`
}

// KVDeletedKey is a key with its deletion.
type KVDeletedKey struct {
	Key    string    `json:"key"`
	Time   time.Time `json:"time"`
	Writer string    `json:"writer,omitempty"` // as in a KVChange
	// Problem says why the value cannot be restored; empty if it can.
	Problem string `json:"problem,omitempty"`
}
