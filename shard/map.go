package shard

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/typed"
)

// Map is one member's access to a sharded map. Its methods are safe for concurrent use. A call waits for the key's
// owner until its context ends, but at most a minute.
type Map[V any] struct {
	host  *host
	codec typed.Codec[V]
	whole typed.Codec[V] // decodes values that will be encoded again
	merge func(earlier, later V) V
}

// Open makes the node a member of the map with the given name, until [Map.Close] is called or the node leaves or stops. It returns at once, and
// ctx does not limit the life of the map. The member takes its share of the keys when the node is ready; see
// [Map.WaitSettled]. Its zone is the one that the node has now.
//
// If no listed member has the map open, it may still exist at members that the node has not met:
//
//   - Nodes that start without a data directory, or with an empty one, may be the restarted seeds of a running cluster. The map
//     waits until that cluster has had time to find them, which is 15 s after the node's start on a LAN, and 30 s on a WAN.
//     A node with a loopback address does not wait.
//   - A node that misses at least half of the cluster of its last run waits until those peers return or are retired.
//
// [hearsay.Node.Bootstrap] ends both waits.
//
// The map uses the metadata key "shard/NAME", and topics that begin with it. A node can have each name open only once,
// and needs a MaxMessageSize of at least 512 KiB.
// Errors: [ErrOptions], [ErrClosed], and that of the context.
func Open[V any](ctx context.Context, node *hearsay.Node, name string, opts Options[V]) (*Map[V], error) {
	if err := errors.Join(opts.validate(name), ctx.Err()); err != nil {
		return nil, err
	}
	// The node checks the size before it looks for the receiver, so this sends nothing.
	if errors.Is(node.Send(ctx, member.NodeID{}, name, make([]byte, messageMax)), hearsay.ErrSize) {
		return nil, fmt.Errorf("%w: the node's MaxMessageSize is below %d", ErrOptions, messageMax)
	}
	m := &Map[V]{merge: opts.Merge}
	m.codec, m.whole = opts.codecs()
	var err error
	m.host, err = startHost(node, name, opts.settings(), m.mergeEncoded)
	if err != nil {
		return nil, fmt.Errorf("open map %q: %w", name, err)
	}
	return m, nil
}

// Get returns the value of a key, and whether the key exists. Errors: [ErrUnavailable], [ErrTooLarge], [ErrClosed],
// [typed.ErrDecode], and that of the context.
func (m *Map[V]) Get(ctx context.Context, key string) (value V, found bool, err error) {
	value, version, err := m.read(ctx, key, m.codec)
	return value, version != "", m.describe("get", false, err)
}

// Put sets the value of a key. It also succeeds while the earlier value is unavailable, and the two are then concurrent.
// Errors: [ErrFull], [ErrTooLarge], [ErrUnavailable], [ErrClosed], and those of the codec and the context. See also [ErrUncertain].
func (m *Map[V]) Put(ctx context.Context, key string, value V) error {
	uncertain, err := m.write(ctx, request{op: opPut, key: key}, value)
	return m.describe("put", uncertain, err)
}

// Delete removes a key, if it exists. Errors: [ErrUnavailable], [ErrTooLarge], [ErrClosed], and that of the context. See also
// [ErrUncertain].
func (m *Map[V]) Delete(ctx context.Context, key string) error {
	_, uncertain, err := m.host.call(ctx, request{op: opDelete, key: key})
	return m.describe("delete", uncertain, err)
}

