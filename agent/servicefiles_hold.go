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

// A file that has never been readable may define a check of any service, or of the node. So a start with such a file
// offers only the services that the agent has saved. A hold stands in for the unknown checks: a check that is always
// critical. Each new service gets one, or the node if no service was saved. Holds are saved like other checks, so
// that a second start does not take a held service for one that was offered.

// holdID is the ID of the node's hold. That of a service's hold adds a colon and the ID of the service.
const holdID = "_unread_file"

func holdOf(serviceID, path string) catalog.Definition {
	why := filepath.Base(path) + " in service-dir may define a check, and has never been readable; correct or remove it"
	d := catalog.Definition{
		ID: holdID, Name: "Unread file of checks", ServiceID: serviceID, Source: path, Notes: why, Problem: why, Interval: time.Minute,
	}
	if serviceID != "" {
		d.ID += ":" + serviceID
	}
	return d
}

func isHold(d *catalog.Definition) bool {
	return d.Problem != "" && strings.HasPrefix(d.ID, holdID)
}

// unknownChecks returns the first of some files that may define checks, and of which the agent has nothing; empty if there is none.
func (f *serviceFiles) unknownChecks(unread []string) string {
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
		if !known[path] && mayDefineChecks(path) {
			return path
		}
	}
	return ""
}

// mayDefineChecks reports false only for a text without the word. A lost brace hides to what a check belongs.
func mayDefineChecks(path string) bool {
	content, err := definition.Content(path)
	if err != nil || len(content) > definition.FileMax {
		return true
	}
	text, err := plaintext.Decode(content)
	return err != nil || strings.Contains(strings.ToLower(text), "check")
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
func (f *serviceFiles) hold(set *definition.Set, path string) error {
	for i := range set.Services {
		if s := &set.Services[i]; f.held[s.Service.ID] {
			s.Checks = append(s.Checks, holdOf(s.Service.ID, path))
		}
	}
	if f.held[""] {
		return f.own.RegisterCheck(holdOf("", path))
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

// leaveOutUnchecked takes the new services out of a set for which a check gives the name in place of the ID. That check
// is refused, and they would pass without it.
func (f *serviceFiles) leaveOutUnchecked(set *definition.Set) {
	exists, registered := f.existing(set), f.existing(new(definition.Set))
	stray := make(map[string]bool)
	for i := range set.Checks {
		id := set.Checks[i].ServiceID
		stray[id] = !exists[id]
	}
	set.Services = slices.DeleteFunc(set.Services, func(r catalog.Registration) bool {
		return stray[r.Service.Name] && !registered[r.Service.ID]
	})
}
