package shard

import (
	"context"
	"fmt"
	"runtime/debug"
	"slices"
	"time"
)

type op uint8

const (
	opGet op = iota
	opPut
	opSwap // a put if the key still has the given version
	opDelete
	opWithdraw // changes no key, but leaves the receipt of a [withdrawn] swap
)

// request is a call of the map, as the owner gets it.
type request struct {
	lane, seq           uint64 // of a write
	op                  op
	key, version, value string
	promised            term // by the caller, which may know of a later owner
}

// size is about the length of the encoded request.
func (q request) size() int { return len(q.key) + len(q.version) + len(q.value) + keyOverhead }

type status uint8

const (
	statusOK          status = iota
	statusMoved              // the member does not serve the shard, and has done nothing
	statusInterrupted        // the member has executed the request, but cannot say whether the result will last
	statusConflict
	statusIncomplete
	statusFull
	statusTooLarge
	statusUnmergeable // the value is the reason
)

// response answers a request. A read of an existing key sets version and value.
type response struct {
	status         status
	version, value string
}

const (
	// claimPatience is how long a request waits at a member that is claiming its shard. The caller then looks for the owner again.
	claimPatience = time.Second
	// mergedMax is the size of the largest merged value that fits into an answer of the node.
	mergedMax = 1000 << 10
)

// serve executes a request, if this member owns its shard. It answers when a second member has the state that the answer rests on.
func (h *host) serve(ctx context.Context, q request) response {
	s := h.shardOf(q.key)
	h.mu.Lock()
	if s.lead == nil {
		h.mu.Unlock()
		patience, cancel := context.WithTimeout(ctx, claimPatience)
		h.await(patience, func() bool { return s.lead != nil || h.layout.owner(s) != h.run })
		cancel()
		h.mu.Lock()
	}
	o := h.begin(s, q)
	h.mu.Unlock()
	return h.finish(ctx, o)
}

// outcome is the result of a request that may not be answered yet.
type outcome struct {
	status status
	found  record
	lead   *lead
	secure chan bool // see [waiter]; nil if there is no need to wait
}

// begin is the part of serve that needs mu.
func (h *host) begin(s *shard, q request) (o outcome) {
	h.noteAwake()
	if s.promised.before(q.promised) {
		h.promise(s, q.promised)
	}
	if s.lead == nil || h.ctx.Err() != nil || (q.op != opGet && s.isBackedUp()) {
		return outcome{status: statusMoved}
	}
	o.status, o.found = h.execute(s, q)
	if !s.lead.isSecure(s.pen.N) {
		o.lead, o.secure = s.lead, make(chan bool, 1)
		s.lead.waiters = append(s.lead.waiters, waiter{s.pen.N, o.secure})
	}
	return o
}

func (h *host) finish(ctx context.Context, o outcome) response {
	if o.secure != nil && !h.waitSecure(ctx, o.secure) {
		h.mu.Lock()
		defer h.mu.Unlock()
		o.lead.waiters = slices.DeleteFunc(o.lead.waiters, func(w waiter) bool { return w.secure == o.secure })
		return response{status: statusInterrupted}
	}
	if o.found == "" {
		return response{status: o.status}
	}
	return h.resolve(o.found)
}

func (h *host) waitSecure(ctx context.Context, secure <-chan bool) bool {
	if len(secure) > 0 { // even if ctx has ended
		return <-secure
	}
	select {
	case is := <-secure:
		return is
	case <-ctx.Done():
	case <-h.ctx.Done():
	}
	return false
}

// execute applies a request to a shard that this member serves. For a read, it returns the key's record. The caller holds mu.
func (h *host) execute(s *shard, q request) (status, record) {
	if q.op != opGet && s.receipts[q.lane].seq >= q.seq {
		return statusOK, ""
	}
	if !s.complete && q.op != opPut {
		return statusIncomplete, ""
	}
	now := nowMicros()
	old := h.expire(s, q.key, now)
	c := change{key: q.key, lane: q.lane, receipt: receipt{seq: q.seq, written: now}}
	switch {
	case q.op == opGet:
		return statusOK, old
	case q.op == opSwap && q.version != old.tag():
		return statusConflict, ""
	case q.op == opWithdraw:
		if !s.hasReplaced(q.version, old) { // the swap has replaced those versions, so their effect would go with it
			return statusOK, ""
		}
		c.record = old
	case q.op != opDelete:
		v := version{dot: dot{s.pen.Writer, s.pen.N + 1}, written: now, value: q.value}
		if h.opts.ttl > 0 {
			v.expires = now + uint64(h.opts.ttl.Microseconds())
		}
		c.record = recordOf(v)
		grows := old == "" || len(q.value) > old.valueBytes()
		if grows && h.isFull(s) {
			return statusFull, ""
		}
	}
	h.commit(s, c)
	return statusOK, ""
}

// isFull reports whether this member or a follower of the shard has reached its limit. The caller holds mu.
func (h *host) isFull(s *shard) bool {
	return h.self.Full || slices.ContainsFunc(s.lead.followers, func(f *follower) bool { return h.cards[f.peer.id].Full })
}

// expire deletes the expired versions of a key in a shard that this member serves, and returns the rest. The caller holds mu.
func (h *host) expire(s *shard, key string, now uint64) record {
	all := s.records[key]
	rest := all.unexpired(now)
	if rest != all {
		h.commit(s, change{key: key, record: rest})
	}
	return rest
}

// resolve answers a read of an existing key.
func (h *host) resolve(found record) (r response) {
	if versions := found.versions(make([]version, 0, 2)); len(versions) == 1 {
		return response{version: found.tag(), value: versions[0].value}
	}
	h.mu.Lock()
	h.merges++
	h.mu.Unlock()
	defer func() { // the result must not depend on whether the caller is the owner
		if cause := recover(); cause != nil {
			h.log.Error("Merge panicked", "panic", cause, "stack", string(debug.Stack()))
			r = response{status: statusUnmergeable, value: fmt.Sprint("panic: ", cause)}
		}
	}()
	value, err := h.merge(found.versions(nil))
	switch {
	case err != nil:
		return response{status: statusUnmergeable, value: err.Error()}
	case len(value) > mergedMax:
		return response{status: statusTooLarge}
	}
	return response{version: found.tag(), value: value}
}
