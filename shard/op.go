package shard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/codec"
	"github.com/hearsay-gossip/hearsay/internal/base/declared"
	"github.com/hearsay-gossip/hearsay/shard/internal/call"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/typed"
)

// Edit is a key as an operation sees it. The key changes only if the operation calls one of the methods, of which the last one counts.
type Edit[V any] struct {
	Entry[V]
	action message.Action
	until  message.Expiry // 0 for the TTL of the call
}

// Set sets the value. The key keeps the expiry that it had before the call, unless the [Terms] or the [Options] have a TTL.
func (e *Edit[V]) Set(value V) {
	e.Value, e.Found, e.action, e.until = value, true, message.Set, 0
}

// SetUntil sets the value, which expires at a time, or never if that is zero. Pass e.Expires to keep the expiry in spite of a TTL.
func (e *Edit[V]) SetUntil(value V, expires time.Time) {
	e.Set(value)
	e.Expires, e.until = expires, message.At(0)
	if !expires.IsZero() {
		e.until = message.At(message.Micros(expires))
	}
}

// Delete removes the key.
func (e *Edit[V]) Delete() { e.Entry, e.action = Entry[V]{Key: e.Key}, message.Remove }

// Op is an operation with an argument of type A and a result of type R; see [Map.Op]. It is safe for concurrent use.
type Op[A, R any] struct {
	call func(ctx context.Context, key string, argument A) (R, error)
}

// Op declares an operation under a name, and makes this member run it for the keys that it owns. Declare it at all members, right after [Open].
// A call then takes one round trip, and does not send the value to the caller. Arguments and results are encoded as values are by default.
//
// While f runs, other writes of its key wait, and so f must not write that key through the map. If f fails or panics, the key stays as it is.
// Callers get the text of the error, which also wraps those of errs that it wrapped at the owner, as for a [typed.Method]. f may run more than once for
// one call, of which only the last run has an effect, so it should have no side effects.
//
// Op panics if the name is empty or longer than [KeyMax], or if errs cannot be told apart by their texts.
func (m *Map[V]) Op[A, R any](name string, f func(e *Edit[V], argument A) (R, error), errs ...error) Op[A, R] {
	if err := declared.Check(errs); err != nil || name == "" || len(name) > KeyMax {
		panic(fmt.Sprintf("shard: operation %q: %v", name, errors.Join(err, fmt.Errorf("want a name of 1 to %d bytes, and distinct errors", KeyMax))))
	}
	o := &operation[V, A, R]{m, name, f, slices.Clone(errs)}
	m.part.Register(name, func(old message.Entry, argument []byte, expiry message.Expiry) (message.Edit, []byte, error) {
		edit, result, err := o.run(old, argument, expiry)
		if err != nil && !errors.Is(err, errOwnSize) {
			err = errors.New(declared.Mark(err, o.known()))
		}
		return edit, result, err
	})
	return Op[A, R]{o.call}
}

// Call runs the operation on a key, and returns its result. It takes effect once, and if it has to retry, it returns the result of that one time.
//
// If the key's owner lacks the operation, as it may during a rollout, Call runs it at this member, in the way of [Map.Update]. It does not do
// so if an earlier owner may have run it, and then fails with [ErrUncertain]. The other errors are those of the operation and of Update.
func (o Op[A, R]) Call(ctx context.Context, key string, argument A) (R, error) {
	return o.call(ctx, key, argument)
}

type operation[V, A, R any] struct {
	m    *Map[V]
	name string
	f    func(*Edit[V], A) (R, error)
	errs []error
}

var errOwnSize = fmt.Errorf("result of the operation: %w", ErrTooLarge)

// known returns the errors that keep their identity.
func (o *operation[V, A, R]) known() []error { return append(slices.Clip(o.errs), typed.ErrDecode) }

// run runs the function on encoded values, at the owner or at the caller.
func (o *operation[V, A, R]) run(old message.Entry, encoded []byte, expiry message.Expiry) (edit message.Edit, result []byte, err error) {
	argument, err := coder[A]{}.decode(string(encoded))
	var value V
	var unknown codec.Unknown
	if err == nil && old.Found {
		value, unknown, err = o.m.values.decodeAll(old.Value)
	}
	if err != nil {
		return edit, nil, err
	}
	e := &Edit[V]{Entry: entryOf(old, value)}
	answer, err := o.f(e, argument)
	if err == nil {
		result, err = coder[R]{}.encode(answer)
	}
	if err == nil && len(result) > ResultMax {
		err = fmt.Errorf("%w: %d bytes, want at most %d", errOwnSize, len(result), ResultMax)
	}
	if edit.Action = e.action; err == nil && e.action == message.Set {
		edit.Expiry = cmp.Or(e.until, expiry)
		edit.Value, err = o.m.values.encode(e.Value, unknown)
	}
	return edit, result, err
}

func (o *operation[V, A, R]) call(ctx context.Context, key string, argument A) (answer R, err error) {
	expiry, err := o.m.terms.expiry()
	var encoded []byte
	if err == nil {
		encoded, err = coder[A]{}.encode(argument)
	}
	var result string
	if err == nil {
		result, err = o.callEncoded(ctx, key, encoded, expiry)
	}
	if err == nil {
		if answer, err = (coder[R]{}).decode(result); err != nil {
			err = call.Uncertain(err, true)
		}
	}
	return answer, o.m.describe(o.name, err)
}

func (o *operation[V, A, R]) callEncoded(ctx context.Context, key string, argument []byte, expiry message.Expiry) (string, error) {
	calls := o.m.calls
	result, ran, err := calls.Run(ctx, key, o.name, argument, expiry)
	if failure, has := errors.AsType[call.Failure](err); has && !errors.Is(err, typed.ErrDecode) {
		return "", call.Uncertain(declared.Find(string(failure), o.known()), errors.Is(err, ErrUncertain))
	}
	if ran {
		return result, err
	}
	err = calls.Update(ctx, key, expiry, func(old message.Entry) (edit message.Edit, _ error) {
		err := call.Guard(calls.Node, o.name, func() (err error) {
			var encoded []byte
			edit, encoded, err = o.run(old, argument, expiry)
			result = string(encoded)
			return err
		})
		return edit, err
	})
	return result, err
}
