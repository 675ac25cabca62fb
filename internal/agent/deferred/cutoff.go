package deferred

import (
	"context"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/agent/records"
	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/internal/frontend/kv"
)

const (
	// repeatEvery is how often [Follow] carries out a deletion.
	repeatEvery = time.Second
	// noticeTime is how long a node may take to notice by itself that it is cut off.
	noticeTime = 10 * time.Second
)

// MayBeCutOff reports whether other members may have keys that the node of some facts has missed. It waits for them
// to respond, unless the terms of the facts have NoSync.
func MayBeCutOff(ctx context.Context, facts hearsay.Facts) bool {
	return door.Inside.MayLackWrites(ctx, facts)
}

// Follow carries out the stored deletions of prefixes again and again, until the node is no longer cut off. It returns
// when ctx or the node ends.
func Follow(ctx context.Context, node Node) {
	stored := door.Inside.With(records.Deletions.Facts(node), kv.Options{Awaited: keysOf(node)})
	for more := true; more; {
		now := stored.Snapshot()
		if repeat(ctx, node, now) {
			more = sleep.For(ctx, repeatEvery)
		} else {
			_, more = stored.Next(ctx, now)
		}
	}
}

// repeat carries out the deletions of prefixes among some records, and reports whether there are any.
func repeat(ctx context.Context, node Node, now hearsay.FactSnapshot) (found bool) {
	stored := records.Deletions.Facts(node).On(hearsay.Terms{NoSync: true})
	for record := range now.Below(keysOf(node)) {
		d, err := records.JSON[Deletion](record.Key, record.Value)
		if err != nil || d.Node != "" {
			continue
		}
		found = true
		isLast := stored.Now().Sub(record.Time) >= noticeTime && !MayBeCutOff(ctx, stored)
		_, err = d.deleteUserKeys(ctx, node, record.Time)
		if err == nil && isLast {
			done := door.Inside.With(stored, kv.Options{Before: record.Time.Add(time.Millisecond)}) // spares the record of a later request
			_, _ = done.DeleteBelow(ctx, record.Key)                                                // or else the next time
		}
	}
	return found
}
