package facts

import (
	"cmp"
	"fmt"
	"strings"
)

// Limits bound memory and traffic. The zero value of a field means its default; all nodes
// of a cluster should have the same.
type Limits struct {
	// Bytes bounds the size of all keys and values together; default 256 MiB. A node accepts a
	// little more than twice that from others, since both sides of a partition may have filled their
	// stores. Writes that it refuses would hold up the deletions and revocations behind them.
	Bytes int
	// OriginBytes bounds the size of the keys and values that one node has written in one epoch;
	// default half of Bytes. So a node that writes too much leaves room for the others.
	OriginBytes int
	// Rate is how fast a node may write, in bytes a second; default 16 MiB. In each second in which
	// it has a lasting backlog of some MiB, the node halves its rate. Afterwards the rate rises by a sixteenth of
	// the limit a second. The default applies only while [Config.LargeBacklog] reports true.
	Rate int
	// PeerRate is how much a peer that catches up may be sent, in bytes a second; default 128 MiB.
	PeerRate int
	// Forgotten is how many records of forgotten deletions a node keeps, for nodes that no member
	// knows yet; default 10,000, none if negative.
	Forgotten int
	// Records is how many records of deleted and replaced writes a node keeps while a dead member
	// may not have seen them; default 16,384. If there are more keys than that, it keeps as many
	// records as keys. If there are too many, it keeps only the last one of each writer for each
	// key. If there are too many deleted keys, it stops waiting for members that are lost.
	Records int
	// Epochs is how many of its ended epochs with writes a node leaves open; default 100. Each takes
	// about 18 bytes in a vector. A write that turns up only after its epoch was closed is lost.
	Epochs int
}

func (l *Limits) setDefaults() {
	l.Bytes = cmp.Or(l.Bytes, 256<<20)
	l.OriginBytes = cmp.Or(l.OriginBytes, l.Bytes/2)
	l.Rate = cmp.Or(l.Rate, 16<<20)
	l.PeerRate = cmp.Or(l.PeerRate, 128<<20)
	l.Forgotten = max(cmp.Or(l.Forgotten, 10_000), 0)
	l.Records = cmp.Or(l.Records, 1<<14)
	l.Epochs = cmp.Or(l.Epochs, 100)
}

// weigh adds size, which may be negative, to the byte counts that the entry belongs to. Expired
// entries have a limit of their own, of the same size: they are kept until a round has shown that they have
// expired by all clocks, and the application cannot delete them to make room.
func (k *keys) weigh(e *Entry, size int) {
	if e.state&expired != 0 {
		k.expiredBytes += size
		return
	}
	k.bytes += size
	if e.Voided() {
		k.voidedBytes += size
	}
	if strings.HasPrefix(e.text, InternalPrefix) {
		k.internalBytes += size
	}
	e.origin.bytes += size
}

// InternalPrefix begins the keys of hearsay's own data, such as tokens and their revocations.
const InternalPrefix = "\x00i"

// externalPrefix begins the keys of the external services of agents. Those that exist may grow into
// half of the reserve, since a check must be able to fail in a full store.
const externalPrefix = "hearsay/nodes"

// entryCost is about what an entry takes in memory beside its key and value, in bytes.
const entryCost = 160

// memory returns about how much the entries take, without the values that have expired. Its limit is twice
// Limits.Bytes, and binds only the writes of this node, so that a store from an earlier release still syncs.
func (k *keys) memory() int { return k.bytes + entryCost*k.Len() }

// hasManyTombstones reports whether tombstones outnumber both the live keys and Limits.Records, or take an eighth
// of Limits.Bytes in memory. The second bound is for stores with so many live keys that the first would come too late.
func (k *keys) hasManyTombstones() bool {
	limits := &k.cfg.Limits
	return k.deleted > max(limits.Records, k.visible) || k.deletedBytes+entryCost*k.deleted > limits.Bytes/8
}

