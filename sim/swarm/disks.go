package swarm

import "time"

// disks makes the disks of agents hang. An agent goes on meanwhile, but what it saves counts only if the
// disk resumes before the agent stops.
type disks struct {
	*play
	discovery *discovery
	marker    *marker

	hung map[int]*disk // by slot: what the disk held when it began to hang
}

// hang makes the disk of a running agent hang for a time.
func (ds *disks) hang(slot int, length time.Duration) {
	if ds.discovery == nil || ds.discovery.hosts[slot].agent == nil || ds.hung[slot] != nil {
		return
	}
	held := ds.discovery.hosts[slot].disk
	ds.hung[slot] = &held
	ds.after(length, func() {
		if ds.hung[slot] == &held {
			delete(ds.hung, slot)
		}
	})
}

// resume ends all hangs.
func (ds *disks) resume() { clear(ds.hung) }

// stopped takes from the disk of an agent all that it has saved during a hang, which ends with the agent.
func (ds *disks) stopped(slot int) {
	held := ds.hung[slot]
	if held == nil {
		return
	}
	delete(ds.hung, slot)
	ds.marker.count(markUnsaved, 1)
	ds.discovery.hosts[slot].old = *held
	ds.discovery.rollback(slot, false)
}
