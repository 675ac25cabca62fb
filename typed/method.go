package typed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/base/declared"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// defaultLimit lets a handler that waits for one round trip of 10 ms answer 6,400 calls a second. A higher limit would
// hold more arguments in memory, and let handlers that compute take more of the CPU from the node.
const defaultLimit = 64

// Method is a call from one member to another, with an argument of type In and a result of type Out. Declare it once, and
// use it on both sides:
//
//	var getCart = typed.Method[string, Cart]{Topic: "carts.get", Errors: []error{ErrNoCart}}
//
// A call is a [hearsay.Node.Request] whose payload and answer are the encoded values. Its handler may wait, for
// example for a call to another member. A Method therefore needs a real node, and does not run in the simulator.
//
// A Method may be copied and used concurrently.
type Method[In, Out any] struct {
	// Topic names the method, in 1 to 128 bytes. Methods share their topics with [hearsay.Node.HandleQueries].
	Topic string
	// Errors keep their identity: if [errors.Is] finds one of them in the error of the handler, it also finds it in the
	// error of Call. Members recognize these errors by their texts, which must be short and differ from each other. Their
	// order does not matter, so you can add one during a rolling upgrade.
	Errors []error
	// Limit is how many calls run at once on a node; 0 means 64. Further calls wait if they can still be answered in
	// time, and fail with [hearsay.ErrHandlerBusy] if not. While the calls that run miss their deadlines, as when
	// they compete for a CPU or a lock, the node runs fewer of them. It learns their speed from the last calls, so several
	// calls time out if the handler suddenly becomes much slower. Set a low limit for calls that compete in that way.
	Limit int
	// InCodec and OutCodec encode the argument and the result; nil means JSON. The bytes that Decode gets are shared, and
	// must not be changed.
	InCodec  Codec[In]
	OutCodec Codec[Out]
}

// Handle answers the calls of the method on a node, until ctx ends or the node leaves. It returns at once. Calls of f run
// concurrently, up to the method's Limit.
//
// The context of f has the values of ctx and the deadline of the caller. It also ends when the caller cancels or is gone,
// and when the node is closed. It does not end with ctx, so that [hearsay.Node.Shutdown] can finish the running calls.
//
// If f panics, the node logs the panic with its stack, and only that call fails. Handle itself panics if the
// method is declared wrongly.
func (m Method[In, Out]) Handle(ctx context.Context, node *hearsay.Node, f func(context.Context, In) (Out, error)) {
	if err := m.validate(); err != nil {
		panic(fmt.Sprintf("typed: method %q: %v", m.Topic, err))
	}
	m.Errors = slices.Clone(m.Errors)
	door.Inside.HandleMethod(ctx, node, m.Topic, cmp.Or(m.Limit, defaultLimit), func(ctx context.Context, q hearsay.Question) (answer []byte, err error) {
		defer func() {
			if r := recover(); r != nil {
				node.Logger().Error("handler panicked", "topic", m.Topic, "peer", q.AskerName, "panic", r, "stack", string(debug.Stack()))
				answer, err = nil, fmt.Errorf("panic: %v", r)
			}
		}()
		in, err := decode(orJSON(m.InCodec), m.Topic, q.Payload)
		if err != nil {
			return nil, err
		}
		out, err := f(ctx, in)
		if err != nil {
			return nil, markDeclared(err, m.Errors)
		}
		return encode(orJSON(m.OutCodec), m.Topic, out)
	})
}

// Call calls the method on a member, which may be the node itself. It waits as long as [hearsay.Node.Request] does, and
// has the same limits on sizes. The handler runs at most once.
//
// The errors of Request say whether the handler may have run. If the handler returns an error or panics, or the member cannot
// decode the argument, the error wraps [hearsay.ErrHandlerFailed] and the matching ones of the method's Errors. If the
// result does not decode, the error wraps [ErrDecode]. With any error, the result is the zero value.
func (m Method[In, Out]) Call(ctx context.Context, node *hearsay.Node, to member.NodeID, in In) (Out, error) {
	var none Out
	payload, err := encode(orJSON(m.InCodec), m.Topic, in)
	if err != nil {
		return none, err
	}
	answer, err := node.Request(ctx, to, m.Topic, payload)
	if err != nil {
		return none, fmt.Errorf("call %q: %w", m.Topic, findDeclared(err, m.Errors))
	}
	return decode(orJSON(m.OutCodec), m.Topic, answer)
}

func (m Method[In, Out]) validate() error {
	switch {
	case m.Topic == "" || len(m.Topic) > wire.TopicMax:
		return hearsay.ErrTopic
	case m.Limit < 0:
		return errors.New("limit below 0")
	}
	return declared.Check(m.Errors)
}

func orJSON[T any](c Codec[T]) Codec[T] {
	if c == nil {
		return jsonCodec[T]{}
	}
	return c
}
