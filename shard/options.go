package shard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/hearsay-gossip/hearsay/internal/base/diskspace"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/shard/internal/call"
	"github.com/hearsay-gossip/hearsay/shard/internal/host"
	"github.com/hearsay-gossip/hearsay/shard/internal/link"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/typed"
)

const (
	// KeyMax is the length of the longest key, which is 1 KiB.
	KeyMax = message.KeyMax
	// ValueMax is the size of the largest encoded value or argument of an operation, which is 256 KiB. A larger value would delay
	// the writes behind it.
	ValueMax = message.ValueMax
	// ResultMax is the size of the largest encoded result of an operation, which is 64 KiB. Members keep a result for retries.
	ResultMax = link.ResultMax

	nameMax       = 100 // leaves room for the rest of a topic
	copiesDefault = 3

	// shardsDefault is part of the protocol. With more shards, members' shares would be more equal, but every change of
	// members would take more messages.
	shardsDefault = 256
)

var (
	// ErrOptions is wrapped by the error for a wrong name, option or prefix.
	ErrOptions = errors.New("shard options")
	// ErrUncertain is wrapped by the error of a write that may have taken effect, or may still do so. If too few disks work,
	// the error also wraps [hearsay.ErrDiskDegraded].
	ErrUncertain = call.ErrUncertain
	// ErrUnavailable means that no reachable member has a complete copy of the key, or that no owner has answered for a minute.
	// Other keys may work, so a program should fail only the request that needs this one.
	ErrUnavailable = call.ErrUnavailable
	// ErrFull means that a member that would store the value has reached its memory limit (see [Options.MaxBytes]), or is short of disk space. The error names that member.
	ErrFull = call.ErrFull
	// ErrTooLarge means that a key exceeds [KeyMax], a value exceeds [ValueMax], or a result exceeds [ResultMax].
	ErrTooLarge = call.ErrTooLarge
	// ErrChanged means that [Map.PutIf] or [Map.DeleteIf] has done nothing, because the key has another version.
	ErrChanged = call.ErrChanged
	// ErrClosed means that the map or its node is closed.
	ErrClosed = call.ErrClosed
	// ErrLastCopy means that [Map.Close] has left keys without a running copy. Without a disk, they are lost. With one, they are
	// unavailable to the members that go on, so do not delete the disk.
	ErrLastCopy = host.ErrLastCopy
	// ErrTaken means that agents hold a map of this name, which a program can use only with [Connect]. If the node learns that after [Open] has
	// returned, the map closes, and its calls and [Map.WaitSettled] return this error along with [ErrClosed].
	ErrTaken = host.ErrTaken
)

// Options configure a member's part of a map. The zero value of a field means its default. Members may have different options, as
// they do during a rollout. For each key, those of its owner apply, except for NearTTL.
type Options[V any] struct {
	// Merge combines two values that were written concurrently, by two owners of a key. [Open] requires it, except for a cache.
	// The owners' clocks decide which value is the earlier one. Merge runs at the key's owner for each read, until the key is
	// written again. It may be called concurrently.
	Merge func(earlier, later V) V
	// Copies is how many members keep each key: 2 to 16, or 1 for a cache; default 3. They are in different zones, as far as
	// that gives no member more than twice the mean share.
	Copies int
	// TTL is how long a key lives after its last write, unless that has [Terms]. By default, keys do not expire.
	TTL time.Duration
	// Codec encodes values. Every member must be able to decode what the others encode. By default, a string or a []byte is stored
	// as it is, and any other type as JSON, with the checks that package typed describes.
	//
	// With JSON, releases of a program can add and remove fields. [Map.Update], operations and Merge keep the fields that V lacks. If
	// they remove an entry of a map or an element of a list, or set a pointer to nil, its unknown fields go with it. They fail with
	// [typed.ErrDecode] if it is unclear what has become of an element that has such a field. To avoid that, give the elements a unique
	// field named ID or Key.
	Codec typed.Codec[V]
	// MaxBytes limits the memory for this member's copies. At the limit, writes that would add to them
	// fail with [ErrFull]. A member exceeds its limit rather than refuse the keys of one that has failed or leaves for good,
	// so leave room for that share. Its files take up to three times the memory that is in use. Writes also fail with ErrFull if that would leave
	// the node less than 1 GiB, or a quarter of a smaller disk.
	//
	// By default, a map takes at most 1 GiB, and all such maps of a node together take at most half of the process's memory limit. That is
	// the limit of its cgroup, or GOMEMLIMIT if that is lower.
	//
	// Whatever their MaxBytes, all maps of a node together take only what fits into the cgroup: two thirds of its limit beyond the first
	// 64 MiB, but at least half of it. At either bound the caches evict, and only then are the other maps full. [Map.Stats] has the present limit.
	//
	// Keys and values lie outside Go's heap, so a full map adds up to 1.4 times its limit to the process. If the program sets GOMEMLIMIT, and on
	// Windows, they are on the heap.
	MaxBytes int64
	// InMemory keeps the map off the disk, even if the node has a data directory. The map is then lost when all members stop. Set it if
	// the directory does not outlive its process, since the others would wait for it. Files from earlier runs are set aside.
	InMemory bool
	// Cache says that the data can be made again. It implies InMemory. While all members say so, a full map evicts the keys that were used
	// least, and a key without a copy is missing. So that no invalidation is lost, all keys of a shard are dropped if both sides of a
	// partition have written to it, or if its owner and another holder are lost for good. [Map.Close] never returns [ErrLastCopy], and
	// a start does not wait for other members.
	//
	// While at least half of the members are silent, and not proven to have crashed, a deletion takes effect at the others, and fails with
	// [ErrUncertain]. The silent members would keep the key if this side were restarted before it meets them, so repeat the deletion later.
	// One silent member is enough for that error while the node may be on the smaller side of its whole cluster.
	Cache bool
	// Load fetches a key that a cache lacks, and reports whether the source has it. Reads, updates and operations run it at the key's owner,
	// once for all concurrent callers in the cluster. The result is not stored if it is an error or exceeds [ValueMax], or if the key has been
	// written or deleted since Load began. Of an error, callers get only the text.
	//
	// If the cache cannot answer, [Map.Get] and [Map.GetAll] run Load at their own member, return the result, and store nothing. That is so
	// if the key or its value is too large, if the key has no owner, or if the owner refuses connections, has been silent for a second, or has
	// waited as long for other members. Callers that come during such a load share the next one.
	//
	// The context of Load ends after a minute. If all its callers have gone, a load that can still be stored goes on, so that a slow source
	// fills the cache too. A member keeps the oldest 64 of such loads, and cancels all others that have no caller.
	Load func(ctx context.Context, key string) (V, bool, error)
	// NearTTL is how long this member of a cache may repeat a value that it has read, without asking the key's owner. That makes
	// [Map.Get] and [Map.GetAll] cheap for hot keys, but they may miss the writes of other members for that long. This member's own writes
	// and deletions take effect at once, and no value outlasts its expiry. By default, each read asks the owner.
	//
	// These near copies take up to a sixteenth of MaxBytes, in addition to it. Missing keys have none. The owner hears of the reads every
	// few seconds, so that it does not evict their keys.
	NearTTL time.Duration
	// Exposed lets agents read and write the keys for their clients, as the bytes that Codec makes. They do so only while all holders
	// of the map have set it. A client can write any bytes, so a value may then fail to decode.
	Exposed bool

	isAgent bool
	// Tests use few shards, little memory, and disks that fail.
	processLimit int64
	cgroupLimit  int64
	shards       int
	fs           snapshot.AppendFS
	space        func(dir string) diskspace.Space
}

