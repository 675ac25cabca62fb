package catalog

import (
	"cmp"
	"fmt"
	"time"
)

// The checks of maintenance modes. Clients of Consul know them by these names.
const (
	nodeMaintenance        = "_node_maintenance"
	serviceMaintenance     = "_service_maintenance:" // then the ID of the service
	nodeMaintenanceName    = "Node Maintenance Mode"
	serviceMaintenanceName = "Service Maintenance Mode"
	defaultNodeReason      = "Maintenance mode is on for this node"
	defaultServiceReason   = "Maintenance mode is on for this service"
	drainReason            = "draining"
)

// Maintain turns the maintenance mode of a service of this node on or off. The ID "" means the
// whole node. Clients do not choose instances in maintenance mode. An empty reason stands for a
// default. It is no error if nothing changes.
//
// Error: [ErrUnknownService].
func (o *Own) Maintain(serviceID string, on bool, reason string) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	d, err := o.maintenance(serviceID, reason)
	if err != nil {
		return err
	}
	k := o.registry.checks[d.ID]
	switch {
	case on && k == nil:
		o.beginMaintenance(d)
	case !on && k != nil:
		o.registry.stop(k)
		o.publisher.publish(serviceID, o.indexes.tick())
	}
	return nil
}

// reasonMax is how many bytes are kept of the reason for a maintenance mode, since it has to fit
// into metadata beside all services.
const reasonMax = 512

// maintenance returns the check of a maintenance mode.
func (o *Own) maintenance(serviceID, reason string) (Definition, error) {
	reason = cut(reason, reasonMax)
	if serviceID == "" {
		return Definition{ID: nodeMaintenance, Name: nodeMaintenanceName, Notes: cmp.Or(reason, defaultNodeReason), Status: Critical}, nil
	}
	if o.registry.services[serviceID] == nil {
		return Definition{}, fmt.Errorf("%w: %q", ErrUnknownService, serviceID)
	}
	return Definition{
		ID: serviceMaintenance + serviceID, Name: serviceMaintenanceName, ServiceID: serviceID, Notes: cmp.Or(reason, defaultServiceReason), Status: Critical,
	}, nil
}

func (o *Own) beginMaintenance(d Definition) *ownCheck {
	now := o.indexes.tick()
	k := &ownCheck{definition: d, kind: KindMaintenance, status: Critical, created: now, changed: now, critical: time.Now()}
	o.add(k)
	o.publisher.publish(d.ServiceID, now)
	return k
}

// Drain puts a service of this node into maintenance mode, with the reason "draining", and
// deregisters it after a while, unless the mode was ended before. Error: [ErrUnknownService].
func (o *Own) Drain(serviceID string, after time.Duration) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	d, err := o.maintenance(serviceID, drainReason)
	if err != nil {
		return err
	}
	if former := o.registry.checks[d.ID]; former != nil {
		o.registry.stop(former)
	}
	d.DeregisterAfter = max(after, 1) // so that endCritical removes the service after a restart
	k := o.beginMaintenance(d)
	timer := time.AfterFunc(after, func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		if o.ctx.Err() == nil && o.registry.checks[d.ID] == k {
			_ = o.deregister(serviceID) // cannot fail: the service exists
		}
	})
	k.end = func() { timer.Stop() }
	return nil
}
