package core

import (
	"github.com/hearsay-gossip/hearsay/core/freshness"
	"github.com/hearsay-gossip/hearsay/core/route"
	"github.com/hearsay-gossip/hearsay/member"
)

// Freshness returns what this node knows of the age of its data.
func (m *Machine) Freshness() freshness.Status { return freshness.Status{Proven: member.Never} }

// MetaOverdue reports whether a member has published metadata that this node cannot get.
func (m *Machine) MetaOverdue(member.NodeID) bool { return false }

// BrokenPaths returns the faults that tests of the paths to live members have confirmed.
func (m *Machine) BrokenPaths() []route.Broken { return nil }
