package services

import (
	"reflect"
	"slices"
	"time"
)

// own changes what this node offers: services with their checks, and checks of the node itself. The
// methods are described with those of package internal/agent/catalog.
type own struct {
	*step
	indexes   *indexes
	hosts     *hosts
	registry  *registry
	publisher *publisher
	results   *results
	aliases   *aliases

	serial uint64 // of the last [Run]
	hold   *Hold  // see [Declared]
}

// OwnService is a service of this node.
type OwnService struct {
	*Service
	Source string // the file that defines it; empty if there is none
}

// OwnCheck is a check of this node with its definition.
type OwnCheck struct {
	Check      // with all of its present output
	Definition Definition
	// Since is when it became critical; zero if it is not.
	Since time.Time
}

// MirrorMeta is the key of the metadata that marks a service as a copy of one in Consul. Its value is
// the address of that Consul.
const MirrorMeta = "hearsay-mirror"

// FirstOutput is what a check shows before its first result.
const FirstOutput = "No result yet"

// RestartOutput is what a check shows whose saved result is too old.
const RestartOutput = FirstOutput + " since the agent started"

// Register offers a service. Errors: [ErrInvalid], [ErrFull].
func (o *own) Register(r Registration, replaceChecks bool) error {
	if err := r.Fill(); err != nil {
		return err
	}
	return o.register(r, replaceChecks, o.checksOfFiles(&r))
}

// register takes a valid registration, and the checks that files declare for it.
func (o *own) register(r Registration, replaceChecks bool, declared []Definition) error {
	s, index := &r.Service, o.indexes.present()
	e := o.registry.entries[s.ID]
	s.Created, s.Changed = index, index
	kept := e != nil && e.keepsOverride(&r)
	if kept {
		s.Tags = e.service.Tags
	}
	if e == nil {
		e = newEntry(s)
	} else if s.Created, s.Changed = e.service.Created, e.service.Changed; !sameService(e.service, s) {
		s.Changed = index
	}
	checks := e.with()
	// The checks of a copy end with it, since the mirror reports to them no more.
	if copyEnds := e.service.Meta[MirrorMeta] != "" && s.Meta[MirrorMeta] == ""; replaceChecks || copyEnds {
		for id, k := range checks { //purity:ok deletes from a map
			if k.kind != KindMaintenance && (copyEnds || r.Source == "" || k.definition.Source != "") {
				delete(checks, id)
			}
		}
	}
	changed, err := o.change(e, s, r.Source, checks, r.Checks, declared)
	if err != nil {
		return err
	}
	if !kept && e.overridden != nil {
		e.overridden = nil
		o.publisher.save(e)
	}
	if changed {
		o.note(Note{Kind: ServiceRegistered, Service: s.ID, Text: s.Name})
	}
	return o.resumeMaintenance(e)
}

// RegisterCheck adds a check to a service or to the node. Errors: [ErrInvalid], [ErrUnknownService],
// [ErrFull].
func (o *own) RegisterCheck(d Definition) error {
	if err := d.Fill(); err != nil {
		return err
	}
	e := o.registry.entries[d.ServiceID]
	if e == nil {
		_, err := o.registry.service(d.ServiceID)
		return err
	}
	changed, err := o.change(e, e.service, e.source, e.with(), []Definition{d}, nil)
	if changed {
		o.note(Note{Kind: CheckRegistered, Service: d.ServiceID, Check: d.ID})
	}
	return err
}

