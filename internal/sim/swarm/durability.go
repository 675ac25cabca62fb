package swarm

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/copies"
	"github.com/hearsay-gossip/hearsay/internal/sim/oracle"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// durability checks the disks that writers count. Unlike readers, it can tell whether a disk has a deletion, or a write that was replaced.
type durability struct {
	*play
	roster *roster

	claims []*claim // those that wait, and the last few others
}

// claim is a write for whose copies a process has asked.
type claim struct {
	by   *core.Machine
	slot int
	dot  wire.Dot
	wait *core.Replicate
	// savers are the nodes that have saved it, in each epoch in which they have.
	savers map[saver]bool
}

type saver struct {
	slot  int
	epoch member.Epoch
}

// claimsMax bounds the claims that are followed after their waits have ended.
const claimsMax = 8

// asked begins to follow a wait.
func (d *durability) asked(slot int, wait *core.Replicate) *claim {
	d.claims = slices.DeleteFunc(d.claims, func(c *claim) bool { return d.c.Machine(c.slot) != c.by })
	isOver := func(c *claim) bool { return c.wait.Outcome != copies.Pending }
	if at := slices.IndexFunc(d.claims, isOver); at >= 0 && len(d.claims) >= claimsMax {
		d.claims = slices.Delete(d.claims, at, at+1)
	}
	c := &claim{by: d.c.Machine(slot), slot: slot, dot: wait.Dot, wait: wait, savers: make(map[saver]bool)}
	d.claims = append(d.claims, c)
	return c
}

// known returns the claims whose writes a save of a node would have now.
func (d *durability) known(slot int) []*claim {
	m := d.c.Machine(slot)
	return slices.DeleteFunc(slices.Clone(d.claims), func(c *claim) bool { return !m.SharedHas(c.dot) })
}

// saved notes that a node has finished such a save.
func (d *durability) saved(slot int, claims []*claim) {
	by := saver{slot, d.c.Machine(slot).Member(0).Claim.Epoch}
	for _, c := range claims {
		c.savers[by] = true
	}
}

// reached checks a wait that has succeeded.
func (d *durability) reached(c *claim) {
	if !c.savers[saver{c.slot, c.dot.Epoch}] {
		d.violated(oracle.OnDisks, c.slot, "it confirms a write that its own disk lacks")
	}
	d.counts(c, c.wait.Members)
}

// stepped checks the counts of a writer whose member table may have changed.
func (d *durability) stepped(slot int, out *core.Output) {
	if len(d.claims) == 0 || !slices.ContainsFunc(out.Events, func(e core.Event) bool { return e.Claim.State.Valid() }) {
		return
	}
	for _, c := range d.claims {
		if c.by == d.c.Machine(slot) {
			d.counts(c, 0)
		}
	}
}

// counts checks that a write is on some disks, and on as many as its writer says. A member counts only while
// it is live, and in an epoch in which it has saved the write, since it may start with another disk.
func (d *durability) counts(c *claim, least int) {
	disks := 0
	for other := range d.roster.spare {
		v, _ := c.by.Lookup(d.c.ID(other))
		if c.savers[saver{other, v.Claim.Epoch}] && (other == c.slot || !v.Claim.State.Gone()) {
			disks++
		}
	}
	if disks < max(least, c.by.SavedOn(c.dot)) {
		d.violated(oracle.OnDisks, c.slot, "it counts a disk that has not saved its write, or may have been lost since")
	}
}
