package core

import (
	"time"

	"github.com/hearsay-gossip/hearsay/core/broadcast"
	"github.com/hearsay-gossip/hearsay/core/facts"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// Lag is how far this node and others are behind each other with shared facts, as
// far as this node knows.
type Lag struct {
	// Root is the hash of what the keys hold. Nodes with the same root hold the same values.
	Root uint64
	// LoadingUntil is in the future while this node, which has started without facts, gets those
	// of a member.
	LoadingUntil Time
	// Writes is how many writes of this node some live member may lack. The first of them was
	// made at Oldest.
	Writes int
	Oldest Time
	// Spread has how long each write of this node took until all live members were known to
	// have it.
	Spread broadcast.Histogram
	// Members are the live members without this node.
	Members []MemberLag
}

// MemberLag is a member in a [Lag].
type MemberLag struct {
	ID member.NodeID
	// InStep is when it last knew the same writes as this node; 0: never.
	InStep Time
	// Apart is for how long both have differed while neither changed. Anti-entropy should have
	// removed such a difference within seconds. 0: they agree, or the difference is new.
	Apart time.Duration
	// Missing is how many writes it is known to have made that are not here.
	Missing uint64
}

// Lag returns the present lag.
func (m *Machine) Lag() Lag {
	roots, _ := m.facts.Roots()
	l := Lag{Root: roots.Content, LoadingUntil: m.facts.LoadingUntil(), Spread: m.confirm.Spread()}
	for i := 1; i < m.swim.Len(); i++ {
		if v := m.swim.Member(i); !v.Claim.State.Gone() {
			lag := MemberLag{ID: v.ID}
			lag.InStep, lag.Apart = m.confirm.Agreement(v.ID)
			lag.Missing = m.facts.Missing(v.ID, v.Claim.Epoch, wire.Start(v.Record.Anchor(), v.Claim.Epoch))
			l.Members = append(l.Members, lag)
		}
	}
	if len(l.Members) > 0 {
		l.Writes, l.Oldest = m.confirm.Uncovered()
	}
	return l
}

// Coming returns which member is sending writes of shared facts to this node, and about how many more.
func (m *Machine) Coming(now Time) (from member.NodeID, writes uint64) { return m.facts.Coming(now) }

// Spreading returns how many writes of this node are on their way. Unlike [Machine.Lag], it does
// not count older writes that a member lacks because it has just joined or returned.
func (m *Machine) Spreading() int { return m.confirm.Spreading() }

// InStep returns how long ago a member last knew the same writes of shared facts as this node. It
// returns 0 if there are no shared facts or no other live members.
func (m *Machine) InStep(now Time) time.Duration {
	if _, any := m.facts.Roots(); !any || m.swim.Live() < 2 {
		return 0
	}
	return now.Sub(m.confirm.LastAgreement())
}

// SharedStats returns the statistics of the store of shared facts.
func (m *Machine) SharedStats() facts.Stats { return m.facts.Stats() }
