package link

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
)

const (
	// pageBytes is the size of the pieces in which a copy travels as requests. Calls share the way, and wait behind at most a few pages.
	pageBytes = 128 << 10
	// pagingMax is how many copies a member fetches in this way at a time.
	pagingMax = 4
)

// pageRequest asks for a piece of a copy. Offset 0 takes the snapshot, and a page of less than pageBytes is the last.
type pageRequest struct {
	message.Fetch
	Snapshot uint64 // chosen by the asker
	Offset   int
}

func (p *Peer) fetchPages(ctx context.Context, q message.Fetch, read func(io.Reader) error) error {
	select {
	case p.endpoint.paging <- struct{}{}:
		defer func() { <-p.endpoint.paging }()
	case <-ctx.Done():
		return ctx.Err()
	}
	return read(&pageReader{ctx: ctx, peer: p, next: pageRequest{Fetch: q, Snapshot: rand.Uint64()}})
}

type pageReader struct {
	ctx  context.Context
	peer *Peer
	next pageRequest
	page []byte
	err  error // after the page
}

func (r *pageReader) Read(b []byte) (int, error) {
	if len(r.page) == 0 && r.err == nil {
		r.page, r.err = r.peer.ask(r.ctx, "fetch", enclose(r.peer.endpoint, r.peer.Run, r.next), RequestTimeout)
		r.next.Offset += len(r.page)
		if r.err == nil && len(r.page) < pageBytes {
			r.err = io.EOF
		}
	}
	if len(r.page) == 0 {
		return 0, r.err
	}
	n := copy(b, r.page)
	r.page = r.page[n:]
	return n, nil
}

// pages has the snapshots that members are fetching, while they are between two pages.
type pages struct{ open sync.Map }

type snapshot struct {
	stream  io.ReadCloser
	offset  int
	timeout *time.Timer
}

func (e *Endpoint) handlePages() {
	e.handle("fetch", 0, func(_ context.Context, payload []byte) ([]byte, error) {
		_, q, err := open[pageRequest](e, payload)
		if err != nil {
			return nil, err
		}
		snap := new(snapshot)
		if q.Offset == 0 {
			if snap.stream, err = e.server.Export(q.Fetch); err != nil {
				return nil, err
			}
		} else if found, isOpen := e.pages.open.LoadAndDelete(q.Snapshot); isOpen {
			snap = found.(*snapshot)
			snap.timeout.Stop()
		} else {
			return nil, errObsolete
		}
		if snap.offset != q.Offset {
			return nil, errors.Join(errObsolete, snap.stream.Close())
		}
		page, _ := io.ReadAll(io.LimitReader(snap.stream, pageBytes)) // the stream is in memory
		if len(page) < pageBytes {
			return page, snap.stream.Close()
		}
		snap.offset += pageBytes
		snap.timeout = time.AfterFunc(RequestTimeout, func() {
			if e.pages.open.CompareAndDelete(q.Snapshot, snap) {
				_ = snap.stream.Close() // nobody waits for it
			}
		})
		e.pages.open.Store(q.Snapshot, snap)
		return page, nil
	})
}
