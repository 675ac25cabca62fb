package call

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hearsay-gossip/hearsay/shard/internal/field"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// Versions returns for how many concurrent values a tag stands.
func Versions(tag string) (n int) {
	for in := (field.Reader[string]{Rest: tag}); in.More(); n++ {
		in.ID()
		in.Number()
	}
	return n
}

// TagOf returns the tag of a key whose only value has a dot.
func TagOf(dot replica.Dot) string { return replica.RecordOf(replica.Version{Dot: dot}).Tag() }

// GetApart returns the concurrent values of a key without merging them, the latest first. All have the key's tag. It loads no missing key.
func (c *Caller) GetApart(ctx context.Context, key string) (entries []message.Entry, err error) {
	q := new(c.request(message.Get, key))
	defer c.count(getCall, q.Shard, c.now(), &err)
	q.Flags = message.Apart
	r, err := c.do(ctx, q)
	switch {
	case err != nil, r.Version == "":
		return nil, err
	case r.Status != message.Unmerged:
		return []message.Entry{{Key: key, Value: r.Value, Found: true, Expires: r.Expires, Tag: r.Version}}, nil
	}
	for v := range replica.Record(r.Value).All {
		entries = append(entries, message.Entry{Key: key, Value: v.Value, Found: true, Expires: v.Expires, Tag: r.Version})
	}
	slices.Reverse(entries)
	return entries, nil
}

// EditIf sets or removes a key if that has a tag, which is empty for a missing key. It returns the dot of the change, or [ErrChanged].
func (c *Caller) EditIf(ctx context.Context, key string, edit message.Edit, tag string) (_ replica.Dot, err error) {
	get := new(c.request(message.Get, key))
	get.Flags = message.Apart // only the tag matters
	defer c.count(updateCall, get.Shard, c.now(), &err)
	for {
		r, uncertain, err := c.try(ctx, swapOf(get, tag, edit))
		switch {
		case !errors.Is(err, errConflict):
			return r.Dot, Uncertain(err, uncertain)
		case uncertain: // the other write may have seen this one
			return replica.Dot{}, Uncertain(fmt.Errorf("%w: its owner has changed, and %w", ErrUnavailable, err), true)
		}
		// The owner reports a conflict before the other write is committed, and that write may not last. A read waits for the commit.
		r, err = c.do(ctx, get)
		if err != nil {
			return replica.Dot{}, err
		}
		if r.Version != tag {
			return replica.Dot{}, ErrChanged
		}
	}
}