// change gives an entry a service, and the checks that stay together with those that are requested over an API
// or declared by files. Only the latter may take an ID from another service. It reports whether that is any different.
func (o *own) change(e *entry, s *Service, source string, checks map[string]*ownCheck, requested, declared []Definition) (bool, error) {
	for i := range requested {
		if err := o.registry.mayHave(&requested[i]); err != nil {
			return false, err
		}
	}
	if len(requested) > 0 { // these two checks stand for the lack of any other
		delete(checks, StandInID(s.ID))
		if source == "" {
			delete(checks, HoldID(s.ID))
		}
	}
	defined := slices.Concat(requested, declared)
	for i := range defined {
		checks[defined[i].ID] = o.define(defined[i])
	}
	changed := e.record == nil || !sameService(e.service, s) || e.source != source || len(checks) != len(e.checks) ||
		slices.ContainsFunc(defined, func(d Definition) bool { return checks[d.ID] != e.checks[d.ID] })
	if changed {
		if err := o.publisher.fits(s, checks, recordsMax); err != nil {
			return false, err
		}
		for i := range declared {
			o.takeCheck(&declared[i])
		}
		e.service, e.source, o.registry.entries[s.ID] = s, source, e
		for _, k := range sortedChecks(e.checks) {
			if checks[k.definition.ID] == nil {
				o.remove(k)
			}
		}
	}
	for i := range defined {
		k := checks[defined[i].ID]
		if k != e.checks[k.definition.ID] {
			o.add(k)
		} else if k.definition.Source != "" {
			continue // a file that is read again says nothing about its application
		}
		if k.failing = (time.Time{}); k.kind == KindTTL { // as in Consul, a registration restarts both timers
			o.results.renew(k)
		}
		k.soon = k.soon || k.kind == KindAlias
		o.results.arm(k)
	}
	if changed {
		o.publisher.publish(e)
	}
	return changed, nil
}

// define returns the check for a definition. That is the present one if it has this definition, so
// that its runs go on and its results in a row still count. As in Consul, a check with another
// definition inherits the status.
func (o *own) define(d Definition) *ownCheck {
	index := o.indexes.present()
	k := &ownCheck{
		definition: d, kind: d.Kind(), created: index, status: d.Status, changed: index, output: FirstOutput, told: FirstOutput, heard: o.now,
	}
	former := o.registry.checks[d.ID]
	if former != nil && former.definition.ServiceID != d.ServiceID {
		former = nil // its results are about another service
	}
	switch {
	case former == nil && k.status == Critical:
		k.critical = o.now
	case former == nil:
	case sameDefinition(former.definition, d):
		return former
	default:
		k.status, k.output, k.told, k.soon = former.status, former.output, former.output, true
		k.created, k.changed, k.critical = former.created, former.changed, former.critical
		if k.kind == KindTTL && former.kind != KindTTL { // the mirror would take the output of a run for the report of an application
			k.output, k.told = FirstOutput, FirstOutput
		}
	}
	return k
}

// sameDefinition reports whether two definitions run the same check.
func sameDefinition(a, b Definition) bool {
	a.Status = b.Status // it only counts for a new check
	return reflect.DeepEqual(a, b)
}

// add starts a check, in the place of one with the same ID.
func (o *own) add(k *ownCheck) {
	id := k.definition.ID
	if former := o.registry.checks[id]; former != nil {
		o.remove(former)
	}
	o.registry.checks[id], o.registry.entries[k.definition.ServiceID].checks[id] = k, k
	k.timer.fire = func() { o.onTimer(k) }
	o.results.arm(k)
	switch k.kind {
	case KindTTL, KindMaintenance:
	case KindAlias:
		k.soon, o.aliases.checks = true, append(o.aliases.checks, k)
	default:
		o.serial++
		k.serial = o.serial
		o.out.Runs = append(o.out.Runs, k.run())
	}
}

func (k *ownCheck) run() Run {
	r := Run{Definition: k.definition, Serial: k.serial, Soon: k.soon}
	r.Definition.Status = k.status
	return r
}

// remove ends a check.
func (o *own) remove(k *ownCheck) {
	id := k.definition.ID
	o.timers.set(&k.timer, time.Time{})
	if k.serial != 0 {
		o.out.Runs = append(o.out.Runs, Run{Definition: k.definition})
	}
	if k.kind == KindAlias {
		o.aliases.checks = slices.DeleteFunc(o.aliases.checks, func(a *ownCheck) bool { return a == k })
	}
	delete(o.registry.checks, id)
	delete(o.registry.entries[k.definition.ServiceID].checks, id)
}

func (o *own) onTimer(k *ownCheck) {
	switch e := o.registry.entries[k.definition.ServiceID]; {
	case !o.due(k.reapAt()):
		o.results.onTimer(k)
	case k.kind == KindMaintenance:
		o.deregister(e, "drained")
	default:
		o.deregister(e, "check "+k.definition.ID+" was critical for "+k.definition.DeregisterAfter.String())
	}
}

