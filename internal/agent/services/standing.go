package services

import (
	"reflect"
	"time"
)

// parkedMax is how long a maintenance mode waits for a service whose file is missing. A deployment that fails
// before a weekend is repaired within it. Without a bound, each retired service would stay on disk for good.
const parkedMax = 7 * 24 * time.Hour

// standing is what belongs to the ID of a service, and outlives its registration. It is saved in the record
// that removes the service, where older releases ignore it.
type standing struct {
	Checks      []Definition `json:"checks,omitempty"`   // from files
	Expected    bool         `json:"expected,omitempty"` // see [Expected]
	Maintenance *parked      `json:"maintenance,omitempty"`
}

// parked is the maintenance mode of a service that no file defines at present.
type parked struct {
	Name       string     `json:"name"` // of the service
	Definition Definition `json:"definition"`
	Until      time.Time  `json:"until"`
}

func (o *own) setStanding(id string, s standing) {
	s.Expected = s.Expected && len(s.Checks) > 0
	if len(s.Checks) == 0 {
		s.Checks = nil
	}
	if reflect.DeepEqual(s, o.registry.standing[id]) {
		return
	}
	o.registry.standing[id] = s
	if s.Checks == nil && s.Maintenance == nil {
		delete(o.registry.standing, id)
	}
	if o.registry.unsaved != nil {
		o.registry.unsaved[id] = true
	}
	o.out.Save = true
}

// renewStanding takes the checks of new declarations, and forgets maintenance modes that have waited too long.
func (o *own) renewStanding(next map[string]Declaration) {
	for _, id := range append(sortedKeys(o.registry.standing), sortedKeys(next)...) {
		s := o.registry.standing[id]
		s.Checks = next[id].standingChecks()
		if s.Maintenance != nil && o.due(s.Maintenance.Until) {
			s.Maintenance = nil
		}
		o.setStanding(id, s)
	}
}

// parkMaintenance keeps the maintenance mode of a service that is about to be removed. A drain still ends on time.
func (o *own) parkMaintenance(e *entry) {
	id := e.service.ID
	if k := e.checks[serviceMaintenance+id]; k != nil {
		s := o.registry.standing[id]
		s.Maintenance = &parked{e.service.Name, k.definition, Earliest(k.reapAt(), o.now.Add(parkedMax))}
		o.setStanding(id, s)
	}
}

// ParkedName returns the name of an absent service whose maintenance mode waits for its file.
func (o *own) ParkedName(id string) (name string, found bool) {
	p := o.registry.standing[id].Maintenance
	if _, err := o.registry.service(id); err == nil || p == nil || o.due(p.Until) {
		return "", false
	}
	return p.Name, true
}

// endParked ends the maintenance mode of an absent service, and reports whether there was one.
func (o *own) endParked(id string) bool {
	if _, found := o.ParkedName(id); !found {
		return false
	}
	s := o.registry.standing[id]
	s.Maintenance = nil
	o.setStanding(id, s)
	o.registry.revision++
	o.note(Note{Kind: MaintenanceEnded, Service: id, Check: serviceMaintenance + id})
	return true
}

// EndParked ends the maintenance modes of all services that no file defines.
func (o *own) EndParked(defined func(id string) bool) {
	for _, id := range sortedKeys(o.registry.standing) {
		if !defined(id) {
			o.endParked(id)
		}
	}
}

// resumeMaintenance gives a service that has just been registered the maintenance mode that waits for it.
// The mode waits for a file. An application that registers the ID itself has taken the place of the file, and ends the wait.
// One with another service name does not, since its token may have no right to that mode.
func (o *own) resumeMaintenance(e *entry) error {
	s := o.registry.standing[e.service.ID]
	if s.Maintenance == nil || (e.source == "" && e.service.Name != s.Maintenance.Name) {
		return nil
	}
	if d, left := s.Maintenance.Definition, s.Maintenance.Until.Sub(o.now); left > 0 && e.source != "" {
		d.DeregisterAfter = min(d.DeregisterAfter, left)
		if err := o.beginMaintenance(d); err != nil {
			o.deregister(e, "its maintenance mode does not fit")
			return err
		}
	}
	s.Maintenance = nil
	o.setStanding(e.service.ID, s)
	return nil
}
