package replication_test

import (
	"maps"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
	"github.com/hearsay-gossip/hearsay/shard/internal/replication"
)

// client is what a member remembers of its own calls, as package call does.
type client struct {
	sessions []message.Request // that are not in use, each with its last number
	seen     replica.Vector    // the newest state on which a response has rested
}

// operation is one call of a program, with all its attempts.
type operation struct {
	message.Request
	caller      *node
	attempts    int
	isUncertain bool // an attempt may have taken effect
	forgets     bool // a primary has deleted the key although it lacked what the caller had seen, since whoever had that is given up

	// after is the last change of the key that had been observed when the call began, or nil.
	after *change
	// changes are what primaries have made of a write.
	changes []*change
}

// attemptsMax stands for the time after which a caller gives up.
const attemptsMax = 8

// call begins a Get, a Put or a Delete.
func (n *node) call(op message.Op, key, value string) {
	o := &operation{caller: n, after: n.world.observed[key]}
	if op.Writes() {
		if last := len(n.sessions) - 1; last >= 0 {
			o.Request, n.sessions = n.sessions[last], n.sessions[:last]
		} else {
			o.Session = n.world.number()
		}
		o.Seq++
	}
	o.Op, o.Key, o.Value = op, key, []byte(value)
	if op == message.Delete {
		o.Seen = maps.Clone(n.seen)
	}
	o.attempt()
}

// attempt sends the call to the primary of the caller's layout.
func (o *operation) attempt() {
	n, w := o.caller, o.caller.world
	o.attempts++
	q := o.Request
	k, isRemote := n.view.Peers[n.view.Owner(0)].(*link)
	if !isRemote {
		n.serve(o, &q, func(r message.Response, basis *change) { w.later(n.machine, func() { o.handle(r, basis) }) })
		return
	}
	q.Promised = n.shard.Promised()
	if n.shard.IsFollowing() && o.attempts == 1 {
		q.Follower = n.status.Run
	}
	isOver := false
	end := func(r message.Response, basis *change) {
		if !isOver {
			isOver = true
			w.later(n.machine, func() { o.handle(r, basis) })
		}
	}
	interrupt := func() { end(message.Response{Status: message.Interrupted}, nil) }
	k.to.onEnd = append(k.to.onEnd, interrupt)
	w.send(n, k.to, func() {
		w.log("%v->%v %v", n, k.to, o)
		if w.oneIn(6) { // the connection breaks, so a retry may overtake the commit
			interrupt()
		}
		k.to.serve(o, &q, func(r message.Response, basis *change) {
			w.send(k.to, n, func() {
				w.log("%v->%v %v", k.to, n, r)
				if !r.Awaits {
					end(r, basis)
					return
				}
				n.shard.Await(q.Promised, r, func(r message.Response) {
					w.checkAwaited(n, r)
					end(r, basis)
				})
			}, interrupt)
		})
	}, interrupt)
}

// serve executes an attempt, if this member is the primary. respond also gets the last change of the key before the execution.
func (n *node) serve(o *operation, q *message.Request, respond func(_ message.Response, basis *change)) {
	w, s := n.world, n.shard
	s.Promise(q.Promised)
	n.wake()
	p := s.Primary()
	if p == nil {
		respond(message.Response{Status: message.Moved}, nil)
		return
	}
	basis, term := w.lastChange(s.Copy(), q.Key), n.term
	c := replication.Call{Request: q, Reply: func(r message.Response) {
		w.afterStep(func() { w.checkResponse(term, o, r, basis) })
		respond(r, basis)
	}}
	if p.Admit(c) != replication.Admitted {
		return
	}
	old := p.Lookup(q.Key, w.clock)
	switch q.Op {
	case message.Put:
		p.Put(c, p.NewItem(q.Key, q.Value, 0, w.clock), "", w.clock)
		w.noteChange(n, o, old, basis)
	case message.Delete:
		if p.Delete(c, "", w.clock) {
			w.noteChange(n, o, old, basis)
			w.checkDeletion(n, o)
		}
	default:
		first, _ := old.Cut()
		w.checkRead(n, q.Key, old)
		p.RespondForKey(c, message.Response{Value: valuesOf(old), Dot: first.Dot}, old)
	}
}

// handle takes the response to an attempt.
func (o *operation) handle(r message.Response, basis *change) {
	n := o.caller
	if !n.isRunning() {
		return
	}
	o.isUncertain = o.isUncertain || r.Status == message.Interrupted || r.Status == message.NoDisk
	mustRetry := r.Status == message.Moved || r.Status == message.Interrupted
	if mustRetry && o.attempts < attemptsMax {
		n.afterPause(o.attempt)
		return
	}
	n.world.log("%v: %v returns %v", n, o, outcome(r))
	n.world.checkResult(o, r, basis)
	if o.Op.Writes() && !o.isUncertain {
		n.sessions = append(n.sessions, message.Request{Session: o.Session, Seq: o.Seq})
	}
	if r.Forgets {
		maps.DeleteFunc(n.seen, func(writer, last uint64) bool { return o.Seen[writer] == last })
	}
	if !n.seen.Has(r.Dot) {
		n.seen[r.Dot.Writer] = r.Dot.N
	}
}
