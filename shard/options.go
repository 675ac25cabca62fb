package shard

import (
	"cmp"
	"errors"
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/hearsay-gossip/hearsay/typed"
)

const (
	// KeyMax is the length of the longest key, in bytes.
	KeyMax = 1024
	// ValueMax is the size of the largest encoded value, in bytes. A larger value would delay the writes behind it.
	ValueMax = 256 << 10

	nameMax       = 100 // leaves room for the rest of a topic
	copiesMax     = 16  // the limit of package ring
	copiesDefault = 3
	bytesDefault  = 1 << 30

	// shardsDefault is part of the protocol. With more shards, members' shares would be more equal, but every change of
	// members would take more messages.
	shardsDefault = 256
)

var (
	// ErrOptions is wrapped by the error of [Open] for a wrong name or option.
	ErrOptions = errors.New("shard options")
	// ErrUncertain is wrapped by the error of a write that may have taken effect, or may still do so.
	ErrUncertain = errors.New("the write may have taken effect")
	// ErrUnavailable means that no reachable member has a complete copy of the key, or that no owner has answered for a minute.
	ErrUnavailable = errors.New("key is unavailable")
	// ErrFull means that a member that would store the value has reached its [Options.MaxBytes].
	ErrFull = errors.New("a member is full")
	// ErrTooLarge means that a key exceeds [KeyMax], or a value exceeds [ValueMax].
	ErrTooLarge = errors.New("key or value is too large")
	// ErrClosed means that the map or its node is closed.
	ErrClosed = errors.New("map is closed")
	// ErrLastCopy means that [Map.Close] has discarded keys of which it may have had the last copy.
	ErrLastCopy = errors.New("discarded keys that no other member has taken over")
)

// Options configure a member's part of a map. The zero value of a field means its default. Members may have different options, as
// they do during a rollout. For each key, those of its owner apply.
type Options[V any] struct {
	// Merge combines two values that were written concurrently, by two owners of a key. It is required; a cache can use [Later].
	// The owners' clocks decide which value is the earlier one. Merge runs at the key's owner for each read, until the key is
	// written again. It may be called concurrently.
	Merge func(earlier, later V) V
	// Copies is how many members keep each key, in different zones where possible: 2 to 16, default 3.
	Copies int
	// TTL is how long a key lives after its last write. By default, keys do not expire.
	TTL time.Duration
	// Codec encodes values. By default, a string or a []byte is stored as it is, and any other type as JSON. Every member must be
	// able to decode what the others encode. With JSON, [Map.Update] and Merge fail with [typed.ErrDecode] for a value that has a field
	// which V lacks, because they would erase it; only a type's own UnmarshalJSON can hide such a field. Tag a new field with
	// omitzero, and set it only when all members know it. Before you remove the field or roll back, clear it in all values.
	Codec typed.Codec[V]
	// MaxBytes limits the memory for this member's copies; the default is 1 GiB. At the limit, writes that would add to them
	// fail with [ErrFull]. A member exceeds its limit rather than refuse keys that are handed over, so leave room for the
	// share of a member that fails.
	MaxBytes int64

	shards int // tests use few
}

// Later is an [Options.Merge] that keeps the later value, and so drops an acknowledged write. It suits caches.
func Later[V any](_, later V) V { return later }

func (o Options[V]) validate(name string) error {
	var errs []error
	if name == "" || len(name) > nameMax || !utf8.ValidString(name) {
		errs = append(errs, fmt.Errorf("%w: name %q, want 1 to %d bytes of UTF-8", ErrOptions, name, nameMax))
	}
	if o.Merge == nil {
		errs = append(errs, fmt.Errorf("%w: Merge is required; shard.Later keeps the later value", ErrOptions))
	}
	if o.Copies != 0 && (o.Copies < 2 || o.Copies > copiesMax) {
		errs = append(errs, fmt.Errorf("%w: %d copies, want 2 to %d", ErrOptions, o.Copies, copiesMax))
	}
	if o.TTL < 0 {
		errs = append(errs, fmt.Errorf("%w: TTL %v is negative", ErrOptions, o.TTL))
	}
	if o.MaxBytes < 0 {
		errs = append(errs, fmt.Errorf("%w: MaxBytes %d is negative", ErrOptions, o.MaxBytes))
	}
	return errors.Join(errs...)
}

// settings are the options that do not depend on the type of the values.
type settings struct {
	copies, shards int
	ttl            time.Duration
	bytesMax       int64
}

func (o Options[V]) settings() settings {
	return settings{
		copies: cmp.Or(o.Copies, copiesDefault), shards: cmp.Or(o.shards, shardsDefault),
		ttl: o.TTL, bytesMax: cmp.Or(o.MaxBytes, bytesDefault),
	}
}
