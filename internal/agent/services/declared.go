package services

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// Declared is the part of this node's registry that service files decide. Package servicedir plans it.
type Declared struct {
	// ByID has a declaration for each service ID; "" stands for the node.
	ByID map[string]Declaration
	// Hold is given to each new service that is registered over an API without a check. It is usually nil.
	Hold *Hold
}

// Declaration is what the files say about one service ID. If they do not define the service, it gets the
// checks whenever it is registered.
type Declaration struct {
	Service   *Service     // nil unless a file defines it
	Source    string       // that file
	Checks    []Definition // from any file, with their defaults filled in
	API       Presence     // [Machine.Declare] ignores it
	Requested []string     // the IDs of its checks that came over an API; likewise
}

// HasRequestedCheck reports whether the service has got a check over an API. A maintenance mode is no such check.
func (d Declaration) HasRequestedCheck() bool {
	return slices.ContainsFunc(d.Requested, func(id string) bool { return !strings.HasPrefix(id, serviceMaintenance) })
}

// Presence says whether a service is registered over an API.
type Presence uint8

// The presences.
const (
	Unseen   Presence = iota
	Present           // it is registered now
	Expected          // it was deregistered while a file had a check for it, as during a deployment
)

// Hold is a mistake in a file, because of which a service may lack a check.
type Hold struct{ Source, Name, Reason string }

// HoldID returns the ID of the check that keeps a service from passing during a [Hold].
func HoldID(serviceID string) string { return "_unread_file:" + serviceID }

// Check returns that check, which is always critical.
func (h *Hold) Check(serviceID string) Definition {
	return Definition{
		ID: HoldID(serviceID), Name: h.Name, ServiceID: serviceID, Source: h.Source, Notes: h.Reason, Problem: h.Reason,
		Status: Critical, Interval: time.Minute,
	}
}

// Declared returns what is in force of the files, and which services are registered over an API. All of it is
// saved, except for Hold.
func (o *own) Declared() Declared {
	all := make(map[string]Declaration, len(o.registry.entries))
	for id, s := range o.registry.standing { //purity:ok fills a map
		d := Declaration{Checks: slices.Clone(s.Checks)}
		if s.Expected {
			d.API = Expected
		}
		all[id] = d
	}
	for id, e := range o.registry.entries { //purity:ok fills a map
		all[id] = e.declaration()
	}
	return Declared{ByID: all, Hold: o.hold}
}

func (e *entry) declaration() Declaration {
	d := Declaration{API: Present}
	if e.source != "" {
		d = Declaration{Service: new(*e.service), Source: e.source}
		d.Service.Tags = e.definedTags()
	}
	for _, k := range sortedChecks(e.checks) {
		if k.definition.Source != "" {
			d.Checks = append(d.Checks, k.definition)
		} else {
			d.Requested = append(d.Requested, k.definition.ID)
		}
	}
	return d
}

// Declare replaces all that came from files. It takes one step, so no reader sees a service without its checks.
// It returns [ErrFull] for the ID of each service that does not fit, and that therefore stays as it was.
func (o *own) Declare(next Declared) (refused map[string]error) {
	o.hold = next.Hold
	refused = make(map[string]error)
	declare := func(id string) {
		delete(refused, id)
		if err := o.declare(id, next.ByID[id]); err != nil {
			refused[id] = err
		}
	}
	// Other members get the buckets in the order of these changes. A check of the node counts for all
	// services, so it comes before them and goes after them.
	node := o.registry.entries[""]
	if slices.ContainsFunc(next.ByID[""].Checks, func(d Definition) bool { return node.checks[d.ID] == nil }) {
		o.publisher.outbox.putFirst(bucketOf(""))
		declare("")
	}
	for _, id := range sortedKeys(next.ByID) {
		if next.ByID[id].Service != nil {
			declare(id)
		}
	}
	for _, id := range sortedKeys(o.registry.entries)[1:] { // the first is the node
		if next.ByID[id].Service == nil {
			declare(id)
		}
	}
	declare("")
	for _, id := range sortedKeys(refused) { // the removals may have made room
		declare(id)
	}
	o.renewStanding(next.ByID)
	return refused
}

func (o *own) declare(id string, d Declaration) error {
	e := o.registry.entries[id]
	switch {
	case d.Service != nil:
		return o.register(Registration{Service: *d.Service, Source: d.Source}, true, d.Checks)
	case e.source != "":
		o.parkMaintenance(e)
		o.deregister(e, "no file defines it")
		return nil
	}
	before, checks := e.with(), e.with()
	for id, k := range checks { //purity:ok deletes from a map
		if k.definition.Source != "" {
			delete(checks, id)
		}
	}
	_, err := o.change(e, e.service, "", checks, nil, d.Checks)
	o.noteChecks(e, before)
	return err
}

// noteChecks logs how the checks of a service or of the node differ from earlier ones.
func (o *own) noteChecks(e *entry, before map[string]*ownCheck) {
	for _, id := range sortedKeys(e.checks) {
		if before[id] != e.checks[id] {
			o.note(Note{Kind: CheckRegistered, Service: e.service.ID, Check: id})
		}
	}
	for _, id := range sortedKeys(before) {
		if e.checks[id] == nil {
			o.note(Note{Kind: CheckDeregistered, Service: e.service.ID, Check: id})
		}
	}
}

// checksOfFiles returns the checks that the files add to a registration over an API.
func (o *own) checksOfFiles(r *Registration) []Definition {
	id := r.Service.ID
	checks := slices.DeleteFunc(slices.Clone(o.registry.standing[id].Checks), func(d Definition) bool {
		return hasCheck(r.Checks, d.ID)
	})
	switch held := o.registry.checks[HoldID(id)]; {
	case len(checks)+len(r.Checks) > 0:
	case held != nil && held.definition.ServiceID == id:
		return append(checks, held.definition)
	case o.hold != nil && o.registry.entries[id] == nil:
		return append(checks, o.hold.Check(id))
	}
	return checks
}

// KeepsCheck reports whether a service has a check after a registration over an API that brings none.
// The checks that stand for a mistake or for a maintenance mode do not count.
func (o *own) KeepsCheck(id string, replaceChecks bool) bool {
	if len(o.registry.standing[id].Checks) > 0 {
		return true
	}
	e, err := o.registry.service(id)
	return err == nil && !replaceChecks && e.declaration().HasRequestedCheck()
}

// takeCheck removes a check from another service, since a file gives its ID to the service of d.
func (o *own) takeCheck(d *Definition) {
	if o.registry.mayHave(d) == nil {
		return
	}
	k := o.registry.checks[d.ID]
	s := o.registry.standing[k.definition.ServiceID]
	s.Checks = slices.DeleteFunc(slices.Clone(s.Checks), func(c Definition) bool { return c.ID == d.ID })
	o.setStanding(k.definition.ServiceID, s)
	o.removeCheck(k)
}

func hasCheck(checks []Definition, id string) bool {
	return slices.ContainsFunc(checks, func(d Definition) bool { return d.ID == id })
}

// standingChecks returns the checks that do not end with the definition of their service, by ID.
func (d Declaration) standingChecks() (checks []Definition) {
	for _, k := range d.Checks {
		if k.Source != d.Source && k.ServiceID != "" && k.ID != HoldID(k.ServiceID) && k.ID != StandInID(k.ServiceID) {
			checks = append(checks, k)
		}
	}
	slices.SortFunc(checks, func(a, b Definition) int { return cmp.Compare(a.ID, b.ID) })
	return checks
}
