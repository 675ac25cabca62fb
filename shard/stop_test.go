package shard_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/shard"
)

func TestCloseDoesNotWaitForAHungDiskBeyondItsLimit(t *testing.T) {
	for _, c := range []struct{ hungFor, limit, want time.Duration }{
		{2 * time.Second, time.Second, time.Second},
		{2 * time.Second, time.Minute, 5 * time.Second},
		{time.Millisecond, time.Millisecond, time.Second + time.Millisecond}, // the disk may still answer in time
	} {
		withDisks(t, 1, shard.Options[string]{}, func(t *testing.T, f *fleet) {
			f.put(0, "k", "saved")
			f.disk(0).hang()
			defer f.disk(0).mend()
			f.putBriefly(0, "k", "unsaved", c.hungFor)
			ctx, cancel := context.WithTimeout(t.Context(), c.limit)
			defer cancel()
			var err error
			took := elapsed(func() { err = f.at(0).Close(ctx) })
			if took != c.want || !errors.Is(err, hearsay.ErrDiskDegraded) {
				t.Errorf("%+v: Close has taken %v, and returned %v", c, took, err)
			}
		})
	}
}
