package metasync

import (
	"cmp"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// The metadata of a member is dropped when the member leaves, but a hash ring with a grace period still needs its zone
// and weight. So each node keeps a few short values for as long as it lists the member, and sends them with the member's
// record. A ring may use any keys, and the contact of a join need not know them, so the choice goes by length.

// remainsValueMax is the longest value that is kept, except under the usual keys.
const remainsValueMax = 64

// isUsual reports whether a ring with default options reads a key.
func isUsual(key string) bool { return key == "zone" || key == "weight" || key == wire.OffRingKey }

// keepRemains keeps the usual keys of a member that has just left, and then its shortest other entries.
func (d *Syncer) keepRemains(id member.NodeID, epoch member.Epoch) {
	type entry struct {
		rank  int
		key   string
		value []byte
	}
	var entries []entry
	d.metadata.Each(id, func(key string, value []byte) {
		switch {
		case isUsual(key):
			entries = append(entries, entry{0, key, value})
		case len(value) <= remainsValueMax:
			entries = append(entries, entry{len(key) + len(value), key, value})
		}
	})
	slices.SortFunc(entries, func(a, b entry) int { return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.key, b.key)) })
	var pairs wire.Pairs
	for _, e := range entries {
		pairs = pairs.With(e.key, e.value)
	}
	d.OnRemains(&wire.Remains{Owner: id, Epoch: epoch, Pairs: pairs})
}

// OnRemains keeps the remains of a member that has left, unless this node has them already.
func (d *Syncer) OnRemains(r *wire.Remains) {
	if len(r.Pairs) == 0 || !d.isCurrent(r) || d.remainsOf(r.Owner) != nil {
		return
	}
	if d.remains == nil {
		d.remains = make(map[member.NodeID]*wire.Remains)
	}
	d.remains[r.Owner] = &wire.Remains{Owner: r.Owner, Epoch: r.Epoch, Pairs: slices.Clone(r.Pairs)}
	d.remainsTaken++
}

// isCurrent reports whether the owner is listed as having left in the epoch of some remains.
func (d *Syncer) isCurrent(r *wire.Remains) bool {
	v, known := d.swim.Lookup(r.Owner)
	return known && v.Claim.State == member.Left && v.Claim.Epoch == r.Epoch
}

func (d *Syncer) remainsOf(id member.NodeID) *wire.Remains {
	if r := d.remains[id]; r != nil && d.isCurrent(r) {
		return r
	}
	return nil
}

// Remains returns the message that follows the record of a member; nil if there is none.
func (d *Syncer) Remains(id member.NodeID) wire.Message {
	if r := d.remainsOf(id); r != nil {
		return r
	}
	return nil
}

// Remaining returns the value that a member had under a key when it left; nil if none was kept. The value is shared.
func (d *Syncer) Remaining(id member.NodeID, key string) []byte {
	if r := d.remainsOf(id); r != nil {
		for k, value := range r.Pairs.All() {
			if string(k) == key {
				return value
			}
		}
	}
	return nil
}

// RemainsTaken counts the remains that were kept so far.
func (d *Syncer) RemainsTaken() uint64 { return d.remainsTaken }
