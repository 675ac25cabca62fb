package agent

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/agent/catalog"
	"github.com/hearsay-gossip/hearsay/agent/definition"
	"github.com/hearsay-gossip/hearsay/internal/plaintext"
)

// A file that has never been readable may define a check of any service, or of the node. A check whose
// service_id is unknown may be meant for any service, too. So a start with such a file
// offers only the services that the agent has saved. A hold stands in for the unknown checks: a check that is always
// critical. Each new service gets one, or the node if no service was saved. Holds are saved like other checks, so
// that a second start does not take a held service for one that was offered.

// holdID is the ID of the node's hold. That of a service's hold adds a colon and the ID of the service.
const holdID = "_unread_file"

// holdCause is a file because of which any service may lack a check.
type holdCause struct{ path, name, mistake string }

func holdOf(serviceID string, cause *holdCause) catalog.Definition {
	why := filepath.Base(cause.path) + " in service-dir " + cause.mistake + "; correct or remove it"
	d := catalog.Definition{
		ID: holdID, Name: cause.name, ServiceID: serviceID, Source: cause.path, Notes: why, Problem: why, Interval: time.Minute,
	}
	if serviceID != "" {
		d.ID += ":" + serviceID
	}
	return d
}

func isHold(d *catalog.Definition) bool {
	return d.Problem != "" && strings.HasPrefix(d.ID, holdID)
}

// unknownChecks returns the first of some files that may define checks, and of which the agent has nothing; nil if there is none.
func (f *serviceFiles) unknownChecks(unread []string) *holdCause {
	known := make(map[string]bool)
	for _, s := range f.own.OwnServices() {
		known[s.Source] = true
	}
	for _, k := range f.own.OwnChecks() {
		if !isHold(&k.Definition) {
			known[k.Definition.Source] = true
		}
	}
	for _, path := range unread {
		if !known[path] && mayContain(path, "check") { // a lost brace hides to what a check belongs
			return &holdCause{path, "Unread file of checks", "may define a check, and has never been readable"}
		}
	}
	return nil
}

// mayContain reports false only for a file whose text lacks a word.
func mayContain(path, word string) bool {
	content, err := definition.Content(path)
	if err != nil || len(content) > definition.FileMax {
		return true
	}
	text, err := plaintext.Decode(content)
	return err != nil || strings.Contains(strings.ToLower(text), strings.ToLower(word))
}

// chooseHeld returns the IDs of the services that a start must hold; the empty one stands for the node.
func (f *serviceFiles) chooseHeld(set *definition.Set) map[string]bool {
	saved := f.own.OwnServices()
	if len(saved) == 0 {
		return map[string]bool{"": true}
	}
	held := make(map[string]bool)
	for i := range set.Services {
		held[set.Services[i].Service.ID] = true
	}
	for _, s := range saved {
		delete(held, s.ID)
	}
	return held
}

// hold registers the hold of the node, and puts those of services into their registrations. So no service passes for a moment.
func (f *serviceFiles) hold(set *definition.Set, cause *holdCause) error {
	for i := range set.Services {
		if s := &set.Services[i]; f.held[s.Service.ID] {
			s.Checks = append(s.Checks, holdOf(s.Service.ID, cause))
		}
	}
	if f.held[""] {
		return f.own.RegisterCheck(holdOf("", cause))
	}
	return nil
}

// endHolds removes the holds, except those for files that are being rewritten, and those of leavers.
func (f *serviceFiles) endHolds(pending []string, leaving map[string]*leaver) error {
	f.held = nil
	var errs []error
	for _, k := range f.own.OwnChecks() {
		if isHold(&k.Definition) && !slices.Contains(pending, k.Definition.Source) && leaving[k.ServiceID] == nil {
			errs = append(errs, f.own.DeregisterCheck(k.ID))
		}
	}
	return errors.Join(errs...)
}

// leaving returns the registered services that their files no longer define, by ID. The content of the files in undecided is unknown.
func (f *serviceFiles) leaving(set *definition.Set, unfit map[string]bool, undecided []string) map[string]*leaver {
	leaving := make(map[string]*leaver)
	for _, s := range f.own.OwnServices() {
		if s.Source != "" && !unfit[s.ID] && !slices.Contains(undecided, s.Source) {
			leaving[s.ID] = &leaver{name: s.Name, path: s.Source}
		}
	}
	for i := range set.Services {
		delete(leaving, set.Services[i].Service.ID)
	}
	return leaving
}

// leaver is a registered service that no file defines any more. It waits with all of its checks, or it goes. It waits
// while a file has a mistake or its successor is left out, unless another service takes one of its checks.
type leaver struct {
	name, path string // a service that gets another ID usually keeps one of them
	waits      bool
}

// keepPredecessors lets the leavers with the name of a service wait, or else those of its file.
func keepPredecessors(r *catalog.Registration, leaving map[string]*leaver) {
	named := false
	for _, l := range leaving {
		if l.name == r.Service.Name {
			l.waits, named = true, true
		}
	}
	for _, l := range leaving {
		if !named && l.path == r.Source {
			l.waits = true
		}
	}
}

