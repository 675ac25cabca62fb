package swarm

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast"
	"github.com/hearsay-gossip/hearsay/internal/sim/oracle"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/sim"
)

// roster knows the slot of the cluster that each node of the schedule has, and starts nodes. A node
// that was wiped gets another slot, since it has a new identity.
type roster struct {
	*play

	nodes   []int         // node of a slot, from 0: a node that was wiped has more than one
	slots   []int         // slot of a node now
	spare   int           // the next slot for a wiped node
	up      time.Duration // node time so far
	upSince []time.Duration

	data     []*oracle.Data // by slot: what it has on its disk, as the oracle knows it
	began    []image        // its disk at its last start
	restored []*image       // the disk with which it starts next; nil: its own
}

// image is a copy of the shared facts on a disk. The zero value is an empty disk.
type image struct {
	backup sim.Backup
	data   *oracle.Data
}

// backup copies the disk of a node.
func (r *roster) backup(slot int) image {
	switch {
	case !r.s.Disks:
		return image{}
	case r.restored[slot] != nil:
		return *r.restored[slot]
	case r.c.Machine(slot) == nil:
		return image{r.c.Backup(slot), r.data[slot]}
	}
	return image{r.c.Backup(slot), r.oracle.Backup(slot)}
}

// restore gives a node another disk for its next start.
func (r *roster) restore(slot int, img image) {
	if r.s.Disks {
		r.restored[slot] = &img
	}
}

// newRoster gives the nodes of a schedule the first slots, and their names.
func newRoster(p *play) *roster {
	n := p.c.Len()
	r := &roster{
		play: p, spare: p.s.Nodes, upSince: make([]time.Duration, n),
		data: make([]*oracle.Data, n), began: make([]image, n), restored: make([]*image, n),
	}
	for i := range p.c.Len() {
		r.nodes = append(r.nodes, min(i, p.s.Nodes-1)) // a spare slot has no node before it is used
		p.c.Rename(i, member.Name(fmt.Sprintf("n%d", i+1)))
		if i < p.s.Nodes {
			r.slots = append(r.slots, i)
		}
	}
	return r
}

// seedsOf returns the slots of the seeds of a node, from 0.
func (r *roster) seedsOf(i int) []int {
	return slices.DeleteFunc(slices.Clone(r.slots[:r.s.Seeds]), func(slot int) bool { return slot == r.slots[i] })
}

// start runs a node, from 0, with its seeds.
func (r *roster) start(i int) {
	slot := r.slots[i]
	if r.c.Machine(slot) != nil {
		return
	}
	contacts := r.seedsOf(i)
	r.began[slot] = r.backup(slot)
	if img := r.restored[slot]; img != nil {
		r.c.Restore(slot, img.backup)
		r.data[slot], r.restored[slot] = img.data, nil
	}
	r.c.Start(slot, contacts...)
	if r.s.Zones > 0 {
		r.c.Step(slot, &core.Put{Key: broadcast.ZoneKey, Value: fmt.Append(nil, "z", i%r.s.Zones)})
	}
	if r.s.Seedless {
		r.forgetSeeds(slot, contacts)
	}
}

// forgetSeeds removes the seeds of a node when it lists them as members. Until then it goes on
// asking them. Otherwise two parts of the cluster that never met could not find each other.
func (r *roster) forgetSeeds(slot int, contacts []int) {
	needsSeeds := r.s.hasServices() && r.c.Machine(slot).Loading().Err != nil // an agent without them would found a cluster
	if !needsSeeds {
		r.c.Step(slot, &core.Seeds{})
	}
	const again = 5 * time.Second
	r.c.After(again, func() {
		m := r.c.Machine(slot)
		if m == nil {
			return
		}
		unmet := slices.IndexFunc(contacts, func(c int) bool { _, met := m.Lookup(r.c.ID(c)); return !met })
		if unmet < 0 && !needsSeeds {
			return
		}
		if unmet >= 0 && !r.c.Paused(slot) {
			r.c.Step(slot, &core.Join{Addrs: []netip.AddrPort{r.c.Addr(contacts[unmet])}})
		}
		r.forgetSeeds(slot, contacts)
	})
}

// tellSeeds gives all nodes the present addresses of the seeds, as real nodes resolve names again
// and again. Seedless nodes get none, unless they may have forgotten each other, or operators on
// both sides of a cut have retired the other side.
func (r *roster) tellSeeds() {
	retires := slices.ContainsFunc(r.s.Workload, func(w Write) bool { return w.Do == retire })
	if r.s.Seedless && !r.s.buggified(shortRetention) && !retires {
		return
	}
	for i, slot := range r.slots {
		if !r.awake(slot) {
			continue
		}
		var addrs []netip.AddrPort
		for _, seed := range r.seedsOf(i) {
			addrs = append(addrs, r.c.Addr(seed))
		}
		r.c.Step(slot, &core.Seeds{Addrs: addrs})
	}
}

// replace ends a node for good, and gives its place to a new one. An heir also gets its name and address.
func (r *roster) replace(i int, heir bool) {
	old := r.slots[i]
	r.c.Kill(old)
	slot := r.spare
	r.spare++
	if heir {
		r.c.Rename(slot, r.c.Name(old))
		r.c.Move(slot, r.c.Addr(old))
	}
	r.slots[i], r.nodes[slot] = slot, i
}

// started begins to count the time of a node.
func (r *roster) started(slot int, now time.Duration) { r.upSince[slot] = now }

// stopping adds the time that a node was up.
func (r *roster) stopping(slot int, now time.Duration) { r.up += now - r.upSince[slot] }

// indexOf returns the slot of an identity.
func (r *roster) indexOf(id member.NodeID) int {
	i, _ := r.c.Index(id)
	return i
}