// fits returns an error if there is no room for this node to make a write. The present value of the key
// does not count, since it will be replaced. Deletions and hearsay's own data may go a sixteenth beyond
// each limit, so that an operator can still act. The latter have that much room even in a store that
// is overfull after a partition.
func (k *keys) fits(e *Entry) error {
	size, room, own := len(e.text), 0, 0
	old, exists := k.Get(e.Key())
	if exists && old.state&expired == 0 {
		if room = len(old.text); old.origin == k.own.origin {
			own = room
		}
	}
	limits := &k.cfg.Limits
	internal := strings.HasPrefix(e.text, InternalPrefix)
	if internal && k.internalBytes+size <= limits.OriginBytes/16 {
		return nil
	}
	over := func(used, limit int) bool {
		if e.Deleted() || internal {
			return used-limit > limit/16
		}
		if exists && old.Visible() && strings.HasPrefix(e.text, externalPrefix) {
			return used-limit > limit/32
		}
		return used > limit
	}
	switch {
	case over(k.bytes+size-room, limits.Bytes) && size > room:
		return fmt.Errorf("%s, limit %d: %w", k.describeBytes(), limits.Bytes, ErrFull)
	case over(k.ownBytes()+size-own, limits.OriginBytes) && size > own:
		return fmt.Errorf("%d bytes held by this node, limit %d: %w", k.ownBytes(), limits.OriginBytes, ErrFull)
	case over(k.memory()/2, limits.Bytes) && (!exists || size > room):
		const text = "%d keys and %d records of deleted ones take %d bytes of memory, limit %d: %w"
		return fmt.Errorf(text, k.visible, k.Len()-k.visible, k.memory(), 2*int64(limits.Bytes), ErrFull)
	case e.expires != 0 && over(k.expiredBytes, limits.Bytes):
		return fmt.Errorf("%d bytes of expired values are not dropped yet, limit %d for writes with a TTL: %w", k.expiredBytes, limits.Bytes, ErrFull)
	}
	return nil
}

// describeBytes says how much is held, and how much of that no reader sees.
func (k *keys) describeBytes() string {
	if k.voidedBytes == 0 {
		return fmt.Sprintf("%d bytes held", k.bytes)
	}
	return fmt.Sprintf("%d bytes held (%d by leases of absent members, which end when these are retired or forgotten)", k.bytes, k.voidedBytes)
}

// ownBytes returns what counts against Limits.OriginBytes.
func (k *keys) ownBytes() int { return max(k.own.bytes-k.own.restored, 0) }

// fitsRestored is fits for a value from a backup. Its limit is what other nodes accept.
func (k *keys) fitsRestored(e *Entry) error {
	if k.isOverfull(e) {
		return fmt.Errorf("%d bytes held, more than twice the limit of %d: %w", k.bytes, k.cfg.Limits.Bytes, ErrFull)
	}
	return nil
}

func (k *keys) isOverfull(e *Entry) bool {
	return (k.bytes+len(e.text))/2 > k.cfg.Limits.Bytes+k.cfg.Limits.Bytes/8
}

// refuses reports whether there is no room for a write of another node. The write then stays
// unknown, and comes again later.
//
// A write is not refused because the clock of its writer is ahead, however far. If it waited until
// its time has come, it would then replace what was written in the meantime.
func (k *keys) refuses(e *Entry) bool {
	if e.time > timeMax {
		k.drops[dropAhead]++
		return true
	}
	l := &k.cfg.Limits
	if !e.Deleted() && k.isOverfull(e) {
		k.drops[dropFull]++
		return true
	}
	if e.expires != 0 && k.expiredBytes > l.Bytes+l.Bytes/8 {
		k.drops[dropFull]++
		return true
	}
	return false
}

// timeMax is the latest time that a write may have, in the year 2527. Clocks do not show such
// times. If one were accepted, no later write of the key might be possible.
const timeMax = Time(1<<44) << counterBits

// percentFull returns how much is used of the nearest of the limits that fits checks.
func (k *keys) percentFull() int {
	percent := func(used, limit int) int { return int(100 * int64(used) / int64(max(limit, 1))) }
	limits := &k.cfg.Limits
	return max(percent(k.bytes, limits.Bytes), percent(k.ownBytes(), limits.OriginBytes), percent(k.expiredBytes, limits.Bytes), percent(k.memory()/2, limits.Bytes))
}