// missingOwners returns the IDs that checks name, and that no service has.
func (f *serviceFiles) missingOwners(set *definition.Set) map[string]bool {
	exists, missing := f.existing(set), make(map[string]bool)
	for i := range set.Checks {
		if id := set.Checks[i].ServiceID; !exists[id] {
			missing[id] = true
		}
	}
	return missing
}

// ownerHasCome reports whether a service that a check has lacked is there now, as after a registration over HTTP.
func (f *serviceFiles) ownerHasCome() bool {
	if len(f.awaited) > 0 {
		for _, s := range f.own.OwnServices() {
			if f.awaited[s.ID] {
				return true
			}
		}
	}
	return false
}

// strayChecks returns the checks whose service is defined nowhere, not even by a definition that is refused.
func (f *serviceFiles) strayChecks(set *definition.Set, unfit map[string]bool, unread []string, leaving map[string]*leaver) []catalog.Definition {
	exists := f.existing(set)
	for id := range leaving {
		delete(exists, id)
	}
	names := namesOf(set)
	return slices.DeleteFunc(slices.Clone(set.Checks), func(d catalog.Definition) bool {
		if exists[d.ServiceID] || names[d.ServiceID] {
			return exists[d.ServiceID]
		}
		return unfit[d.ServiceID] || slices.ContainsFunc(unread, func(path string) bool { return mayContain(path, `"`+d.ServiceID+`"`) })
	})
}

// savedStrays returns the checks of leavers that came from files whose content is unknown. They cannot follow a new ID.
func (f *serviceFiles) savedStrays(set *definition.Set, undecided []string, leaving map[string]*leaver) (strays []catalog.Definition) {
	owners := ownersOf(set)
	for _, k := range f.own.OwnChecks() {
		if _, defined := owners[k.ID]; !defined && leaving[k.ServiceID] != nil && slices.Contains(undecided, k.Definition.Source) {
			strays = append(strays, k.Definition)
		}
	}
	return strays
}

func namesOf(set *definition.Set) map[string]bool {
	names := make(map[string]bool)
	for i := range set.Services {
		names[set.Services[i].Service.Name] = true
	}
	return names
}

// unknownOwner returns the file of the first stray check that may be meant for any service; nil if there is none. The
// service is known if the check gives its name, or if an earlier version of the check still runs.
func (f *serviceFiles) unknownOwner(set *definition.Set, strays []catalog.Definition) *holdCause {
	names, runs := namesOf(set), make(map[string]bool)
	for _, k := range f.own.OwnChecks() {
		runs[k.ID] = true
	}
	for i := range strays {
		if d := &strays[i]; !names[d.ServiceID] && !runs[d.ID] {
			return &holdCause{d.Source, "Check of an unknown service", "has a check whose service_id is unknown"}
		}
	}
	return nil
}

// leaveOutUnchecked takes the new services out of a set that a stray check points to: those whose name it gives in place
// of the ID, or else those of its file; and those that may succeed the service for which it runs. They would pass without
// that check. Their predecessors wait. It returns the IDs of the checks that have kept a service out, and an error for each service.
func (f *serviceFiles) leaveOutUnchecked(set *definition.Set, strays []catalog.Definition, leaving map[string]*leaver) (map[string]bool, error) {
	names, registered := namesOf(set), f.existing(new(definition.Set))
	former := make(map[string]*leaver) // by the ID of the check
	for _, k := range f.own.OwnChecks() {
		former[k.ID] = leaving[k.ServiceID]
	}
	byName, byFile := make(map[string]*catalog.Definition), make(map[string]*catalog.Definition)
	for i := range strays {
		d := &strays[i]
		if names[d.ServiceID] {
			byName[d.ServiceID] = d
		} else {
			byFile[d.Source] = d
		}
		if was := cmp.Or(leaving[d.ServiceID], former[d.ID]); was != nil {
			byName[was.name], byFile[was.path] = d, d
		}
	}
	var errs []error
	causes := make(map[string]bool)
	set.Services = slices.DeleteFunc(set.Services, func(r catalog.Registration) bool {
		d := cmp.Or(byName[r.Service.Name], byFile[r.Source])
		if d == nil || registered[r.Service.ID] {
			return false
		}
		causes[d.ID] = true
		if was := cmp.Or(leaving[d.ServiceID], former[d.ID]); was != nil {
			was.waits = true
		}
		keepPredecessors(&r, leaving)
		errs = append(errs, set.ServiceError(r.Service.ID, fmt.Errorf(
			"no file defines the service_id %q of the check %q in %s, so the new service %q is left out", d.ServiceID, d.ID, filepath.Base(d.Source), r.Service.ID)))
		return true
	})
	return causes, errors.Join(errs...)
}
