package swarm

import (
	"slices"
	"time"
)

// The ops that take what is not saved, or was.
const (
	// powerCut hits the node, or all if it is 0, right after the next answer to a write that waits for disks, and after delay at the
	// latest. They are down for a time. Up to count disks are lost, that of the writer first, and fewer than the write has copies.
	powerCut    Op = "power-cut"
	damagedDisk Op = "damaged-disk" // down, then without one of the records on its disk
)

// power cuts the power of hosts.
type power struct {
	*play
	roster    *roster
	disks     *disks
	discovery *discovery

	armed []*Fault // the cuts that wait for an answer
}

// arm lets a cut wait for an answer.
func (p *power) arm(f *Fault) {
	p.armed = append(p.armed, f)
	p.after(time.Duration(f.Delay), func() { p.cut(f, 0, 0) })
}

// answered takes the answer to a write that has waited for so many disks. Nodes must not be stopped during the step that gives it.
func (p *power) answered(slot, copies int) {
	for _, f := range p.armed {
		p.after(0, func() { p.cut(f, p.roster.nodes[slot], min(f.Count, copies-1)) })
	}
}

// cut carries out a cut, unless that has happened. Some nodes from the first on lose their disks.
func (p *power) cut(f *Fault, first, lost int) {
	at := slices.Index(p.armed, f)
	if at < 0 {
		return
	}
	p.armed = slices.Delete(p.armed, at, at+1)
	for n := range p.s.Nodes {
		i := (first + n) % p.s.Nodes
		slot := p.roster.slots[i]
		if (f.Node != 0 && f.Node != i+1) || p.c.Machine(slot) == nil {
			continue
		}
		p.disks.cutPower(slot)
		if n < lost {
			p.roster.restore(slot, image{})
			p.discovery.rollback(slot, true)
		}
		l := luckOf(p.s.Seed, f.ID, i, 0)
		p.after(time.Duration(f.For)+l.within(f.For), func() { p.roster.start(i) })
	}
}
