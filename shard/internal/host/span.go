package host

import (
	"github.com/hearsay-gossip/hearsay/shard/internal/field"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
	"github.com/hearsay-gossip/hearsay/shard/internal/replication"
)

// span is a read of several shards that this member owns. It treats each shard as a call for that one would, and holds one lock at a time.
// It succeeds for all of them, or fails as a whole.
type span struct {
	host    *Host
	request *message.Request
	arrived tick
	servers []*server // of the request's targets
}

// admitSpan begins a read of the targets of a request, and calls visit under the lock of each. If any of them refuses, it returns nil
// and the response for the caller.
func (h *Host) admitSpan(q *message.Request, visit func(*server)) (_ *span, refusal message.Response) {
	if len(q.Targets) == 0 || len(q.Targets) > len(h.shards) {
		return nil, message.Response{Status: message.Moved}
	}
	sp := &span{host: h, request: q, arrived: h.noteAwake(), servers: make([]*server, 0, len(q.Targets))}
	c := replication.Call{Request: q, Arrived: sp.arrived, Reply: func(r message.Response) { refusal = r }} // a read is refused at once
	for _, target := range q.Targets {
		s, err := h.shardAt(target.Shard)
		if err != nil {
			return nil, message.Response{Status: message.Moved}
		}
		s.mu.Lock()
		s.Promise(target.Promised) // the caller may know of a later primary
		switch v := s.server; {
		case v == nil:
			c.Refuse(message.Moved, "")
		case v.primary.Admit(c) == replication.Admitted:
			sp.servers = append(sp.servers, v)
			visit(v)
		}
		s.mu.Unlock()
		if refusal.Status != message.OK {
			return nil, refusal
		}
	}
	return sp, refusal
}

// respond waits until all that the read has seen is readable, and then returns its response with the Dots. Otherwise it returns the failure.
func (sp *span) respond(r message.Response) message.Response {
	type outcome struct {
		target int
		status message.Status
		dot    replica.Dot
	}
	outcomes := make(chan outcome, len(sp.servers))
	// Without a Follower in the request, no primary leaves the wait to the caller.
	read := &message.Request{Op: sp.request.Op}
	for i, v := range sp.servers {
		c := replication.Call{Request: read, Arrived: sp.arrived, Reply: func(r message.Response) { outcomes <- outcome{i, r.Status, r.Dot} }}
		v.mu.Lock()
		if v.hasEnded() {
			c.Refuse(message.Moved, "")
		} else {
			v.primary.RespondForShard(c, message.Response{})
		}
		v.mu.Unlock()
	}
	dots := make([]replica.Dot, len(sp.servers))
	for range sp.servers {
		select {
		case o := <-outcomes:
			if o.status != message.OK {
				return message.Response{Status: o.status}
			}
			dots[o.target] = o.dot
		case <-sp.host.ctx.Done():
			return message.Response{Status: message.Interrupted}
		}
	}
	if !sp.request.Op.Spans() {
		r.Dot = dots[0]
		return r
	}
	var encoded []byte
	for _, d := range dots {
		encoded = field.AppendNumbers(field.AppendID(encoded, d.Writer), d.N)
	}
	r.Dots = string(encoded)
	return r
}