// Update replaces the value of a key with the result of f, and returns the new value. If another write comes between the read and
// the write, f runs again with the newer value, so it should have no side effects. It runs in the caller's goroutine.
// If the key's owner is suspected during the call, both it and its successor may apply f to different values. Merge then finds the effect in both of its values, so
// prefer a Merge for which that is harmless, such as a maximum or a union. A maximum does not suit a counter, because it
// drops the increments of one side of a partition.
//
// If f fails, Update writes nothing, and its error wraps that of f. The other errors are those of [Map.Get] and [Map.Put].
func (m *Map[V]) Update(ctx context.Context, key string, f func(value V, found bool) (V, error)) (V, error) {
	var none V
	everUncertain := false
	for conflicts := 0; ; conflicts++ {
		began := time.Now()
		value, version, err := m.read(ctx, key, m.whole)
		if err == nil {
			value, err = f(value, version != "")
		}
		if err != nil {
			return none, m.describe("update", everUncertain, err)
		}
		uncertain, err := m.write(ctx, request{op: opSwap, key: key, version: version}, value)
		everUncertain = everUncertain || uncertain
		if err == nil {
			return value, nil
		}
		if !errors.Is(err, errConflict) {
			return none, m.describe("update", everUncertain, err)
		}
		// Rivals pause for a few attempts' time, so that they do not collide again. The next read notices the end of ctx.
		sleep(ctx, rand.N(1+min(time.Since(began)*time.Duration(min(conflicts, 8)), pauseMax)))
	}
}

// WaitSettled waits until this member has its keys, and they have their copies. Use it for a readiness probe, so that a
// rolling restart waits for each member. Once it has succeeded, it returns nil at once until the map closes, because the crash of one
// member must not make the others unready. Errors: [ErrClosed], and that of the context.
func (m *Map[V]) WaitSettled(ctx context.Context) error { return m.host.waitSettled(ctx) }

// Close hands this member's keys over to the others, and closes the map. The node's Leave and Shutdown do that for a map that is still open. Calls keep working during
// the hand-over. If ctx has already ended, as that of a signal has, Close allows the hand-over 20 s.
//
// The map is closed whatever the result. The error wraps [ErrLastCopy] if keys were left when ctx ended or the node stopped, or if no member
// remains to take them. Further calls of Close wait for the first, and return its result.
func (m *Map[V]) Close(ctx context.Context) error { return m.host.close(ctx) }

// Keys returns the keys that this member owns, in no particular order. In a settled map, each key is listed by exactly one member.
// While keys move, a key may be listed by two members or by none. The loop may call the map.
func (m *Map[V]) Keys() iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, s := range m.host.shards {
			for _, key := range m.host.ownedKeys(s) {
				if !yield(key) {
					return
				}
			}
		}
	}
}

// Locate returns the members that should have a key now, with the owner first. It sends no request. The result
// is empty while this member knows no owner.
func (m *Map[V]) Locate(key string) []member.NodeID { return m.host.locate(key) }

// Stats returns the present numbers of this member. They are also part of the node's Stats, and so of its metrics.
func (m *Map[V]) Stats() hearsay.ShardStats { return m.host.stats() }

// read returns the value of a key and its version, which is empty if the key is missing.
func (m *Map[V]) read(ctx context.Context, key string, codec typed.Codec[V]) (value V, version string, err error) {
	r, _, err := m.host.call(ctx, request{op: opGet, key: key})
	if err != nil || r.version == "" {
		return value, "", err
	}
	decoded, err := codec.Decode([]byte(r.value))
	if err != nil {
		return value, "", fmt.Errorf("%w: %w", typed.ErrDecode, err)
	}
	return decoded, r.version, nil
}

func (m *Map[V]) write(ctx context.Context, q request, value V) (uncertain bool, err error) {
	encoded, err := m.codec.Encode(value)
	if err != nil {
		return false, fmt.Errorf("encode: %w", err)
	}
	q.value = string(encoded)
	_, uncertain, err = m.host.call(ctx, q)
	return uncertain, err
}

// mergeEncoded merges concurrent values, which are ordered by time.
func (m *Map[V]) mergeEncoded(versions []version) (string, error) {
	var merged V
	for i, v := range versions {
		value, err := m.whole.Decode([]byte(v.value))
		if err != nil {
			return "", err
		}
		if i > 0 {
			value = m.merge(merged, value)
		}
		merged = value
	}
	encoded, err := m.codec.Encode(merged)
	return string(encoded), err
}

// describe adds the call to an error. It leaves out the key, which may be a secret such as a session ID.
func (m *Map[V]) describe(call string, uncertain bool, err error) error {
	switch {
	case err == nil:
		return nil
	case uncertain:
		return fmt.Errorf("map %q: %s: %w; %w", m.host.name, call, err, ErrUncertain)
	}
	return fmt.Errorf("map %q: %s: %w", m.host.name, call, err)
}
