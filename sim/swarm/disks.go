package swarm

import "time"

// disks makes disks hang. A node goes on meanwhile, but what it saves counts only if the disk resumes before
// the node stops.
type disks struct {
	*play
	roster    *roster
	discovery *discovery
	marker    *marker

	hung map[int]*hang // by slot
}

// hang is what a disk held when it began to hang.
type hang struct {
	facts   image
	catalog disk
}

// hang makes the disk of a running node hang for a time.
func (ds *disks) hang(slot int, length time.Duration) {
	if ds.c.Machine(slot) == nil || ds.hung[slot] != nil {
		return
	}
	held := &hang{facts: ds.roster.backup(slot)}
	if ds.discovery != nil {
		held.catalog = ds.discovery.hosts[slot].disk
	}
	ds.hung[slot] = held
	ds.after(length, func() {
		if ds.hung[slot] == held {
			delete(ds.hung, slot)
		}
	})
}

// resume ends all hangs.
func (ds *disks) resume() { clear(ds.hung) }

// stopped takes from a disk all that its node has saved during a hang, which ends with the node.
func (ds *disks) stopped(slot int) {
	held := ds.hung[slot]
	if held == nil {
		return
	}
	delete(ds.hung, slot)
	ds.marker.count(markUnsaved, 1)
	ds.roster.restore(slot, held.facts)
	if ds.discovery != nil {
		ds.discovery.hosts[slot].old = held.catalog
		ds.discovery.rollback(slot, false)
	}
}
