package facts

import (
	"cmp"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// origin is one writer in one epoch. The first three fields never change, since readers use them
// through entries.
type origin struct {
	id    member.NodeID
	epoch member.Epoch
	ref   wire.Ref

	// known are the numbers of the writes that this node has seen, and never applies again. Only a rollback shrinks it.
	known  runs
	hash   uint64 // of known
	closed bool   // the epoch belongs to the past of the writer; see past.go
	// wanted: the next round must name this origin for the sake of some member; see context.active.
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
	// met: since this node started, it has seen the writer alive in this epoch. Otherwise this node may
	// have restarted during a partition, and not have met the writer yet.
	met bool
	// start is the number after which the writer counts; 0 unless this node has seen its record of this epoch.
	start uint64
	// begun: the writer has shown that the first known write is its first one; see [order.onAgreement].
	begun bool
	// lost is when a gap is left to the search, unless the missing write is expected; 0 unless the origin is in [order.open].
	lost member.Time
	// missed is when a round first found that the writer of leases is no member; 0: it is one.
	missed member.Time
	// saved is nil until [Store.Changes] has seen the origin.
	saved *savedOrigin
}

func (o *origin) compare(other *origin) int {
	return cmp.Or(o.id.Compare(other.id), cmp.Compare(o.epoch, other.epoch))
}

// isOpen reports whether the origin has an entry in vectors.
func (o *origin) isOpen() bool { return len(o.known) > 0 && !o.closed }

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