// Later is an [Options.Merge] that keeps the later value, and so drops an acknowledged write.
func Later[V any](_, later V) V { return later }

func validateName(name string) error {
	if name == "" || len(name) > nameMax || !utf8.ValidString(name) {
		return fmt.Errorf("%w: name %q, want 1 to %d bytes of UTF-8", ErrOptions, name, nameMax)
	}
	return nil
}

func (o Options[V]) validate(name string, holds bool) error {
	errs := []error{validateName(name)}
	refuse := func(format string, args ...any) {
		errs = append(errs, fmt.Errorf("%w: %s", ErrOptions, fmt.Sprintf(format, args...)))
	}
	if holds && o.Merge == nil && !o.Cache {
		refuse("Merge is required; shard.Later keeps the later value")
	}
	if o.Copies < 0 || o.Copies > place.CopiesMax || (o.Copies == 1 && !o.Cache) {
		refuse("%d copies, want 2 to %d, or 1 for a cache", o.Copies, place.CopiesMax)
	}
	if o.TTL < 0 {
		refuse("TTL %v is negative", o.TTL)
	}
	if o.MaxBytes < 0 {
		refuse("MaxBytes %d is negative", o.MaxBytes)
	}
	if holds && o.Load != nil && !o.Cache {
		refuse("Load needs Cache")
	}
	if o.NearTTL < 0 {
		refuse("NearTTL %v is negative", o.NearTTL)
	}
	if o.NearTTL > 0 && !o.Cache {
		refuse("NearTTL needs Cache")
	}
	return errors.Join(errs...)
}

// onViolation gets the error if an invariant of a map does not hold. The map then closes anyway, so only tests set it.
var onViolation func(error)

func (o Options[V]) config(name string, values coder[V]) host.Config {
	cfg := host.Config{
		Name: name, Shards: cmp.Or(o.shards, shardsDefault), Copies: cmp.Or(o.Copies, copiesDefault), TTL: o.TTL, NearTTL: o.NearTTL,
		MaxBytes: o.MaxBytes, CgroupLimit: o.cgroupLimit, ProcessLimit: o.processLimit, InMemory: o.InMemory, Cache: o.Cache,
		FS: o.fs, Space: diskspace.Of, Agent: o.isAgent, Exposed: o.Exposed, OnViolation: onViolation,
	}
	if cfg.FS == nil {
		cfg.FS, _ = snapshot.OS().(snapshot.AppendFS) // it is one
	}
	if o.space != nil {
		cfg.Space = o.space
	}
	if o.Merge != nil {
		cfg.Merge = values.merging(o.Merge)
	}
	if o.Load != nil {
		cfg.Load = func(ctx context.Context, key string) ([]byte, bool, error) {
			value, found, err := o.Load(ctx, key)
			if err != nil || !found {
				return nil, false, err
			}
			encoded, err := values.encode(value)
			return encoded, true, err
		}
	}
	return cfg
}
