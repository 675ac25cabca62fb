package shard

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/hearsay-gossip/hearsay/shard/internal/backup"
	"github.com/hearsay-gossip/hearsay/shard/internal/call"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
)

// Backup writes all keys of the map to w, with their values and expiry times. The map goes on serving, so the file has what [Map.All]
// would yield. It fails with [ErrUnavailable] if keys are unavailable, or if the map may lack writes that only silent members have.
// [Map.Restore] then reports the file as truncated. The file is not encrypted.
func (m *Map[V]) Backup(ctx context.Context, w io.Writer) error {
	file := backup.NewWriter(w)
	var errWrite error
	err := m.calls.ListUndoubted(ctx, func(e message.Entry) bool {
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
// surely written until then. It can be repeated.
func (m *Map[V]) Restore(ctx context.Context, r io.Reader) error {
	written, err := m.writeAll(ctx, func(w *call.Writer, _ message.Expiry) error {
		return backup.Read(r, func(e message.Entry) error {
			if e.Expires != 0 && e.Expires <= message.Now() {
				return nil
			}
			return w.Put(e.Key, bytesIn(e.Value), message.At(e.Expires))
		})
	})
	if err != nil {
		return m.describe("restore", fmt.Errorf("at least %d keys were written: %w", written, err))
	}
	return nil
}
