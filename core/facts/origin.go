package facts

import (
	"cmp"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// origin is one writer in one epoch. The first three fields never change, since readers use them
// through entries.
type origin struct {
	id    member.NodeID
	epoch member.Epoch
	ref   wire.Ref

	// met: since this node started, it has seen the writer alive in this epoch. Only then can it
	// conclude at once that the epoch is over when the writer is no longer a member. Otherwise this node
	// may have restarted during a partition, and not have met the writer yet.
	met bool

	// known are the numbers of the writes that this node has seen, and never applies again.
	known   runs
	hash    uint64      // of known
	over    bool        // the epoch is over, and belongs to the past of the writer; see past.go
	ended   uint64      // the first round after the end of the epoch; 0: none. See type absent.
	endedAt member.Time // when that round ended
	// wanted: this is a past, and a member has missed it in the last round; see context.active.
	wanted bool
	// garbage is how many records of the log are spent. A round skips a log that has none.
	garbage int
	// log has the entries of these writes, and records of those that were replaced. Some known
	// writes have none: what all members have seen is forgotten.
	log log
	// trimmed are writes whose records were dropped before all members had seen them; see
	// [round.trim].
	trimmed runs
	// bytes is the size of the keys that its writes hold, and of the values.
	bytes int
	// leases counts the leased writes that have held a key at some time.
	leases int
	// acked depends on the writer. If this node is the writer, acked has the writes that some other
	// member is known to have seen. If another node is the writer and the epoch is over, it has the
	// writes that members had seen before the epoch was given up. It is nil if that is not known.
	acked runs
	// reported are the writes of this node that were reported to the application as given up.
	reported runs
	// saved is nil until [Store.Changes] has seen the origin.
	saved *savedOrigin
}

func (o *origin) compare(other *origin) int {
	return cmp.Or(o.id.Compare(other.id), cmp.Compare(o.epoch, other.epoch))
}

// recorded reports whether the log has a record of each of these writes. Peers send no record of
// writes that they have forgotten.
func (o *origin) recorded(all runs) bool {
	for _, r := range all {
		next := r.After + 1
		for e := range o.log.from(next) {
			if e.seq != next || next > r.To {
				break
			}
			next++
		}
		if next <= r.To {
			return false
		}
	}
	return true
}
