package catalog

import (
	"fmt"
	"strconv"
	"time"
)

// registry holds the services and checks that are registered with this node. It passes the checks
// to the runner.
type registry struct {
	services map[string]*Service
	sources  map[string]string // the files that services come from, by service ID
	checks   map[string]*ownCheck
	attached map[string]map[string]*ownCheck // by service ID, then by check ID
	runner   Runner
}

// ownCheck is a check that this node runs, or takes results for.
type ownCheck struct {
	definition Definition
	kind       Kind
	status     Status
	output     string
	told       string // the output as others see it
	toldAt     time.Time
	created    uint64
	changed    uint64    // index of the last change of status
	critical   time.Time // when it became critical; zero if it is not
	heard      time.Time // when a TTL check got its last report
	end        func()    // stops the timer or goroutine of the check; may be nil
}

// Runner runs the checks that send requests or run commands: all kinds but TTL, alias and
// maintenance. It reports to [Own.Observe].
type Runner interface {
	// Start begins to run a check, in the place of one with the same ID. d.Status is the status
	// that the check has now.
	Start(d Definition)
	// Stop ends a check. It is no error if that is not running.
	Stop(id string)
}

func newRegistry() registry {
	return registry{
		services: make(map[string]*Service), sources: make(map[string]string),
		checks: make(map[string]*ownCheck), attached: make(map[string]map[string]*ownCheck),
	}
}

// put registers a service, and replaces one with the same ID. source is the file that defines it,
// or empty.
func (r *registry) put(s *Service, source string) {
	r.services[s.ID] = s
	if source != "" {
		r.sources[s.ID] = source
	} else {
		delete(r.sources, s.ID)
	}
}

// remove forgets a service with its checks.
func (r *registry) remove(id string) {
	for _, k := range r.checksOf(id) {
		r.stop(k)
	}
	delete(r.services, id)
	delete(r.sources, id)
	delete(r.attached, id)
}

// use hands all checks to a runner.
func (r *registry) use(runner Runner) {
	r.runner = runner
	for _, id := range sortedKeys(r.checks) {
		r.start(r.checks[id])
	}
}

func (r *registry) start(k *ownCheck) {
	switch k.kind {
	case KindTTL, KindAlias, KindMaintenance:
	default:
		if r.runner != nil {
			d := k.definition
			d.Status = k.status
			r.runner.Start(d)
		}
	}
}

// add registers a check and starts it.
func (r *registry) add(k *ownCheck) {
	id, service := k.definition.ID, k.definition.ServiceID
	r.checks[id] = k
	if r.attached[service] == nil {
		r.attached[service] = make(map[string]*ownCheck)
	}
	r.attached[service][id] = k
	r.start(k)
}

// stop forgets a check.
func (r *registry) stop(k *ownCheck) {
	if k.end != nil {
		k.end()
	}
	if r.runner != nil {
		r.runner.Stop(k.definition.ID)
	}
	delete(r.checks, k.definition.ID)
	delete(r.attached[k.definition.ServiceID], k.definition.ID)
}

// checksOf returns the checks of a service, or of the node for "", by ID.
func (r *registry) checksOf(serviceID string) (checks []*ownCheck) {
	for _, id := range sortedKeys(r.attached[serviceID]) {
		checks = append(checks, r.checks[id])
	}
	return checks
}

// mayHave refuses a check if a check of another service has its ID.
func (r *registry) mayHave(d *Definition) error {
	if k := r.checks[d.ID]; k != nil && k.definition.ServiceID != d.ServiceID {
		return fmt.Errorf("%w: check %q belongs to %s already", ErrInvalid, d.ID, belonging(k.definition.ServiceID))
	}
	return nil
}

func belonging(serviceID string) string {
	if serviceID == "" {
		return "the node"
	}
	return "service " + strconv.Quote(serviceID)
}
