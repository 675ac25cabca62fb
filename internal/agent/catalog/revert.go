package catalog

import "github.com/hearsay-gossip/hearsay/internal/agent/services"

// Revertible calls register, which registers a service or a check of the service with an ID, and returns a function
// that undoes this. The ID "" means the node.
func (o *Own) Revertible(serviceID string, register func() error) (revert func(), err error) {
	before := ask(o.common, o.machine.Checkpoint, serviceID)
	if err := register(); err != nil {
		return nil, err
	}
	after := ask(o.common, o.machine.Checkpoint, serviceID)
	return func() { o.step(func(m *services.Machine) { m.Revert(before, after) }) }, nil
}
