package main

import (
	"context"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

// origin says when a value was written, and by which member. It is not known for keys in etcd.
type origin struct {
	Written  time.Time `json:"written,omitzero"`    // by the writer's clock
	Writer   string    `json:"writer,omitempty"`    // its name, unless it is forgotten or the token may not read it
	WriterID string    `json:"writer_id,omitempty"` // 32 hexadecimal digits
}

// withOrigin returns the value of a key with its origin, which only a watch tells. The value comes from
// there too, since the key may have been written again.
func withOrigin(ctx context.Context, cl *client.Client, entry kvEntry) kvEntry {
	for c, err := range cl.WatchKey(ctx, entry.Key) {
		if err != nil || c.Kind == api.ChangeCurrent {
			break
		}
		if c.Value != nil {
			writer, _ := cl.Member(ctx, c.Writer) // the ID is enough
			return kvEntry{Key: c.Key, Value: *c.Value, Flags: c.Flags, origin: origin{c.Time, writer.Name, c.Writer}}
		}
	}
	return entry
}
