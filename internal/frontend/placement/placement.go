// Package placement lets package ring read zones and weights from a real or simulated node, without importing either.
//
// The public API cannot serve a hash ring well. MetaOf waits for the node, shows a later moment than the member list
// does, and returns the same for metadata that has not arrived as for metadata that does not exist.
package placement

import (
	"cmp"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// OffRingKey marks a member that is on a ring only if it publishes a weight.
const OffRingKey = wire.OffRingKey

// Keys are the keys of the metadata that place a member on a ring, together with the ring's grace period.
type Keys struct {
	Zone, Weight string
	Grace        time.Duration
}

// Values are a member's values for some [Keys]. A missing key has an empty value.
type Values struct {
	Zone, Weight string
	OffRing      bool // the member publishes [OffRingKey]
	// Kept is set only with a grace period. The member is then on the ring even if LiveMembers lacks it, as a suspect in Epoch.
	Kept  bool
	Epoch member.Epoch
}

// Read returns the values of a member, given a function that reads its metadata.
func (k Keys) Read(meta func(key string) []byte) Values {
	return Values{Zone: string(meta(k.Zone)), Weight: string(meta(k.Weight)), OffRing: len(meta(OffRingKey)) > 0}
}

// Or returns the metadata of v, and that of other where v has none.
func (v Values) Or(other Values) Values {
	return Values{Zone: cmp.Or(v.Zone, other.Zone), Weight: cmp.Or(v.Weight, other.Weight), OffRing: v.OffRing || other.OffRing}
}

// Table has the values of the members. It lacks a member until the member's first metadata has arrived, and keeps the
// earlier values of a member that is restarting. A table never changes.
type Table map[member.NodeID]Values

// Source is a node that keeps tables.
type Source interface {
	// Refresh makes the node keep the table for some keys, and brings that table up to date. It waits for the node.
	Refresh(Keys)
	// Table returns the latest table without waiting. It is nil if the node had failed before the first Refresh.
	Table(Keys) Table
	// Edition returns a number that changes whenever the member list or a table changes. It does not wait either.
	Edition() uint64
}

// Hook is embedded, under an unexported name, in the public types that have a [Source].
type Hook struct {
	owner  any
	source Source
}

// NewHook returns the hook for owner, which is a pointer to the value that embeds the hook.
func NewHook(owner any, s Source) Hook { return Hook{owner, s} }

func (h Hook) hook() Hook { return h }

// SourceOf returns the source of a node or of its Discovery. It returns nil for all other values. That includes a type
// that embeds a node, since such a type may have its own idea of the metadata.
func SourceOf(node any) Source {
	if n, hasHook := node.(interface{ hook() Hook }); hasHook && n.hook().owner == node {
		return n.hook().source
	}
	return nil
}
