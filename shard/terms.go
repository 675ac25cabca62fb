package shard

import (
	"fmt"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
)

// Forever is the TTL of a value that never expires. A write with this TTL removes the key's expiry, and ignores [Options.TTL].
const Forever time.Duration = message.Forever

// Terms are the conditions of a write.
type Terms struct {
	// TTL is how long the value lasts, by the clock of the key's owner. It may be [Forever], and 0 means [Options.TTL]. If both are 0,
	// a Put removes the key's expiry, while an Update or an operation keeps it. A write with a negative TTL fails with [hearsay.ErrTTL].
	TTL time.Duration
	// Expires is when the value expires, in place of a TTL. With a time that has passed, a write deletes its key. A write with both
	// Expires and a TTL fails with [hearsay.ErrTTL].
	Expires time.Time
}

// On returns the same map, whose writes have other terms. They apply to Put, PutIf, PutAll, Update, the operations that are declared on
// the result, and the keys that its reads load.
func (m *Map[V]) On(terms Terms) *Map[V] {
	on := *m
	on.terms = terms
	return &on
}

func (t Terms) expiry() (message.Expiry, error) {
	switch {
	case t.TTL < 0:
		return 0, hearsay.ErrTTL
	case t.Expires.IsZero():
		return message.After(t.TTL), nil
	case t.TTL != 0:
		return 0, fmt.Errorf("%w: the terms have both a TTL and Expires", hearsay.ErrTTL)
	}
	return message.At(message.Micros(t.Expires)), nil
}

// ofLoads returns the expiry of the keys that a read loads. Terms that are invalid do not make a read fail, and leave that to the owner.
func (t Terms) ofLoads() message.Expiry {
	expiry, _ := t.expiry()
	return expiry
}
