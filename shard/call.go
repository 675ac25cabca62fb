package shard

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hearsay-gossip/hearsay/typed"
)

// callTimeout is how long a call retries. Receipts must outlast it.
const callTimeout = time.Minute

var errConflict = errors.New("the key has changed")

// lane numbers writes to one shard that follow one another. The shard therefore needs only one receipt for each lane to recognize any
// retry. A member has as many lanes for a shard as it has had concurrent writes to it.
type lane struct{ id, seq uint64 }

// takeLane returns a lane for a write, or nil if the member takes no more writes.
func (h *host) takeLane(s *shard) *lane {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.self.Phase == gone {
		return nil
	}
	h.writing++
	if len(s.lanes) == 0 {
		return &lane{id: randomID()}
	}
	l := s.lanes[len(s.lanes)-1]
	s.lanes = s.lanes[:len(s.lanes)-1]
	return l
}

// returnLane ends a write. If that may have reached two owners, the lane is not used again, so that both keep the receipt by
// which a join recognizes it.
func (h *host) returnLane(s *shard, l *lane, uncertain bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !uncertain {
		s.lanes = append(s.lanes, l)
	}
	if h.writing--; h.self.Phase == gone {
		h.notify()
	}
}

// call has the owner of a key execute a request, and retries until an owner answers. With an error, it also reports whether
// a write may have taken effect.
func (h *host) call(ctx context.Context, q request) (_ response, uncertain bool, _ error) {
	if len(q.key) > KeyMax || len(q.value) > ValueMax {
		return response{}, false, fmt.Errorf("%w: %d and %d bytes, want at most %d and %d", ErrTooLarge, len(q.key), len(q.value), KeyMax, ValueMax)
	}
	s, deadline := h.shardOf(q.key), time.Now().Add(callTimeout)
	if q.op != opGet {
		l := h.takeLane(s)
		if l == nil {
			return response{}, false, ErrClosed
		}
		defer func() { h.returnLane(s, l, uncertain) }()
		l.seq++
		q.lane, q.seq = l.id, l.seq
	}
	var pause backoff
	var owner *peer
	for {
		left := time.Until(deadline)
		switch {
		case h.ctx.Err() != nil:
			return response{}, uncertain, ErrClosed
		case ctx.Err() != nil:
			return response{}, uncertain, h.blame(owner, ctx.Err())
		case left <= 0:
			return response{}, uncertain, h.blame(owner, fmt.Errorf("%w: no answer for %v", ErrUnavailable, callTimeout))
		}
		h.mu.Lock()
		owner = h.peers[h.layout.owner(s)]
		q.promised = s.promised
		h.mu.Unlock()

		r := h.attempt(ctx, owner, q, left, pause > 0)
		if r.status == statusConflict && uncertain { // an earlier owner may have applied the swap, which Update is about to replace
			q.op, q.seq, q.value = opWithdraw, q.seq|withdrawn, ""
			continue
		}
		if r.status != statusMoved && r.status != statusInterrupted {
			if q.op == opWithdraw {
				r.status = statusConflict
			}
			return r, uncertain, r.err()
		}
		uncertain = uncertain || (r.status == statusInterrupted && q.op != opGet)
		pause.wait(ctx, h.ctx.Done())
	}
}

// blame adds what a call has waited for to its error.
func (h *host) blame(owner *peer, err error) error {
	if owner == nil {
		return h.explain(err)
	}
	m, _ := h.node.LookupID(owner.id)
	return fmt.Errorf("owner %q: %w", m.Name, err)
}

// attempt makes one attempt at a call. owner is nil if the owner is this member, or if there is none.
func (h *host) attempt(ctx context.Context, owner *peer, q request, timeout time.Duration, isRetry bool) response {
	switch {
	case owner == nil:
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		return h.serve(ctx, q)
	case isRetry: // it may have to wait, which would delay a bundle
		return h.sendRequests(ctx, owner, []request{q}, timeout)[0]
	}
	return h.sendBundled(ctx, owner, q, timeout)
}

func (r response) err() error {
	switch r.status {
	case statusOK:
		return nil
	case statusConflict:
		return errConflict
	case statusIncomplete:
		return fmt.Errorf("%w: no reachable member has a complete copy (%s)", ErrUnavailable, retireAdvice)
	case statusFull:
		return ErrFull
	case statusTooLarge:
		return ErrTooLarge
	case statusUnmergeable:
		return fmt.Errorf("merge concurrent values: %w: %s", typed.ErrDecode, r.value)
	}
	return errMalformed
}
