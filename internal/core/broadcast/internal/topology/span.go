package topology

import (
	"encoding/binary"
	"iter"

	"github.com/hearsay-gossip/hearsay/internal/core/draw"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// position returns the place of a member in the order of IDs.
func position(id member.NodeID) uint64 { return binary.BigEndian.Uint64(id[:8]) }

// inside reports whether a place in the order of IDs is in a span.
func inside(at uint64, span wire.Span) bool {
	return span.After == span.To || at-span.After-1 < span.To-span.After
}

// Within reports whether one span lies in another.
func Within(inner, outer wire.Span) bool {
	if outer.Zone != 0 && outer.Zone != inner.Zone {
		return false
	}
	if outer.After == outer.To {
		return true
	}
	if inner.After == inner.To {
		return false
	}
	return inner.After-outer.After <= inner.To-outer.After && inner.To-outer.After <= outer.To-outer.After
}

// choose returns a number below n. All nodes choose the same for a span and a stripe.
func choose(span wire.Span, stripe uint64, n int) int {
	return int(scramble(scramble(scramble(span.After)^span.To)^stripe) % uint64(n))
}

// scramble is one step of SplitMix64.
func scramble(x uint64) uint64 { return draw.Mix(x + 0x9e3779b97f4a7c15) }

// Whole returns the span of all IDs that begins after a member. It is limited to a zone, unless that is 0.
func Whole(id member.NodeID, zone wire.Zone) wire.Span {
	at := position(id)
	return wire.Span{After: at, To: at, Zone: zone}
}

// Around yields the parts of a span before and after one of its members, unless they are empty.
func Around(span wire.Span, id member.NodeID) iter.Seq[wire.Span] {
	return func(yield func(wire.Span) bool) {
		at := position(id)
		for _, part := range [...]wire.Span{{After: span.After, To: at - 1, Zone: span.Zone}, {After: at, To: span.To, Zone: span.Zone}} {
			if part.After != part.To && !yield(part) {
				return
			}
		}
	}
}
