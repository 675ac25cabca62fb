package catalog

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

// Own is what this node offers: services with their checks, and checks of the node itself.
type Own struct {
	*common
	*results  // its exported methods are those of Own, too
	*exports  // the same
	indexes   *indexes
	hosts     *hosts
	registry  *registry
	publisher *publisher
}

// OwnService is a service of this node.
type OwnService struct {
	*Service
	Source string // the file that defines it; empty if there is none
}

// OwnCheck is a check of this node with its definition.
type OwnCheck struct {
	Check      // with all of its output
	Definition Definition
	// Since is when it became critical; zero if it is not.
	Since time.Time
}

// Run hands the checks of this node to a runner, now and whenever some are registered later.
func (o *Own) Run(r Runner) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.registry.use(r)
}

// Register offers a service on this node, and replaces one with the same ID. A check that was there
// before keeps its status. Checks that the registration does not name stay, unless replaceChecks is
// set. Even then, a registration from a file removes only checks that came from a file.
//
// Errors: [ErrInvalid], [ErrFull].
func (o *Own) Register(r Registration, replaceChecks bool) error {
	if err := r.Fill(); err != nil {
		return err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	for i := range r.Checks {
		if err := o.registry.mayHave(&r.Checks[i]); err != nil {
			return err
		}
	}
	id, now := r.Service.ID, o.indexes.tick()
	r.Checks = slices.Clone(r.Checks)
	former := o.registry.services[id]
	s := r.Service
	s.Created, s.Changed = now, now
	if former != nil {
		s.Created = former.Created
		if sameService(former, &s) {
			s.Changed = former.Changed
		}
	}
	if err := o.publisher.fits(&s, r.Checks); err != nil {
		return err
	}
	o.registry.put(&s, r.Source)
	if replaceChecks {
		for _, k := range o.registry.checksOf(id) {
			if k.kind != KindMaintenance && (r.Source == "" || k.definition.Source != "") && !slices.ContainsFunc(r.Checks, func(d Definition) bool { return d.ID == k.definition.ID }) {
				o.registry.stop(k)
			}
		}
	}
	for i := range r.Checks {
		o.addCheck(r.Checks[i], now)
	}
	o.publisher.publish(id, now)
	return nil
}

// sameService reports whether two services are equal, apart from the times of their registration.
func sameService(a, b *Service) bool {
	x, y := *a, *b
	x.Created, x.Changed, y.Created, y.Changed = 0, 0, 0, 0
	return encoded(&x) == encoded(&y)
}

func encoded(s *Service) string {
	text, _ := json.Marshal(s) // cannot fail: only strings and numbers
	return string(text)
}

// RegisterCheck adds a check to a service of this node, or to the node itself if it names none, in the
// place of one with the same ID.
//
// Errors: [ErrInvalid], [ErrUnknownService], [ErrFull].
func (o *Own) RegisterCheck(d Definition) error {
	if err := d.Fill(); err != nil {
		return err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if d.ServiceID != "" && o.registry.services[d.ServiceID] == nil {
		return fmt.Errorf("%w: %q", ErrUnknownService, d.ServiceID)
	}
	if err := o.registry.mayHave(&d); err != nil {
		return err
	}
	if err := o.publisher.fits(o.registry.services[d.ServiceID], []Definition{d}); err != nil {
		return err
	}
	now := o.indexes.tick()
	o.addCheck(d, now)
	o.publisher.publish(d.ServiceID, now)
	return nil
}

// addCheck adds a check, or gives one that exists another definition; then its status stays.
func (o *Own) addCheck(d Definition, now uint64) {
	k := &ownCheck{definition: d, kind: d.Kind(), status: d.Status, output: firstOutput, told: firstOutput, created: now, changed: now}
	if former := o.registry.checks[d.ID]; former != nil {
		k.status, k.output, k.told, k.toldAt = former.status, former.output, former.told, former.toldAt
		k.created, k.changed, k.critical, k.heard = former.created, former.changed, former.critical, former.heard
		o.registry.stop(former)
	}
	if k.status == Critical && k.critical.IsZero() {
		k.critical = time.Now()
	}
	o.add(k)
}

// add adds a check that has its status already.
func (o *Own) add(k *ownCheck) {
	o.registry.add(k)
	o.expect(k)
}

// firstOutput is what a check shows before its first result.
const firstOutput = "No result yet"

// Deregister removes a service of this node, with its checks. Error: [ErrUnknownService].
func (o *Own) Deregister(id string) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.deregister(id)
}

func (o *Own) deregister(id string) error {
	if o.registry.services[id] == nil {
		return fmt.Errorf("%w: %q", ErrUnknownService, id)
	}
	o.registry.remove(id)
	o.publisher.publish(id, o.indexes.tick())
	return nil
}

// DeregisterCheck removes a check. Error: [ErrUnknownCheck].
func (o *Own) DeregisterCheck(id string) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	k := o.registry.checks[id]
	if k == nil {
		return fmt.Errorf("%w: %q", ErrUnknownCheck, id)
	}
	o.registry.stop(k)
	o.publisher.publish(k.definition.ServiceID, o.indexes.tick())
	return nil
}

