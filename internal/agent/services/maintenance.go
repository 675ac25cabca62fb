package services

import (
	"cmp"
	"fmt"
	"strings"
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

// reasonMax is how many bytes are kept of the reason for a maintenance mode, since it has to fit
// into metadata beside all services.
const reasonMax = 512

// Maintain turns the maintenance mode of a service on or off, or that of the node for "".
// Errors: [ErrUnknownService], [ErrFull].
func (o *own) Maintain(serviceID string, on bool, reason string) error {
	if !on && o.endParked(serviceID) {
		return nil
	}
	d, err := o.maintenance(serviceID, reason)
	if err != nil {
		return err
	}
	switch k := o.registry.checks[d.ID]; {
	case on && k == nil:
		return o.beginMaintenance(d)
	case !on && k != nil:
		o.removeCheck(k)
	}
	return nil
}

// DrainService puts a service into maintenance mode, and deregisters it after a while, unless the mode was
// ended before. Errors: [ErrUnknownService], [ErrFull].
func (o *own) DrainService(serviceID string, after time.Duration) error {
	if serviceID == "" {
		return fmt.Errorf("%w: %q", ErrUnknownService, serviceID)
	}
	d, err := o.maintenance(serviceID, drainReason)
	if err != nil {
		return err
	}
	d.DeregisterAfter = max(after, 1)
	return o.beginMaintenance(d)
}

// maintenance returns the check of a maintenance mode.
func (o *own) maintenance(serviceID, reason string) (Definition, error) {
	reason = cut(strings.ToValidUTF8(reason, "\uFFFD"), reasonMax)
	if serviceID == "" {
		return Definition{ID: nodeMaintenance, Name: nodeMaintenanceName, Notes: cmp.Or(reason, defaultNodeReason), Status: Critical}, nil
	}
	if _, err := o.registry.service(serviceID); err != nil {
		return Definition{}, err
	}
	return Definition{
		ID: serviceMaintenance + serviceID, Name: serviceMaintenanceName, ServiceID: serviceID, Notes: cmp.Or(reason, defaultServiceReason), Status: Critical,
	}, nil
}

func (o *own) beginMaintenance(d Definition) error {
	e, index := o.registry.entries[d.ServiceID], o.indexes.present()
	k := &ownCheck{definition: d, kind: KindMaintenance, status: Critical, created: index, changed: index, critical: o.now, failing: o.now}
	if err := o.squeeze(e, k); err != nil {
		return err
	}
	o.add(k)
	o.note(Note{Kind: MaintenanceBegan, Service: d.ServiceID, Text: k.definition.Notes})
	o.publisher.publish(e)
	return nil
}

// squeeze shortens the reason of a maintenance mode until it fits into the bucket of its service.
func (o *own) squeeze(e *entry, k *ownCheck) error {
	for {
		err := o.publisher.fits(e.service, e.with(k), valueMax)
		if err == nil || k.definition.Notes == "" {
			return err
		}
		k.definition.Notes = cut(k.definition.Notes, len(k.definition.Notes)/2)
	}
}
