package request

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/frontend/outgoing"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

type timeoutKey struct{}

// WithTimeout returns a context that carries a timeout for requests.
func WithTimeout(ctx context.Context, timeout time.Duration) context.Context {
	return context.WithValue(ctx, timeoutKey{}, min(timeout, TimeoutMax))
}

// TimeoutOf returns the timeout that [WithTimeout] has set, or the default if it has set none.
func TimeoutOf(ctx context.Context) (timeout time.Duration, isSet bool) {
	if timeout, isSet = ctx.Value(timeoutKey{}).(time.Duration); isSet {
		return timeout, true
	}
	return view.QueryTimeout, false
}

// Failure is the error of a call whose handler has failed, with the text of the handler's error.
type Failure string

// Error implements error.
func (f Failure) Error() string { return view.ErrHandlerFailed.Error() + ": " + string(f) }

// Unwrap returns [view.ErrHandlerFailed].
func (Failure) Unwrap() error { return view.ErrHandlerFailed }

// Call is a request of this node.
type Call struct {
	request  outgoing.Message
	deadline core.Time
	done     func(answer []byte, err error)
}

// NewCall returns a call that has not started. The payload must not change until done is called, or the call is given up.
// done runs in the goroutine of the driver, and must not call the table.
func NewCall(to member.NodeID, topic string, payload []byte, timeout time.Duration, done func([]byte, error)) *Call {
	call := wire.Call{Kind: wire.CallRequest, Timeout: timeout + time.Millisecond - 1} // so that the handler does not give up first
	return &Call{request: outgoing.Message{To: to, Topic: topic, Payload: payload, Call: call}, done: done}
}

// Start sends the request of a call. The caller must call [Table.Forget] after its timeout.
func (t *Table) Start(c *Call) {
	v, _ := t.Machine.Lookup(c.request.To) // the queue refuses a request to an unknown member
	if t.calls == nil {
		t.calls = make(map[uint64]*Call)
	}
	t.last++
	t.calls[t.last] = c
	c.deadline = t.Now().Add(c.request.Call.Timeout)
	c.request.Call.Epoch, c.request.Call.Number = v.Claim.Epoch, t.last
	c.request.OnEnd = func(err error) {
		if err != nil {
			t.end(c, nil, err)
		}
	}
	t.Queue.Send(&c.request)
}

// Forget gives a call up, and reports whether it was still waiting. Its handler may run all the same.
func (t *Table) Forget(c *Call) bool {
	number := c.request.Call.Number
	if t.calls[number] != c {
		return false
	}
	delete(t.calls, number)
	t.Queue.Withdraw(&c.request)
	return true
}

// Cancel is [Table.Forget] before the deadline of the call. It also tells the member.
func (t *Table) Cancel(c *Call) {
	if !t.Forget(c) {
		return
	}
	to, call := c.request.To, wire.Call{Kind: wire.CallCanceled, Epoch: c.request.Call.Epoch, Number: c.request.Call.Number}
	notice := &reply{Message: outgoing.Message{To: to, Topic: c.request.Topic, Call: call}, deadline: c.deadline}
	t.send(ID{to, call.Epoch, call.Number}, notice, nil) // the requests of the member have numbers above wire.DirectSeq
}

// end ends a call at the next Flush, unless it ends in another way before.
func (t *Table) end(c *Call, answer []byte, err error) {
	t.later(func() {
		if t.Forget(c) {
			c.done(answer, err)
		}
	})
}

var errRestarted = fmt.Errorf("%w: it has restarted", view.ErrGone)

func (t *Table) onReply(e *core.Event) {
	c := t.calls[e.Seq-wire.DirectSeq]
	if c == nil || c.request.To != e.ID {
		return
	}
	switch kind := wire.CallKind(e.Count); {
	case kind == wire.CallAnswered:
		t.end(c, e.Value, nil)
	case kind == wire.CallFailed:
		t.end(c, nil, Failure(e.Value))
	case kind == wire.CallBusy && len(e.Value) > 0:
		t.end(c, nil, fmt.Errorf("%w: %s", view.ErrHandlerBusy, e.Value))
	case kind == wire.CallBusy:
		t.end(c, nil, view.ErrHandlerBusy)
	case kind == wire.CallUnhandled:
		t.end(c, nil, view.ErrNoHandler)
	default:
		t.end(c, nil, errRestarted)
	}
}

// endCalls ends the calls to a member that is gone or has another epoch now, since no reply will come.
func (t *Table) endCalls(id member.NodeID, epoch member.Epoch, isGone bool) {
	err := errRestarted
	if isGone {
		err = view.ErrGone
	}
	var ended []uint64
	for number, c := range t.calls {
		if c.request.To == id && (isGone || c.request.Call.Epoch != epoch) {
			ended = append(ended, number)
		}
	}
	slices.Sort(ended) // a simulation must not depend on the order of a map
	for _, number := range ended {
		t.end(t.calls[number], nil, err)
	}
}
