package dns

import (
	miekg "github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
)

// StoreAge says how current the KV store is, which holds the external nodes.
type StoreAge uint8

const (
	// StoreCurrent affects no answer.
	StoreCurrent StoreAge = iota
	// StoreStale marks the answers that rely on the store.
	StoreStale
	// StoreTooOld also fails the answers that need it.
	StoreTooOld
)

func (c *Config) storeAge() StoreAge {
	if c.StoreAge == nil {
		return StoreCurrent
	}
	return c.StoreAge()
}

// judge marks or fails the result of a lookup in this datacenter if it relies on a stale store.
//
// A name that exists counts as found, even if it has no record of the type that was asked for. Otherwise the AAAA query
// that clients send with each A query would fail for the services of survivors.
func (r *records) judge(f *found, age StoreAge) {
	if age == StoreCurrent || f.topic == (catalog.Topic{}) {
		return
	}
	reliance := r.cfg.Catalog.Reliance(f.topic, !f.exists)
	f.stale = reliance >= services.UsesStore
	if reliance == services.NeedsStore && age == StoreTooOld {
		*f = found{failed: true}
	}
}

// markStale adds an Extended DNS Error (RFC 8914) that calls an answer stale, if the client has used EDNS.
func markStale(m *miekg.Msg, exists bool) {
	code := miekg.ExtendedErrorCodeStaleAnswer
	if !exists {
		code = miekg.ExtendedErrorCodeStaleNXDOMAINAnswer
	}
	if opt := m.IsEdns0(); opt != nil {
		opt.Option = append(opt.Option, &miekg.EDNS0_EDE{InfoCode: code})
	}
}
