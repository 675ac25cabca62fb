package shards

import (
	"context"

	"github.com/golang/groupcache"
)

// newGroupcache returns the read of a cache in this process, whose source has a value for every key. It needs no peers,
// since groupcache keeps the hot keys of other peers in the same way as its own.
func newGroupcache(value string, limit int64) func(ctx context.Context, key string) (string, error) {
	source := func(_ context.Context, _ string, to groupcache.Sink) error { return to.SetString(value) }
	group := groupcache.NewGroup("bench", limit, groupcache.GetterFunc(source))
	return func(ctx context.Context, key string) (got string, err error) {
		err = group.Get(ctx, key, groupcache.StringSink(&got))
		return got, err
	}
}
