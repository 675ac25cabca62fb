package shard

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/base/codec"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/shard/internal/call"
	"github.com/hearsay-gossip/hearsay/shard/internal/host"
	"github.com/hearsay-gossip/hearsay/shard/internal/link"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// Map is one member's access to a sharded map. Its methods are safe for concurrent use. A call waits for the key's
// owner until its context ends, but at most a minute.
type Map[V any] struct {
	hinged
	name   string
	part   part
	calls  *call.Caller
	values coder[V]
	terms  Terms
}

// part is what a member has of a map: a share, or only a connection.
type part interface {
	WaitSettled(context.Context) error
	Close(context.Context) error
	Keys(yield func(string) bool)
	Stats() hearsay.ShardStats
	Register(name string, op host.Operation)
	Explain(error) error
}

// Open makes the node hold a share of the map with the given name, until [Map.Close] is called or the node leaves or stops. It returns when
// it has read the node's files of the map, and ctx bounds only that. The member takes its share of the keys when the node is ready; see
// [Map.WaitSettled]. Its zone is the one that the node has now. Open a map when the program starts, since a member that has not opened it
// takes over no keys from one that stops.
//
// A node without seeds that starts without data may be the restarted seed of a running cluster. If no listed member has the map open, the
// map then waits until 15 s after the node's start on a LAN, and 30 s on a WAN. It does not wait on a loopback address, or after [hearsay.Node.Bootstrap].
//
// The map uses the metadata key "shard/NAME", topics that begin with it, and a directory below "maps" in the data directory. A node can have
// each name open only once, and needs a MaxMessageSize of at least 512 KiB.
// Errors: [ErrOptions], [ErrTaken], [ErrClosed], that of the context, and those of a data directory whose files cannot be opened, such as [hearsay.ErrDataFormat].
func Open[V any](ctx context.Context, node *hearsay.Node, name string, opts Options[V]) (*Map[V], error) {
	if err := check(ctx, node, opts.validate(name, true)); err != nil {
		return nil, err
	}
	values := coder[V]{opts.Codec}
	h, err := host.Open(ctx, node, opts.config(name, values))
	if err != nil {
		return nil, describeOpen("open", name, err)
	}
	return &Map[V]{name: name, part: h, calls: h.Calls, values: values}, nil
}

// Connect gives a node all calls of a map that other members hold. The node gets no keys, and no member waits for it, so it suits stateless
// front ends. While no member holds the map, its keys are unavailable.
//
// Of the options, Codec must fit the stored values, and Copies matters only for [Map.Locate]. Merge, Load and operations run at this node if
// a key's owner lacks them, and Load also if a cache cannot answer. NearTTL works as at a holder, and needs Cache. MaxBytes limits the
// node's near copies and watches. The others have no effect. Errors: [ErrOptions], [ErrClosed], and that of the context.
func Connect[V any](ctx context.Context, node *hearsay.Node, name string, opts Options[V]) (*Map[V], error) {
	if err := check(ctx, node, opts.validate(name, false)); err != nil {
		return nil, err
	}
	values := coder[V]{opts.Codec}
	g, err := connect(node, opts.config(name, values))
	if err != nil {
		return nil, describeOpen("connect to", name, err)
	}
	return &Map[V]{name: name, part: g, calls: g.calls, values: values}, nil
}

// Remove deletes this node's files of a map, including those that were set aside. The node must not have the map open. Other members
// no longer wait for these files, so keys of which they were the last copy are lost. Errors: [ErrOptions], [ErrClosed], and those of the disk.
func Remove(node *hearsay.Node, name string) error {
	if err := validateName(name); err != nil {
		return err
	}
	return describeOpen("remove", name, host.Remove(node, name))
}

func check(ctx context.Context, node *hearsay.Node, errOptions error) error {
	if err := errors.Join(errOptions, ctx.Err()); err != nil {
		return err
	}
	// The node checks the size before it looks for the receiver, so this sends nothing.
	if errors.Is(node.Send(ctx, member.NodeID{}, "shard", make([]byte, link.MessageMax)), hearsay.ErrSize) {
		return fmt.Errorf("%w: the node's MaxMessageSize is below %d", ErrOptions, link.MessageMax)
	}
	return nil
}

func describeOpen(verb, name string, err error) error {
	if errors.Is(err, host.ErrOpen) {
		err = fmt.Errorf("%w: %w", ErrOptions, err)
	}
	if err != nil {
		return fmt.Errorf("%s map %q: %w", verb, name, err)
	}
	return nil
}

// describe adds the call to an error. It leaves out the key, which may be a secret such as a session ID.
func (m *Map[V]) describe(call string, err error) error {
	if err != nil {
		return fmt.Errorf("map %q: %s: %w", m.name, call, m.part.Explain(err))
	}
	return nil
}

// Get returns the value of a key, and whether the key exists. For a cache, see [Options.Load] and [Options.NearTTL].
// Errors: [ErrUnavailable], [ErrTooLarge], [ErrClosed],
// [typed.ErrDecode], and those of [Options.Load] and the context.
func (m *Map[V]) Get(ctx context.Context, key string) (value V, found bool, err error) {
	encoded, err := m.calls.Get(ctx, key, m.terms.ofLoads())
	if err == nil && encoded.Found {
		value, err = m.values.decode(encoded.Value)
	}
	return value, encoded.Found && err == nil, m.describe("get", err)
}

