package api

import "time"

// RingKey is one of the keys that seal the traffic of a cluster. No answer contains a key itself.
type RingKey struct {
	ID string `json:"id"`
	// State is "installed" if members accept the key but do not seal with it yet, "primary" if they
	// seal with it, and "retiring" if another key has replaced it.
	State string `json:"state"`
	// Since is when the key was put to use last, if it was replaced or took the place of another.
	Since *time.Time `json:"since,omitempty"`
}

// RingRequest asks for a step of a key rotation.
type RingRequest struct {
	ID string `json:"id,omitempty"` // of the key; to install, empty means a new one
	// Without names members, by name or ID, that the step leaves out.
	Without []string `json:"without,omitempty"`
}

// RingStep says how far such a step has come.
type RingStep struct {
	ID string `json:"id"`
	// Confirmed are the names of members that have taken it.
	Confirmed []string      `json:"confirmed"`
	Missing   []RingMissing `json:"missing"`
}

// RingMissing is a member that has not taken a step.
type RingMissing struct {
	Member string `json:"member"` // name
	ID     string `json:"id"`
	State  string `json:"state"`
	Reason string `json:"reason"`
}

// RingStatus says which member has which keys.
type RingStatus struct {
	Keys    []RingKey    `json:"keys"` // of this agent
	Members []RingMember `json:"members"`
	// Lacks is the ID of the key that the cluster uses and this agent does not have: it was
	// away while the key came into use.
	Lacks   string `json:"lacks,omitempty"`
	Problem string `json:"problem,omitempty"` // why this agent's last step failed
}

// RingMember is a member with its keys, the sealing key first. It has none if it takes no part in
// rotations, or if this agent has never heard of its keys.
type RingMember struct {
	Member  string   `json:"member"` // name
	ID      string   `json:"id"`
	State   string   `json:"state"`
	Keys    []string `json:"keys"`
	Problem string   `json:"problem,omitempty"`
}
