package shard

import (
	"context"
	"io"
	"iter"
	"time"

	"github.com/hearsay-gossip/hearsay/shard/internal/backup"
	"github.com/hearsay-gossip/hearsay/shard/internal/call"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
)

func bytesOf(e message.Entry) Entry[[]byte] { return entryOf(e, []byte(e.Value)) }

func allBytesOf(encoded []message.Entry) []Entry[[]byte] {
	entries := make([]Entry[[]byte], len(encoded))
	for i, e := range encoded {
		entries[i] = bytesOf(e)
	}
	return entries
}

// Concurrent returns for how many values a version stands, which is above 1 after concurrent writes.
func (inside) Concurrent(v Version) int {
	tag, _ := v.tag()
	return call.Versions(tag)
}

// Get is [Map.Get] with the key's expiry and version. Unlike [Map.Entry], it may return a near copy.
func (inside) Get(ctx context.Context, m *Map[[]byte], key string) (Entry[[]byte], error) {
	e, err := m.calls.Get(ctx, key, m.terms.ofLoads())
	return bytesOf(e), m.describe("get", err)
}

// GetApart returns the concurrent values of a key without merging them, the latest first. All have the key's version.
func (inside) GetApart(ctx context.Context, m *Map[[]byte], key string) ([]Entry[[]byte], error) {
	all, err := m.calls.GetApart(ctx, key)
	return allBytesOf(all), m.describe("get", err)
}

// Entries is [Map.GetAll] with the versions and expiry times. It returns an entry for each key, in their order.
func (inside) Entries(ctx context.Context, m *Map[[]byte], keys []string) ([]Entry[[]byte], error) {
	all, err := m.calls.GetAll(ctx, keys, m.terms.ofLoads())
	return allBytesOf(all), m.describe("get", err)
}

// AllBare is [Map.All] for entries without their values, which the owners do not send.
func (inside) AllBare(ctx context.Context, m *Map[[]byte], prefix string) iter.Seq2[Entry[[]byte], error] {
	return listBare(ctx, m, prefix, "")
}

// AfterBare is the same for [Map.After].
func (inside) AfterBare(ctx context.Context, m *Map[[]byte], prefix, key string) iter.Seq2[Entry[[]byte], error] {
	return listBare(ctx, m, prefix, successorOf(key))
}

func listBare(ctx context.Context, m *Map[[]byte], prefix, from string) iter.Seq2[Entry[[]byte], error] {
	return func(yield func(Entry[[]byte], error) bool) {
		err := m.calls.ListBare(ctx, prefix, from, func(e message.Entry) bool { return yield(entryOf[[]byte](e, nil), nil) })
		if err != nil {
			yield(Entry[[]byte]{}, m.describe("list", err))
		}
	}
}

// WatchBare is [Map.WatchAll] for entries without their values. The owners still send those of later changes.
func (inside) WatchBare(ctx context.Context, m *Map[[]byte], prefix string) iter.Seq2[Change[[]byte], error] {
	return func(yield func(Change[[]byte], error) bool) {
		m.calls.WatchBare(ctx, call.Scope{Prefix: prefix}, func(kind call.ChangeKind, e message.Entry, err error) bool {
			return yield(Change[[]byte]{Kind: ChangeKind(kind), Entry: entryOf[[]byte](e, nil)}, m.describe("watch", err))
		})
	}
}

// Put is [Map.Put], and returns the new version.
func (inside) Put(ctx context.Context, m *Map[[]byte], key string, value []byte) (Version, error) {
	dot, err := m.put(ctx, key, value)
	return versionAfter(dot, err), err
}

// PutEntries is [Map.PutAll] with an expiry for each key, and returns how many it has written. An entry without an expiry gets that of
// the map's terms. If those name none, it gets the map's TTL, unless it has a version. One that has expired is skipped.
// An error of the sequence ends the call, after the earlier entries are written.
func (inside) PutEntries(ctx context.Context, m *Map[[]byte], entries iter.Seq2[Entry[[]byte], error]) (int, error) {
	written, err := m.writeAll(ctx, func(w *call.Writer, expiry message.Expiry) error {
		for e, err := range entries {
			switch {
			case err != nil:
			case e.Expires.IsZero() && e.Version != "" && expiry == 0: // it is the copy of a permanent key
				err = w.Put(e.Key, e.Value, message.After(Forever))
			case e.Expires.IsZero():
				err = w.Put(e.Key, e.Value, expiry)
			case e.Expires.After(time.Now()):
				err = w.Put(e.Key, e.Value, message.At(message.Micros(e.Expires)))
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	return written, m.describe("put", err)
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