// Put sets the value of a key. If the earlier value is unavailable because its members have just been lost, Put succeeds, and the two
// are then concurrent. Errors: [ErrFull], [ErrTooLarge], [ErrUnavailable], [ErrClosed], and those of the codec and the context. See
// also [ErrUncertain].
func (m *Map[V]) Put(ctx context.Context, key string, value V) error {
	_, err := m.put(ctx, key, value)
	return err
}

func (m *Map[V]) put(ctx context.Context, key string, value V) (dot replica.Dot, _ error) {
	edit, err := m.editToSet(value)
	if err == nil {
		dot, err = m.calls.Put(ctx, key, edit.Value, edit.Expiry)
	}
	return dot, m.describe("put", err)
}

// editToSet returns the edit that sets a value, on the terms of m.
func (m *Map[V]) editToSet(value V) (edit message.Edit, err error) {
	edit.Action = message.Set
	edit.Expiry, err = m.terms.expiry()
	if err == nil {
		edit.Value, err = m.values.encode(value)
	}
	return edit, err
}

// Delete removes a key, if it exists. Errors: [ErrUnavailable], [ErrTooLarge], [ErrClosed], and that of the context. It fails with
// [ErrFull] only while the key has a single running copy, because no other member has room for it. See also [ErrUncertain], which a
// cache returns while it may be cut off from most of its members.
func (m *Map[V]) Delete(ctx context.Context, key string) error {
	return m.describe("delete", m.calls.Delete(ctx, key))
}

// Update replaces the value of a key with the result of f, and returns the new value. f runs in the caller's goroutine. Its first run may get
// an outdated value from this member's own copy. If so, or if another write comes between, that run has no effect and f runs again. It should
// therefore have no side effects. The key keeps its expiry, unless the [Terms] or the [Options] have a TTL.
//
// In a cache with [Options.Load], a missing key is loaded first, and the update fails if that does.
//
// Concurrent updates of a key take turns, and share their round trips. During a turn, other writes of the key wait, but for a second at
// most. For a key that is very busy, [Map.Op] is quicker.
//
// If the key's owner is suspected during the call, both it and its successor may apply f to different values. Merge then finds the effect in both of its values, so
// prefer a Merge for which that is harmless, such as a maximum or a union. A maximum does not suit a counter, because it
// drops the increments of one side of a partition.
//
// If f fails, Update writes nothing, and its error wraps that of f. The other errors are those of [Map.Get] and [Map.Put]. The first message of
// an update is usually its write, so the error wraps [ErrUncertain] if the owner is silent.
func (m *Map[V]) Update(ctx context.Context, key string, f func(value V, found bool) (V, error)) (V, error) {
	var value V
	expiry, err := m.terms.expiry()
	if err == nil {
		err = m.calls.Update(ctx, key, expiry, func(old message.Entry) (edit message.Edit, err error) {
			var unknown codec.Unknown
			if value = *new(V); old.Found {
				value, unknown, err = m.values.decodeAll(old.Value)
			}
			if err == nil {
				value, err = f(value, old.Found)
			}
			if err == nil {
				edit = message.Edit{Action: message.Set, Expiry: expiry}
				edit.Value, err = m.values.encode(value, unknown)
			}
			return edit, err
		})
	}
	if err != nil {
		return *new(V), m.describe("update", err)
	}
	return value, nil
}

// WaitSettled waits until the node is ready, and this member has all keys that the reachable members can give it, with their copies. It
// waits for no member that is not running, so some keys may still be unavailable. Use it for a readiness probe, so that a rolling restart waits
// for each member. Once it has succeeded, it returns nil at once until the map closes, because the crash of one member must not make the
// others unready. Errors: [ErrTaken], [ErrClosed], and that of the context.
func (m *Map[V]) WaitSettled(ctx context.Context) error {
	return m.describe("wait until settled", m.part.WaitSettled(ctx))
}

// Close hands this member's keys over to the others, and closes the map. The node's Leave and Shutdown do that for a map that is still open. Calls keep working during
// the hand-over, which goes on for as long as ctx allows. If ctx has already ended, as that of a signal has, Close allows it 20 s.
// When that time is over, Close waits up to a second more for the last save, unless the disk is already slow or hangs.
//
// A member with a disk keeps its copies there, so that it fetches only the differences when it returns. It hands over just what leaves two running
// copies of each key, in two zones where possible, and as far as the others have room. [Remove] deletes the files.
//
// The map is closed whatever the result. The error wraps [ErrLastCopy] if keys are left without a running copy, unless they are on the disk
// and no other member goes on. Further calls of Close wait for the first, and return its result.
func (m *Map[V]) Close(ctx context.Context) error { return m.part.Close(ctx) }

// Keys returns the keys that this member owns, in no particular order. In a settled map, each key is listed by exactly one member.
// While keys move, a key may be listed by two members or by none. The loop may call the map. [Map.All] lists the keys of all members.
func (m *Map[V]) Keys() iter.Seq[string] { return m.part.Keys }

// Locate returns the members that should have a key now, with the owner first. It sends no request. The result
// is empty while this member knows no owner.
func (m *Map[V]) Locate(key string) (ids []member.NodeID) {
	v := m.calls.Roster.View()
	for _, home := range v.Homes[place.ShardOf(key, len(v.Homes))] {
		ids = append(ids, v.Statuses[home.Run].ID)
	}
	return ids
}

// Stats returns the present numbers of this member. Until the map is closed, they are also part of the node's Stats, and so of its metrics.
func (m *Map[V]) Stats() hearsay.ShardStats { return m.part.Stats() }
