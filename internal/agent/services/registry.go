package services

import (
	"fmt"
	"maps"
	"strconv"
	"time"
)

// registry holds the services and checks that are registered with this node.
type registry struct {
	entries  map[string]*entry // by service ID; "" has the checks of the node, and is always there
	checks   map[string]*ownCheck
	standing map[string]standing // by service ID
	revision uint64              // see [Machine.Revision]
	unsaved  map[string]bool     // IDs of the entries that have changed; nil while changes are not tracked
}

// entry is a service of this node with its checks.
type entry struct {
	service *Service // never changed, only replaced; without an ID for the node itself
	source  string   // the file that it comes from
	checks  map[string]*ownCheck
	// overridden are the tags of the registration while service has others; else nil. See [TagOverride].
	overridden []string

	record *record // as it is published; nil if it is not
	text   []byte  // the record, encoded
	saved  []byte  // as it is exported; nil after a change
}

// ownCheck is a check that this node runs, or takes results for.
type ownCheck struct {
	definition Definition
	kind       Kind
	created    uint64
	serial     uint64 // of its [Run]; 0 if the runner does not run it
	soon       bool   // see [Run]

	status   Status
	changed  uint64    // index of the last change of status
	critical time.Time // when it became critical; zero if it is not
	output   string
	results  int       // how many there were for this definition
	passed   bool      // it was seen to pass with this definition
	heard    time.Time // its last result, or its registration if that is later
	kept     time.Time // heard, as it was last exported
	told     string    // the output in the catalogue
	toldAt   time.Time

	// The times that its timer is for; see results.arm.
	expires time.Time // a TTL check without a report
	failing time.Time // the first critical result since the start or the registration; for DeregisterAfter
	lapsed  time.Time // when it lapsed; zero if it has not, see mark.lapsed
	timer   timer
}

func newEntry(s *Service) *entry { return &entry{service: s, checks: make(map[string]*ownCheck)} }

// service returns a service of this node. Error: [ErrUnknownService].
func (r *registry) service(id string) (*entry, error) {
	if e := r.entries[id]; e != nil && id != "" {
		return e, nil
	}
	return nil, fmt.Errorf("%w: %q", ErrUnknownService, id)
}

// check returns a check of this node. Error: [ErrUnknownCheck].
func (r *registry) check(id string) (*ownCheck, error) {
	if k := r.checks[id]; k != nil {
		return k, nil
	}
	return nil, fmt.Errorf("%w: %q", ErrUnknownCheck, id)
}

// sortedChecks returns checks in the order of their IDs.
func sortedChecks(byID map[string]*ownCheck) []*ownCheck {
	checks := make([]*ownCheck, 0, len(byID))
	for _, id := range sortedKeys(byID) {
		checks = append(checks, byID[id])
	}
	return checks
}

// with returns the checks that an entry would have with more of them.
func (e *entry) with(more ...*ownCheck) map[string]*ownCheck {
	checks := maps.Clone(e.checks)
	for _, k := range more {
		checks[k.definition.ID] = k
	}
	return checks
}

// mayHave refuses a check if a check of another service has its ID.
func (r *registry) mayHave(d *Definition) error {
	if k := r.checks[d.ID]; k != nil && k.definition.ServiceID != d.ServiceID {
		return invalid("check %q belongs to %s already", d.ID, belonging(k.definition.ServiceID))
	}
	return nil
}

func belonging(serviceID string) string {
	if serviceID == "" {
		return "the node"
	}
	return "service " + strconv.Quote(serviceID)
}
