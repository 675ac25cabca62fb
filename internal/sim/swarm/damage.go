package swarm

import "github.com/hearsay-gossip/hearsay/internal/sim/check"

// damage checks steps that get a payload that cannot be decoded. The node must count a drop (X4),
// and if the payload was damaged from its start, must learn nothing from it.
type damage struct {
	*play
	marker *marker

	pending bool // the next step gets such a payload
	whole   bool // nothing of the payload can be used
	drops   uint64
	root    uint64
}

// receiving looks at a payload that a node is about to get.
func (d *damage) receiving(slot int, payload []byte) {
	if !d.s.uses(Damage) {
		return
	}
	at, found := malformed(payload)
	if !found {
		return
	}
	m := d.c.Machine(slot)
	d.pending, d.whole, d.drops, d.root = true, at == 0, m.Dropped(), m.Root()
	d.marker.count(markDamaged, 1)
}

// stepped checks what a node did with a damaged payload.
func (d *damage) stepped(slot int) {
	if !d.pending {
		return
	}
	d.pending = false
	m := d.c.Machine(slot)
	d.checker.Noted(check.X4)
	if m.Dropped() == d.drops {
		d.checker.Fail(check.X4, slot, "a payload that cannot be decoded is not counted as dropped")
	}
	if d.whole && m.Root() != d.root {
		d.checker.Fail(check.X4, slot, "a payload that cannot be decoded changed what is known")
	}
}
