package shard

import (
	"context"
	"io"

	"github.com/hearsay-gossip/hearsay/shard/internal/backup"
	"github.com/hearsay-gossip/hearsay/shard/internal/call"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
)

// tagged is an entry with what an agent tells its clients about its versions.
type tagged struct {
	Entry[[]byte]
	Tag      string // any bytes, which differ after each write; empty for a missing key
	Versions int    // above 1 after concurrent writes
}

func bytesOf(e message.Entry) Entry[[]byte] { return entryOf(e, []byte(e.Value)) }

func taggedOf(t call.Tagged) tagged { return tagged{bytesOf(t.Entry), t.Tag, t.Versions()} }

// Get is [Map.Get] with the key's tag.
func (inside) Get(ctx context.Context, m *Map[[]byte], key string) (tagged, error) {
	t, err := m.calls.Get(ctx, key, 0)
	return taggedOf(t), m.describe("get", err)
}

// Await returns the entry of a key as soon as a condition holds for its tag.
func (inside) Await(ctx context.Context, m *Map[[]byte], key string, holds func(tag string) bool) (found tagged, err error) {
	isOver := false
	m.calls.Watch(ctx, key, func(t call.Tagged, errWatch error) bool {
		if isOver = errWatch != nil || holds(t.Tag); isOver {
			found, err = taggedOf(t), errWatch
		}
		return !isOver
	})
	if !isOver {
		err = ctx.Err()
	}
	return found, m.describe("watch", err)
}

// GetApart returns the concurrent values of a key without merging them, the latest first, and their tag.
func (inside) GetApart(ctx context.Context, m *Map[[]byte], key string) (entries []Entry[[]byte], tag string, _ error) {
	all, tag, err := m.calls.GetApart(ctx, key)
	for _, e := range all {
		entries = append(entries, bytesOf(e))
	}
	return entries, tag, m.describe("get", err)
}

// PutIf is [Map.Put] if a condition holds for the key's tag, or is nil. It returns the new tag.
func (inside) PutIf(ctx context.Context, m *Map[[]byte], key string, value []byte, holds func(tag string) bool) (tag string, isDone bool, _ error) {
	expiry, err := m.expiry()
	if err == nil {
		tag, isDone, err = m.calls.EditIf(ctx, key, message.Edit{Action: message.Set, Value: value, Expiry: expiry}, holds)
	}
	return tag, isDone, m.describe("put", err)
}

// DeleteIf is [Map.Delete] if a condition holds for the key's tag, or is nil.
func (inside) DeleteIf(ctx context.Context, m *Map[[]byte], key string, holds func(tag string) bool) (isDone bool, _ error) {
	_, isDone, err := m.calls.EditIf(ctx, key, message.Edit{Action: message.Remove}, holds)
	return isDone, m.describe("delete", err)
}

// ReadBackup calls each with the entries of a file of [Map.Backup], until that fails.
func (inside) ReadBackup(r io.Reader, each func(Entry[[]byte]) error) error {
	return backup.Read(r, func(e message.Entry) error { return each(bytesOf(e)) })
}

// WriteBackup writes a file for [Map.Restore].
func (inside) WriteBackup(w io.Writer, entries []Entry[[]byte]) error {
	file := backup.NewWriter(w)
	for _, e := range entries {
		encoded := message.Entry{Key: e.Key, Value: string(e.Value)}
		if !e.Expires.IsZero() {
			encoded.Expires = message.Micros(e.Expires)
		}
		if err := file.Add(encoded); err != nil {
			return err
		}
	}
	return file.Close()
}

// IsBadBackup reports whether an error of [Map.Restore] lies with the file.
func (inside) IsBadBackup(err error) bool { return backup.IsBad(err) }
