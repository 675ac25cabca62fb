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
// offset, which is subtracted whenever the part is there. The offset is deleted once the part cannot return.

// offsetMark follows the key of a part in the key of its offset, so no other key comes between the two.
const offsetMark = "\x00"

// offsetMargin is how long an offset outlasts a part with a TTL. The writer can extend that TTL until it has the
// offset, so this is the longest partition that such a reset survives.
const offsetMargin = 72 * time.Hour

// Reset sets the counter to 0. Additions that have not reached this node yet may still count afterwards.
//
// If other nodes have added to the counter, Reset waits for them as [Facts.Confirm] does, and then frees the space that
// the counter takes. A node that is adding or out of reach keeps a small entry until the next reset.
func (c Counter) Reset(ctx context.Context) (Dot, error) {
	var offsets []*facts.Entry
	now := c.facts.Now()
	dot, err := c.facts.parts(ctx, "reset counter", c.key, func(p *partWriter) {
		parts := slices.DeleteFunc(p.held(counterMark), isOffset)
		for _, part := range parts {
			p.offset(part, now)
		}
		p.remove(parts)
		offsets = p.held(counterMark)
	})
	if err == nil && len(offsets) > 0 {
		c.dropOffsets(ctx, offsets)
	}
	return dot, err
}

// offset writes the offset of a part, if another node may still add to that part.
func (p *partWriter) offset(part *facts.Entry, now time.Time) {
	name, writer := part.Key()[len(p.key):], part.Dot().Origin
	if writer == p.machine.SharedDot().Origin || !strings.HasPrefix(name, counterMark+string(writer[:])) {
		return
	}
	callers := p.facts
	p.facts.terms, p.facts.restores = Terms{}, true // a reset must work in a full store, as a deletion does
	if part.Expires() != 0 {
		p.facts.terms.TTL = time.UnixMilli(int64(part.Expires())).Add(offsetMargin).Sub(now)
	}
	p.put(name+offsetMark, "\x00"+part.Value())
	p.facts = callers
}

// dropOffsets deletes those of the offsets whose parts cannot return: the writer has the deletion, and no later addition
// has arrived from it. An offset that stays does no harm, so failures are not reported.
func (c Counter) dropOffsets(ctx context.Context, offsets []*facts.Entry) {
	f := c.facts.On(Terms{})
	if lacking, err := f.Confirm(ctx); err != nil || len(lacking) > 0 {
		return
	}
	if doubtful, checked := f.checkReach(ctx); doubtful || !checked {
		return
	}
	_, _ = f.On(Terms{NoSync: true}).parts(ctx, "reset counter", c.key, func(p *partWriter) {
		missing := p.machine.Freshness().Missing
		p.erase(slices.DeleteFunc(offsets, func(offset *facts.Entry) bool {
			part := strings.TrimSuffix(offset.Key(), offsetMark)
			isWriter := func(id member.NodeID) bool { return strings.HasPrefix(part, p.key+counterMark+string(id[:])) }
			return p.machine.Shared(part) != nil || slices.ContainsFunc(missing, isWriter)
		}))
	})
}

// isOffset reports whether an entry of a counter is an offset. Its value is a part's value after a 0, so a
// release that knows no offsets takes it for a part that adds nothing.
func isOffset(e *facts.Entry) bool { return len(e.Value()) > 1 && e.Value()[0] == 0 }

// counting returns what a part adds to its counter, given the entry that follows it, or nil.
func counting(part, next *facts.Entry) int64 {
	if next == nil || !isOffset(next) || strings.TrimSuffix(next.Key(), offsetMark) != part.Key() {
		return partialSum(part)
	}
	seen, _ := binary.Varint([]byte(next.Value()[1:]))
	return partialSum(part) - seen
}
