package shard

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"github.com/hearsay-gossip/hearsay/shard/internal/backup"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
)

// restoresAtOnce is how many writes a restore has in flight, so that they share round trips and syncs.
const restoresAtOnce = 256

// Backup writes all keys of the map to w, with their values and expiry times. The map goes on serving, so the file has what [Map.All]
// would yield. It fails if a shard is unavailable, and [Map.Restore] then reports the file as truncated. The file is not encrypted.
func (m *Map[V]) Backup(ctx context.Context, w io.Writer) error {
	file := backup.NewWriter(w)
	var errWrite error
	err := m.calls.List(ctx, "", "", func(e message.Entry) bool {
		errWrite = file.Add(e)
		return errWrite == nil
	})
	if err = errors.Join(err, errWrite); err == nil {
		err = file.Close()
	}
	return m.describe("back up", err)
}

// Restore writes the keys of a file that [Map.Backup] has made, and leaves other keys alone. They expire when they would have, and those
// that have expired already are skipped. If the file is truncated or damaged, or a write fails, the error says how many keys Restore has
// written until then. It can be repeated.
func (m *Map[V]) Restore(ctx context.Context, r io.Reader) error {
	writing, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	entries := make(chan message.Entry)
	var written atomic.Int64
	var writers sync.WaitGroup
	for range restoresAtOnce {
		writers.Go(func() {
			for e := range entries {
				// Other writes are not canceled by a failure, so that they can be counted.
				if err := m.calls.Put(ctx, e.Key, []byte(e.Value), message.At(e.Expires)); err != nil {
					fail(err)
					return
				}
				written.Add(1)
			}
		})
	}
	err := backup.Read(r, func(e message.Entry) error {
		if e.Expires != 0 && e.Expires <= message.Now() {
			return nil
		}
		select {
		case entries <- e:
			return nil
		case <-writing.Done():
			return context.Cause(writing)
		}
	})
	close(entries)
	writers.Wait()
	if err == nil {
		err = context.Cause(writing)
	}
	if err != nil {
		return m.describe("restore", fmt.Errorf("%d keys were written: %w", written.Load(), err))
	}
	return nil
}
