package agent

import (
	"errors"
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
type holdCause struct{ path, mistake string }

func holdOf(serviceID string, cause *holdCause) catalog.Definition {
	why := filepath.Base(cause.path) + " in service-dir " + cause.mistake + "; correct or remove it"
	d := catalog.Definition{
		ID: holdID, Name: "Unread file of checks", ServiceID: serviceID, Source: cause.path, Notes: why, Problem: why, Interval: time.Minute,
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
			return &holdCause{path, "may define a check, and has never been readable"}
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

// endHolds removes the holds, except those for files that are being rewritten.
func (f *serviceFiles) endHolds(pending []string) error {
	f.held = nil
	var errs []error
	for _, k := range f.own.OwnChecks() {
		if isHold(&k.Definition) && !slices.Contains(pending, k.Definition.Source) {
			errs = append(errs, f.own.DeregisterCheck(k.ID))
		}
	}
	return errors.Join(errs...)
}

// strayChecks returns the checks whose service is defined nowhere, not even by a definition that is refused.
func (f *serviceFiles) strayChecks(set *definition.Set, unfit map[string]bool, unread []string) []catalog.Definition {
	exists := f.existing(set)
	names := namesOf(set)
	return slices.DeleteFunc(slices.Clone(set.Checks), func(d catalog.Definition) bool {
		if exists[d.ServiceID] || names[d.ServiceID] {
			return exists[d.ServiceID]
		}
		return unfit[d.ServiceID] || slices.ContainsFunc(unread, func(path string) bool { return mayContain(path, `"`+d.ServiceID+`"`) })
	})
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
			return &holdCause{d.Source, "has a check whose service_id is unknown"}
		}
	}
	return nil
}

// leaveOutUnchecked takes the new services out of a set that a stray check points to: those whose name it gives in place
// of the ID, or else those of its file. That check is refused, and they would pass without it.
func (f *serviceFiles) leaveOutUnchecked(set *definition.Set, strays []catalog.Definition) {
	names, registered := namesOf(set), f.existing(new(definition.Set))
	byName, byFile := make(map[string]bool), make(map[string]bool)
	for i := range strays {
		if d := &strays[i]; names[d.ServiceID] {
			byName[d.ServiceID] = true
		} else {
			byFile[d.Source] = true
		}
	}
	set.Services = slices.DeleteFunc(set.Services, func(r catalog.Registration) bool {
		return (byName[r.Service.Name] || byFile[r.Source]) && !registered[r.Service.ID]
	})
}
