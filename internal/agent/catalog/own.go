package catalog

import (
	"iter"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/services"
)

// Own is what this node offers: services with their checks, and checks of the node itself.
type Own struct{ *common }

// Run hands the checks of this node to a runner, now and whenever some are registered later.
func (o *Own) Run(r Runner) {
	o.step((*services.Machine).Publish)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.runner = r
	o.run(o.machine.Runs())
}

// Register offers a service on this node, and replaces one with the same ID. A check that was there
// before keeps its status. Checks that the registration does not name stay, unless replaceChecks is
// set. Even then, a registration from a file removes only checks that came from a file. In an agent, the service
// also gets the checks that service files define for its ID.
//
// Errors: [ErrInvalid], [ErrFull].
func (o *Own) Register(r Registration, replaceChecks bool) error {
	return o.try(func(m *services.Machine) error { return m.Register(r, replaceChecks) })
}

// RegisterCheck adds a check to a service of this node, or to the node itself if it names none, in the
// place of one with the same ID.
//
// Errors: [ErrInvalid], [ErrUnknownService], [ErrFull].
func (o *Own) RegisterCheck(d Definition) error {
	return o.try(func(m *services.Machine) error { return m.RegisterCheck(d) })
}

// Deregister removes a service of this node, with its checks. Error: [ErrUnknownService].
func (o *Own) Deregister(id string) error {
	return o.try(func(m *services.Machine) error { return m.Deregister(id) })
}

// DeregisterCheck removes a check. Error: [ErrUnknownCheck].
func (o *Own) DeregisterCheck(id string) error {
	return o.try(func(m *services.Machine) error { return m.DeregisterCheck(id) })
}

// Maintain turns the maintenance mode of a service of this node on or off. The ID "" means the
// whole node. Clients do not choose instances in maintenance mode. An empty reason stands for a
// default, and one that does not fit is shortened. It is no error if nothing changes.
//
// Errors: [ErrUnknownService], [ErrFull].
func (o *Own) Maintain(serviceID string, on bool, reason string) error {
	return o.try(func(m *services.Machine) error { return m.Maintain(serviceID, on, reason) })
}

// Drain puts a service of this node into maintenance mode, with the reason "draining", and
// deregisters it after a while, unless the mode was ended before. Errors: [ErrUnknownService], [ErrFull].
func (o *Own) Drain(serviceID string, after time.Duration) error {
	return o.try(func(m *services.Machine) error { return m.DrainService(serviceID, after) })
}

// Report takes a result of a TTL check from its application. Errors: [ErrUnknownCheck],
// [ErrNotTTL], [ErrInvalid].
func (o *Own) Report(checkID string, s Status, output string) error {
	return o.try(func(m *services.Machine) error { return m.Report(checkID, s, output) })
}

// OwnServices returns the services of this node by ID.
func (o *Own) OwnServices() []OwnService { return read(o.common, o.machine.OwnServices) }

// OwnService returns a service of this node with its checks, and those of the node.
func (o *Own) OwnService(id string) (s OwnService, checks []OwnCheck, found bool) {
	o.mu.RLock()
	defer o.mu.RUnlock()
	return o.machine.OwnService(id)
}

// OwnCheck returns one check of this node or of its services.
func (o *Own) OwnCheck(id string) (c OwnCheck, found bool) {
	o.mu.RLock()
	defer o.mu.RUnlock()
	return o.machine.OwnCheck(id)
}

// OwnChecks returns the checks of this node and of its services by ID.
func (o *Own) OwnChecks() []OwnCheck { return read(o.common, o.machine.OwnChecks) }

// Statuses counts the checks of this node by status. Those of maintenance modes count as [Maintenance].
func (o *Own) Statuses() map[Status]int { return read(o.common, o.machine.Statuses) }

// Revision counts the changes that should be on disk before they are acknowledged: registrations,
// maintenance modes and changes of status. A report that only renews a TTL is not among them.
func (o *Own) Revision() uint64 { return read(o.common, o.machine.Revision) }

// Export returns the records to save for [Config.Saved] of the next run: the services of this node,
// with the definitions and results of their checks. Definitions may hold secrets. Services from
// files are among them, so that their checks keep their status; the caller removes those that are
// in no file any more.
func (o *Own) Export() iter.Seq[[]byte] {
	var texts [][]byte
	o.step(func(m *services.Machine) { texts = m.Export() })
	return slices.Values(texts)
}