// Deregister removes a service with its checks, or the maintenance mode that waits for it. Error: [ErrUnknownService].
func (o *own) Deregister(id string) error {
	if o.endParked(id) {
		return nil
	}
	e, err := o.registry.service(id)
	if err == nil {
		o.deregister(e, "requested")
	}
	return err
}

func (o *own) deregister(e *entry, cause string) {
	for _, k := range sortedChecks(e.checks) {
		o.remove(k)
	}
	delete(o.registry.entries, e.service.ID)
	s := o.registry.standing[e.service.ID]
	s.Expected = e.source == ""
	o.setStanding(e.service.ID, s)
	o.note(Note{Kind: ServiceDeregistered, Service: e.service.ID, Text: cause})
	o.publisher.publish(e)
}

// DeregisterCheck removes a check. Error: [ErrUnknownCheck].
func (o *own) DeregisterCheck(id string) error {
	k, err := o.registry.check(id)
	if err == nil {
		o.removeCheck(k)
	}
	return err
}

func (o *own) removeCheck(k *ownCheck) {
	n := Note{Kind: CheckDeregistered, Service: k.definition.ServiceID, Check: k.definition.ID}
	if k.kind == KindMaintenance {
		n.Kind = MaintenanceEnded
	}
	o.remove(k)
	o.note(n)
	o.publisher.publish(o.registry.entries[n.Service])
}

// Runs returns the checks that a runner should be running.
func (o *own) Runs() (runs []Run) {
	for _, k := range sortedChecks(o.registry.checks) {
		if k.serial != 0 {
			runs = append(runs, k.run())
		}
	}
	return runs
}

// OwnServices returns the services of this node by ID.
func (o *own) OwnServices() []OwnService {
	services := make([]OwnService, 0, len(o.registry.entries))
	for _, id := range sortedKeys(o.registry.entries)[1:] { // the first is the node
		services = append(services, OwnService{o.registry.entries[id].service, o.registry.entries[id].source})
	}
	return services
}

// OwnService returns a service of this node with the checks of the node, and then its own.
func (o *own) OwnService(id string) (s OwnService, checks []OwnCheck, found bool) {
	e, err := o.registry.service(id)
	if err != nil {
		return s, nil, false
	}
	return OwnService{e.service, e.source}, append(o.ownChecks(o.registry.entries[""].checks), o.ownChecks(e.checks)...), true
}

// OwnChecks returns the checks of this node and of its services by ID.
func (o *own) OwnChecks() []OwnCheck { return o.ownChecks(o.registry.checks) }

// OwnCheck returns one check of this node or of its services.
func (o *own) OwnCheck(id string) (c OwnCheck, found bool) {
	k := o.registry.checks[id]
	if k == nil {
		return c, false
	}
	return o.ownChecks(map[string]*ownCheck{id: k})[0], true
}

func (o *own) ownChecks(byID map[string]*ownCheck) []OwnCheck {
	checks := make([]OwnCheck, 0, len(byID))
	for _, k := range sortedChecks(byID) {
		d := &k.definition
		s := o.registry.entries[d.ServiceID].service
		checks = append(checks, OwnCheck{Definition: *d, Since: k.critical, Check: Check{
			Node: o.hosts.self.node.Name, ID: d.ID, Name: d.Name, Type: string(k.kind), Notes: d.Notes, Status: k.status, Output: k.output,
			ServiceID: s.ID, ServiceName: s.Name, ServiceTags: s.Tags, Created: k.created, Changed: k.changed,
		}})
	}
	return checks
}

// Statuses counts the checks of this node by status. Those of maintenance modes count as [Maintenance].
func (o *own) Statuses() map[Status]int {
	counts := map[Status]int{Passing: 0, Warning: 0, Critical: 0, Maintenance: 0}
	for _, k := range o.registry.checks { //purity:ok sums
		if k.kind == KindMaintenance {
			counts[Maintenance]++
		} else {
			counts[k.status]++
		}
	}
	return counts
}
