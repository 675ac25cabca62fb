package scenario

import (
	"bytes"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// entry is one write of metadata whose spread is measured. Its unit of size is the whole entry.
type entry struct {
	payload
	key   string
	value []byte
}

// writes measures how metadata spreads.
type writes struct {
	spread
	owned map[member.NodeID][]*entry

	// Reused.
	metaWrite wire.MetaWrite
	delta     wire.Delta
	relay     wire.Relay
	content   wire.Content
}

func newWrites(n int) *writes {
	return &writes{spread: newSpread(n), owned: make(map[member.NodeID][]*entry)}
}

// begin measures an entry that is about to be written. It ends the measurement of
// an earlier one with the same key.
func (w *writes) begin(l *ledger, f *entry) {
	w.deleted(f.id, f.key)
	f.size = 1
	w.spread.begin(l, &f.payload)
	w.owned[f.id] = append(w.owned[f.id], f)
	w.know(&f.payload, f.origin, f.at)
}

// deleted ends the measurement of an entry that was deleted or replaced.
func (w *writes) deleted(owner member.NodeID, key string) {
	for _, f := range w.owned[owner] {
		if f.key == key {
			w.finish(&f.payload)
		}
	}
}

// note takes an event of a node.
func (w *writes) note(node int, now time.Duration, e *core.Event) {
	if e.Kind != effect.MetaSet {
		return
	}
	for _, f := range w.owned[e.ID] {
		if f.key == e.Key && bytes.Equal(f.value, e.Value) {
			w.know(&f.payload, node, now)
		}
	}
}

// count finds the copies in a packet.
func (w *writes) count(packet []byte) (c content) {
	broadcasts := false // the relays that follow are of writes, and not of messages
	for rest := packet; len(rest) > 0; {
		t, body, after, err := wire.Next(rest)
		if err != nil {
			return c // our own packets are well formed
		}
		before := c.payload
		switch t {
		case wire.TypeMetaWrite:
			if w.metaWrite.Decode(body) == nil {
				c.payload += w.copied(w.metaWrite.Owner, &w.metaWrite.Entry, len(rest)-len(after))
			}
		case wire.TypeWriteBroadcasts:
			broadcasts = true
		case wire.TypeRelay:
			if broadcasts && w.relay.Decode(body) == nil && !w.relay.Chunked && w.content.Decode(w.relay.Body) == nil {
				c.payload += w.count(w.content.Payload).payload
			}
		case wire.TypeDelta, wire.TypeState:
			if t == wire.TypeState {
				body = body[wire.SignatureSize:]
			}
			if w.delta.Decode(body) == nil {
				for e := (wire.Entry{}); w.delta.Next(&e); {
					c.payload += w.copied(w.delta.Owner, &e, len(e.Append(nil)))
				}
			}
		}
		if c.payload == before {
			c.others++
		}
		rest = after
	}
	return c
}

func (w *writes) copied(owner member.NodeID, e *wire.Entry, size int) uint64 {
	for _, f := range w.owned[owner] {
		if f.key == string(e.Key) && bytes.Equal(f.value, e.Value) {
			f.carried++
			f.bytes += uint64(size)
			return uint64(size)
		}
	}
	return 0
}
