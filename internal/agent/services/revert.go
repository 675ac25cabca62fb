package services

import "slices"

// Checkpoint is how a service, or the checks of the node, were registered at one moment; see [Machine.Revert].
type Checkpoint struct {
	id         string
	service    *Service // nil if there was none
	source     string
	overridden []string
	checks     map[string]*ownCheck
	standing   standing
}

// Checkpoint returns the present registration of a service. The ID "" means the node.
func (o *own) Checkpoint(id string) Checkpoint {
	c := Checkpoint{id: id, standing: o.registry.standing[id]}
	if e := o.registry.entries[id]; e != nil {
		c.service, c.source, c.overridden, c.checks = e.service, e.source, e.overridden, e.with()
	}
	return c
}

// Revert undoes the registration that was made between two checkpoints. What has been changed again since then stays.
func (o *own) Revert(before, after Checkpoint) {
	e := o.registry.entries[before.id]
	if e == nil || e.service != after.service {
		return
	}
	if before.service == nil {
		o.deregister(e, "its registration could not be saved")
		o.setStanding(before.id, before.standing)
		return
	}
	changed := before.service != after.service
	if changed {
		e.service, e.source, e.overridden = new(*before.service), before.source, before.overridden
		e.service.Changed = o.indexes.present()
	}
	for _, id := range slices.Concat(sortedKeys(after.checks), sortedKeys(before.checks)) {
		was, is := before.checks[id], after.checks[id]
		if was == is || o.registry.checks[id] != is {
			continue
		}
		changed = true
		if was == nil {
			o.remove(is)
		} else {
			was.soon = true // its last result may be old by now
			o.add(was)
		}
	}
	if changed {
		o.publisher.publish(e)
	}
}
