package driver

import (
	"slices"
	"sync/atomic"

	"github.com/hearsay-gossip/hearsay/core"
	"github.com/hearsay-gossip/hearsay/core/freshness"
	"github.com/hearsay-gossip/hearsay/view"
)

// publishedFreshness lets readers tell the age of the data without asking the loop, which may hang.
// The time of the last evidence changes every second. It is kept apart, so that an idle node
// allocates nothing.
type publishedFreshness struct {
	proven, metaProven atomic.Int64
	rest               atomic.Pointer[freshness.Status]
}

// publishFreshness must follow the publication of the facts that it speaks of.
func (l *Loop) publishFreshness() {
	p, s := &l.driver.freshness, l.Machine.Freshness()
	p.proven.Store(int64(s.Proven))
	p.metaProven.Store(int64(s.Meta.Proven))
	old := p.rest.Load()
	if old == nil || old.Cause != s.Cause || old.Meta.Cause != s.Meta.Cause || old.Apart != s.Apart || old.Unsent != s.Unsent ||
		!slices.Equal(old.Missing, s.Missing) || !slices.Equal(old.Behind, s.Behind) || !slices.Equal(old.Unmet, s.Unmet) {
		p.rest.Store(new(s))
	}
}

// Apart reports whether the node may be on the smaller side of a partition.
func (d *Driver) Apart() bool {
	s := d.freshness.rest.Load()
	return s != nil && s.Apart
}

// Freshness says how old the data of the node may be.
func (d *Driver) Freshness() view.Freshness {
	unknown := freshness.Proof{Cause: freshness.NeverSynced}
	s := freshness.Status{Proof: unknown, Meta: unknown}
	if published := d.freshness.rest.Load(); published != nil {
		s = *published
	}
	s.Proven, s.Meta.Proven = core.Time(d.freshness.proven.Load()), core.Time(d.freshness.metaProven.Load())
	if p := d.published.Load(); p != nil {
		s.Disordered = p.disordered
	}
	return view.FreshnessAt(d.Now(), s)
}
