package hearsay

import (
	"context"
	"encoding/binary"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/member"
)

// Deleting the parts of a counter is not enough for a reset. A part holds its writer's total, so an addition that
// crosses the deletion brings that whole total back. A reset therefore first records the total that it has seen in an
// offset, which is subtracted whenever the part is there. An offset ends in one of three ways:
//
//   - The reset deletes it once the part cannot return.
//   - The writer's next addition replaces the part and the offset with a new part.
//   - It expires, if the reset could not find out what has become of the part.

// offsetMark follows the key of a part in the key of its offset, so no other key comes between the two.
const offsetMark = "\x00"

// offsetLife is how long an offset waits for its part, after any TTL of that part. By default, members are forgotten
// after the same time.
const offsetLife = 72 * time.Hour

// Reset sets the counter to 0. Additions that have not reached this node yet may still count afterwards.
//
// If other nodes have added to the counter, Reset waits for the live members as [Facts.Confirm] does, whatever the terms.
// While a member is out of reach, the counter keeps a small hidden entry for each of those nodes for three days.
func (c Counter) Reset(ctx context.Context) (Dot, error) {
	var offsets []*facts.Entry
	now := c.facts.Now()
	dot, err := c.facts.parts(ctx, "reset counter", c.key, func(p *partWriter) {
		parts := slices.DeleteFunc(p.held(counterMark), isOffset)
		for _, part := range parts {
			if writer := part.Dot().Origin; writer != p.machine.SharedDot().Origin && p.isPartOf(part.Key(), writer) {
				p.putOffset(part.Key()+offsetMark, "\x00"+part.Value(), offsetLife+remaining(part, now))
			}
		}
		p.remove(parts)
		offsets = p.held(counterMark)
	})
	if err == nil && len(offsets) > 0 {
		c.settle(ctx, offsets)
	}
	return dot, err
}

// remaining returns the rest of an entry's TTL, or 0 if it has none.
func remaining(e *facts.Entry, now time.Time) time.Duration {
	return max(time.UnixMilli(int64(e.Expires())).Sub(now), 0)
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

// settle waits for the additions that have crossed a reset. It then makes an offset permanent if its part is back for good,
// and deletes it if the part cannot return. The reset is in effect by then, so failures are not reported.
func (c Counter) settle(ctx context.Context, offsets []*facts.Entry) {
	f := c.facts.On(Terms{})
	lacking, err := f.Confirm(ctx)
	doubtful, checked := f.checkReach(ctx)
	heardAll := err == nil && len(lacking) == 0 && checked && !doubtful
	_, _ = f.On(Terms{NoSync: true}).parts(ctx, "reset counter", c.key, func(p *partWriter) {
		missing := p.machine.Freshness().Missing
		for _, offset := range offsets {
			key := offset.Key()
			part, held := p.machine.Shared(strings.TrimSuffix(key, offsetMark)), p.machine.Shared(key)
			switch {
			case held == nil || held.Dot() != offset.Dot(): // its writer or another reset has dealt with it
			case part != nil && part.Expires() == 0:
				p.putOffset(key, offset.Value(), 0)
			case part == nil && heardAll && !slices.ContainsFunc(missing, func(id member.NodeID) bool { return p.isPartOf(key, id) }):
				p.erase([]*facts.Entry{offset})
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
