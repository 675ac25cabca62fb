package hearsay

import (
	"context"
	"encoding/binary"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Deleting the parts of a counter is not enough for a reset. A part holds its writer's total, so an addition that
// crosses the deletion brings that whole total back. A reset therefore first records the total that it has seen in an
// offset, which is subtracted whenever the part is there. The offset ends when the writer's next addition replaces it and
// the part with a new part, or when the reset finds that the part has not returned.

// offsetMark follows the key of a part in the key of its offset, so no other key comes between the two.
const offsetMark = "\x00"

// offsetLife is how long an offset stays if its part is not expected back, or after the TTL of that part. By default,
// members are forgotten after the same time.
const offsetLife = 72 * time.Hour

// Reset sets the counter to 0. Additions that have not reached this node yet may still count afterwards.
//
// If other nodes have added to the counter, Reset waits for the live members as [Facts.Confirm] does, whatever the terms.
// For each of those nodes that is out of reach, the counter keeps a small hidden entry.
func (c Counter) Reset(ctx context.Context) (Dot, error) {
	var offsets []*facts.Entry
	var first wire.Dot
	var missing []member.NodeID
	now := c.facts.Now()
	dot, err := c.facts.parts(ctx, "reset counter", c.key, func(p *partWriter) {
		first, missing = p.machine.SharedDot(), p.machine.Freshness().Missing
		parts := slices.DeleteFunc(p.held(counterMark), isOffset)
		for _, part := range parts {
			if writer := part.Dot().Origin; writer != first.Origin && p.isPartOf(part.Key(), writer) {
				p.putOffset(part.Key()+offsetMark, "\x00"+part.Value(), offsetTTL(part, now))
			}
		}
		p.remove(parts)
		offsets = p.held(counterMark)
	})
	if err == nil && len(offsets) > 0 {
		c.dropOffsets(ctx, offsets, first, missing)
	}
	return dot, err
}

// offsetTTL returns a TTL that outlasts a part, although its writer may extend that of the part; 0 if the part has none.
func offsetTTL(part *facts.Entry, now time.Time) time.Duration {
	if part.Expires() == 0 {
		return 0
	}
	return time.UnixMilli(int64(part.Expires())).Add(offsetLife).Sub(now)
}

// isPartOf reports whether a key is that of a part to which a node adds, or of its offset.
func (p *partWriter) isPartOf(key string, id member.NodeID) bool {
	return strings.HasPrefix(key, p.key+counterMark+string(id[:]))
}

// putOffset writes an offset. Like a deletion, that works in a full store.
func (p *partWriter) putOffset(key, value string, ttl time.Duration) {
	callers := p.facts
	p.facts.terms, p.facts.restores = Terms{TTL: ttl}, true
	p.put(key[len(p.key):], value)
	p.facts = callers
}

// dropOffsets waits for the additions that have crossed a reset, whose writes began at a dot. It then deletes the offsets
// whose writers have responded without bringing the part back. If such an addition may still be on its way, as after a
// partition, the offset expires instead. A writer that was missing when the reset began keeps its offset, because its
// response can overtake its older additions. The reset is in effect by then, so failures are not reported.
func (c Counter) dropOffsets(ctx context.Context, offsets []*facts.Entry, first wire.Dot, missing []member.NodeID) {
	f := c.facts.On(Terms{})
	lacking, err := f.Confirm(ctx)
	if err != nil {
		return
	}
	doubtful, checked := f.checkReach(ctx)
	_, _ = f.On(Terms{NoSync: true}).parts(ctx, "reset counter", c.key, func(p *partWriter) {
		unheard := slices.Concat(missing, p.machine.Freshness().Missing)
		for i := range lacking {
			unheard = append(unheard, lacking[i].ID)
		}
		for _, offset := range offsets {
			key, dot := offset.Key(), offset.Dot()
			isWriter := func(id member.NodeID) bool { return p.isPartOf(key, id) }
			isNew := dot.Origin == first.Origin && dot.Epoch == first.Epoch && dot.Seq >= first.Seq
			switch held := p.machine.Shared(key); {
			case held == nil || held.Dot() != dot: // its writer or another reset has dealt with it
			case p.machine.Shared(strings.TrimSuffix(key, offsetMark)) != nil || slices.ContainsFunc(unheard, isWriter):
			case isNew && checked && !doubtful:
				p.erase([]*facts.Entry{offset})
			case offset.Expires() == 0:
				p.putOffset(key, offset.Value(), offsetLife)
			}
		}
	})
}

// isOffset reports whether an entry is an offset. Its value is a part's value after a 0, so a
// release that knows no offsets takes it for a part that adds nothing.
func isOffset(e *facts.Entry) bool {
	at := strings.Index(e.Key(), partMark)
	return len(e.Value()) > 1 && e.Value()[0] == 0 && at > 0 && strings.HasPrefix(e.Key()[at:], counterMark)
}

// counting returns what a part adds to its counter, given the entry that follows it, or nil.
func counting(part, next *facts.Entry) int64 {
	if next == nil || !isOffset(next) || strings.TrimSuffix(next.Key(), offsetMark) != part.Key() {
		return partialSum(part)
	}
	seen, _ := binary.Varint([]byte(next.Value()[1:]))
	return partialSum(part) - seen
}
