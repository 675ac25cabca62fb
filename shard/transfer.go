package shard

import (
	"context"
	"errors"
	"time"
)

// pageBytes is the size of the pieces in which a snapshot travels. Calls share the link, and wait behind at most a few pages.
const pageBytes = 128 << 10

// pageRequest asks for a piece of a snapshot. Offset 0 takes the snapshot, and a page of less than pageBytes is the last.
type pageRequest struct {
	claim
	Snapshot uint64 // chosen by the asker
	Offset   int
}

// snapshot is an encoded copy that a member is fetching.
type snapshot struct {
	encoded []byte
	used    time.Time
}

var errObsolete = errors.New("the snapshot or its term is over")

// fetch returns a peer's copy of a shard. The caller gets all of it or nothing, because a part would have a vector
// that does not match its keys and receipts.
func (h *host) fetch(ctx context.Context, p *peer, c claim) (*replica, error) {
	q := pageRequest{claim: c, Snapshot: randomID()}
	var encoded []byte
	for {
		page, err := send(ctx, h, p, h.methods.fetch, q)
		if err != nil {
			return nil, err
		}
		encoded = append(encoded, page...)
		if len(page) < pageBytes {
			return replicaCodec.Decode(encoded)
		}
		q.Offset = len(encoded)
	}
}

func (h *host) onFetch(_ context.Context, _ card, q pageRequest) ([]byte, error) {
	if q.Offset == 0 {
		if err := h.takeSnapshot(q); err != nil {
			return nil, err
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	snap := h.snapshots[q.Snapshot]
	if snap == nil || q.Offset < 0 || q.Offset > len(snap.encoded) {
		return nil, errObsolete
	}
	snap.used = time.Now()
	page := snap.encoded[q.Offset:]
	if len(page) < pageBytes {
		delete(h.snapshots, q.Snapshot)
		return page, nil
	}
	return page[:pageBytes], nil
}

func (h *host) takeSnapshot(q pageRequest) error {
	s, err := h.shardAt(q.Shard)
	if err != nil {
		return err
	}
	h.mu.Lock()
	if s.promised != q.Term {
		h.mu.Unlock()
		return errObsolete
	}
	state := s.clone()
	h.mu.Unlock()

	encoded := replicaCodec.write(make([]byte, 0, state.bytes), state)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.snapshots[q.Snapshot] = &snapshot{encoded, time.Now()}
	return nil
}
