// Package sharding has what a node and the maps of package shard must agree on.
package sharding

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/member"
)

// Namespace has the internal facts about maps.
const Namespace = "shard"

// KeyPrefix begins the keys of the metadata in which members describe their parts of maps.
const KeyPrefix = "shard/"

// Site is what a node offers a map.
type Site struct {
	DataDir string // empty if the node has none
	Owner   snapshot.Identity
	// Lineage changes if release 0.11 has run with the data directory, which has then not kept the files of maps up to date.
	Lineage uint64

	Started time.Time
	// ForgetAfter is how long the node counts a dead member.
	ForgetAfter time.Duration
	// IsRetired reports whether an operator has retired a member, at any node, since that member began an epoch.
	IsRetired func(id member.NodeID, epoch uint64) bool
}

// Access says whether agents may serve the keys of a map to their clients.
type Access uint8

// The kinds of access. Members that are suspected count as holders.
const (
	Unheld   Access = iota // there are no holders
	Closed                 // programs hold the map, and some do not expose it
	Exposed                // programs hold it, and all expose it
	OfAgents               // agents hold it
)
