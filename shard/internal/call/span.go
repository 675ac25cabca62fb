package call

import (
	"context"
	"errors"

	"github.com/hearsay-gossip/hearsay/shard/internal/field"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/pace"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
	"github.com/hearsay-gossip/hearsay/shard/internal/roster"
)

// errRegroup means that the shards of a request no longer have one owner that takes such requests.
var errRegroup = errors.New("the shards have moved")

// singlesAtOnce is how many calls for single shards take the place of one request to an owner of release 0.12 at a time.
const singlesAtOnce = 8

// spanner does some work for many shards. Its functions may run concurrently.
type spanner struct {
	// many does it for the shards of one owner, with [Caller.doSpan], and returns the error of that.
	many func(ctx context.Context, shards []int) error
	// one does it for a single shard, with the calls that release 0.12 knows.
	one func(ctx context.Context, shard int) error
}

// span does some work for each of some shards once, with one request to each owner. If shards move before their owner has answered, it
// groups those again. It returns the first error.
func (c *Caller) span(ctx context.Context, shards []int, work spanner) error {
	view := c.Roster.View()
	var groups [][]int
	groupOf := map[uint64]int{}
	for _, shard := range shards {
		i, isKnown := groupOf[view.Owner(shard)]
		if !isKnown {
			i, groups = len(groups), append(groups, nil)
			groupOf[view.Owner(shard)] = i
		}
		groups[i] = append(groups[i], shard)
	}
	return pace.Each(ctx, len(groups), len(groups), func(ctx context.Context, i int) error {
		group := groups[i]
		if !takesSpans(view, view.Owner(group[0])) {
			return pace.Each(ctx, len(group), singlesAtOnce, func(ctx context.Context, k int) error { return work.one(ctx, group[k]) })
		}
		err := work.many(ctx, group)
		if errors.Is(err, errRegroup) {
			return c.span(ctx, group, work)
		}
		return err
	})
}

// takesSpans reports whether a request for several shards may be addressed to an owner. If there is none, the request waits for one.
func takesSpans(view *roster.View, owner uint64) bool {
	status, exists := view.Statuses[owner]
	return !exists || status.TakesSpans()
}

// doSpan is [Caller.do] for a request to the owner of some shards.
func (c *Caller) doSpan(ctx context.Context, q *message.Request, shards []int) (message.Response, error) {
	address(q, shards)
	r, err := c.do(ctx, q)
	if err != nil {
		return r, err
	}
	return r, c.seeAll(shards, r.Dots)
}

// address makes some shards the targets of a request.
func address(q *message.Request, shards []int) {
	q.Shard, q.Targets = shards[0], make([]message.Target, len(shards))
	for i, shard := range shards {
		q.Targets[i].Shard = shard
	}
}

// seeAll notes the changes of some shards on which a response has rested.
func (c *Caller) seeAll(shards []int, encoded string) error {
	dots := field.Reader[string]{Rest: encoded}
	for _, shard := range shards {
		s := &c.shards[shard]
		s.mu.Lock()
		s.see(replica.Dot{Writer: dots.ID(), N: dots.Number()})
		s.mu.Unlock()
	}
	return dots.Err
}

// aim prepares an attempt at a request for several shards. It reports false if those must be grouped again.
func (c *Caller) aim(view *roster.View, q *message.Request) bool {
	owner := view.Owner(q.Shard)
	isRemote := c.Holder != nil && view.Peers[owner] != nil
	for i := range q.Targets {
		t := &q.Targets[i]
		if view.Owner(t.Shard) != owner {
			return false
		}
		if isRemote {
			t.Promised, _ = c.Holder.Standing(t.Shard)
		}
	}
	return takesSpans(view, owner)
}
