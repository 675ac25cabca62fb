package call

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hearsay-gossip/hearsay/shard/internal/field"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// Tagged is an entry with the [replica.Record.Tag] of its versions.
type Tagged struct {
	message.Entry
	Tag string
}

// Versions returns how many concurrent values the entry stands for.
func (t Tagged) Versions() (n int) {
	for in := (field.Reader[string]{Rest: t.Tag}); in.More(); n++ {
		in.ID()
		in.Number()
	}
	return n
}

// GetApart returns the concurrent values of a key without merging them, the latest first, and their tag. It loads no missing key.
func (c *Caller) GetApart(ctx context.Context, key string) (entries []message.Entry, tag string, err error) {
	defer c.count(getCall, place.ShardOf(key, len(c.shards)), c.now(), &err)
	q := c.request(message.Get, key)
	q.Flags = message.Apart
	r, err := c.do(ctx, q)
	switch {
	case err != nil, r.Version == "":
		return nil, "", err
	case r.Status != message.Unmerged:
		return []message.Entry{{Key: key, Value: r.Value, Found: true, Expires: r.Expires}}, r.Version, nil
	}
	for v := range replica.Record(r.Value).All {
		entries = append(entries, message.Entry{Key: key, Value: v.Value, Found: true, Expires: v.Expires})
	}
	slices.Reverse(entries)
	return entries, r.Version, nil
}

// EditIf sets or removes a key if a condition holds for its tag, which is empty for a missing key. A nil condition always holds. After a
// Set, it returns the tag of the new value.
func (c *Caller) EditIf(ctx context.Context, key string, edit message.Edit, holds func(tag string) bool) (tag string, isDone bool, err error) {
	defer c.count(kindOf(edit, holds != nil), place.ShardOf(key, len(c.shards)), c.now(), &err)
	if err := checkSize(key, edit.Value); err != nil {
		return "", false, err
	}
	for {
		q := c.request(message.Put, key)
		q.Value, q.Expiry = edit.Value, edit.Expiry
		if holds != nil {
			_, present, err := c.read(ctx, c.request(message.Get, key))
			if err != nil || !holds(present) {
				return "", false, err
			}
			q = swapOf(q, present, edit)
		} else if edit.Action == message.Remove {
			q.Op = message.Delete
		}
		r, uncertain, err := c.try(ctx, q)
		switch {
		case err == nil:
			return tagAfter(edit, r.Dot), true, nil
		case !errors.Is(err, errConflict):
			return "", false, Uncertain(err, uncertain)
		case uncertain: // the other write may have seen this one
			return "", false, Uncertain(fmt.Errorf("%w: its owner has changed, and %w", ErrUnavailable, err), true)
		}
	}
}

// tagAfter returns the tag of a key after the edit that has a dot.
func tagAfter(edit message.Edit, dot replica.Dot) string {
	if edit.Action != message.Set || dot.N == 0 {
		return ""
	}
	return replica.RecordOf(replica.Version{Dot: dot}).Tag()
}