// OwnServices returns the services of this node by ID.
func (o *Own) OwnServices() []OwnService {
	o.mu.RLock()
	defer o.mu.RUnlock()
	services := make([]OwnService, 0, len(o.registry.services))
	for _, id := range sortedKeys(o.registry.services) {
		services = append(services, OwnService{o.registry.services[id], o.registry.sources[id]})
	}
	return services
}

// OwnService returns a service of this node with its checks, and those of the node.
func (o *Own) OwnService(id string) (s OwnService, checks []OwnCheck, found bool) {
	o.mu.RLock()
	defer o.mu.RUnlock()
	if s.Service, found = o.registry.services[id]; !found {
		return s, nil, false
	}
	s.Source = o.registry.sources[id]
	for _, of := range []string{"", id} {
		for _, k := range o.registry.checksOf(of) {
			checks = append(checks, o.ownCheck(k))
		}
	}
	return s, checks, true
}

// OwnChecks returns the checks of this node and of its services by ID.
func (o *Own) OwnChecks() []OwnCheck {
	o.mu.RLock()
	defer o.mu.RUnlock()
	checks := make([]OwnCheck, 0, len(o.registry.checks))
	for _, id := range sortedKeys(o.registry.checks) {
		checks = append(checks, o.ownCheck(o.registry.checks[id]))
	}
	return checks
}

func (o *Own) ownCheck(k *ownCheck) OwnCheck {
	d := &k.definition
	out := OwnCheck{Definition: *d, Since: k.critical, Check: Check{
		Node: o.hosts.self.node.Name, ID: d.ID, Name: d.Name, Type: string(k.kind), Notes: d.Notes, Status: k.status, Output: k.output,
		ServiceID: d.ServiceID, Created: k.created, Changed: k.changed,
	}}
	if s := o.registry.services[d.ServiceID]; s != nil {
		out.ServiceName, out.ServiceTags = s.Name, s.Tags
	}
	return out
}

// endCritical deregisters services whose checks have been critical for long, and such checks of the
// node.
func (o *Own) endCritical(now time.Time) {
	for _, k := range o.registry.checks {
		d := &k.definition
		if d.DeregisterAfter == 0 || k.critical.IsZero() || now.Sub(k.critical) < d.DeregisterAfter {
			continue
		}
		o.cfg.Logger.Info("deregistered, since a check was critical for too long", "check", d.ID, "service", d.ServiceID, "since", k.critical)
		if d.ServiceID != "" {
			_ = o.deregister(d.ServiceID) // cannot fail: the service exists
			continue
		}
		o.registry.stop(k)
		o.publisher.publish("", o.indexes.tick())
	}
}
