package facts

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Each epoch in which a node writes is an origin, and stays open after its end: some member may have
// a write of it that no other has, for however long. So vectors grow with restarts. To bound that, a
// writer closes its own oldest epochs.
//
// A write that turns up after its epoch was closed counts as deleted. A node therefore does not close its last epoch at
// a clean restart: it may have started from a backup that lacks the last writes. Keeping all epochs is no option
// either, since a node in a crash loop would fill a frame with its vector in a day and a half. The entry of a former
// host stays for ever, since a disk with its old values may reappear at any time.
//
// One more origin stands for the closed epochs of a node: its past, with the epoch [wire.PastEpoch].
// The numbers of its writes are epochs: a node that knows write 5 of a past knows all writes that the
// node made in epoch 5. The past is sent like any other origin, but only to peers that have the
// remaining writes of those epochs.

// openMany is how many open origins a vector has before writers close as many epochs as it has too many.
// Each keeps its last ended one. A frame holds about 55,000.
const openMany = 20_000

// closeOldEpochs closes the ended epochs of this node, but for the last Limits.Epochs. The caller has
// found that a peer knows the same writes.
func (c *context) closeOldEpochs(present member.Epoch) {
	ended := slices.DeleteFunc(slices.Clone(c.originsOf(c.cfg.ID)), func(o *origin) bool {
		return !o.isOpen() || o.epoch >= present
	})
	keep := c.cfg.Limits.Epochs
	if len(ended) > 1 {
		excess := c.countOpen() - openMany
		keep = min(keep, max(len(ended)-excess, 1))
	}
	if len(ended) > keep {
		c.learn(c.originOf(c.cfg.ID, wire.PastEpoch), wire.Run{To: uint64(ended[len(ended)-keep-1].epoch)})
	}
}

func (c *context) countOpen() (open int) {
	for _, o := range c.origins {
		if o.isOpen() {
			open++
		}
	}
	return open
}

// pastOf returns the past of a node, nil if nothing is known of it.
func (c *context) pastOf(id member.NodeID) *origin { return c.byRef[wire.RefOf(id, wire.PastEpoch)] }

// closedOrigin returns the origin of one closed epoch of the node whose past is given. It returns nil if
// nothing is known of that epoch, or if the given origin is not a past.
func (c *context) closedOrigin(past *origin, epoch uint64) *origin {
	if past.epoch != wire.PastEpoch {
		return nil
	}
	return c.byRef[wire.RefOf(past.id, member.Epoch(epoch))]
}

// applyPast closes each epoch that a past names. All possible writes of the epoch are then known.
func (c *context) applyPast(past *origin) {
	for _, o := range c.originsOf(past.id) {
		if o != past && !o.closed && past.known.has(uint64(o.epoch)) {
			o.closed = true
			c.learn(o, wire.Run{To: wire.SeqMax})
		}
	}
}

// hasMore reports whether the log of a closed epoch still has records, and the peer lacks some
// writes of that epoch.
func (o *origin) hasMore(theirs runs) bool {
	return len(o.log) > 0 && len(o.known.without(nil, theirs)) > 0
}
