package servicedir

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/agent/definition"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
)

// Of two checks with one ID the later counts, as in Consul. If the earlier belongs to another service, that service
// passes unchecked. So its check runs under the ID "CHECK@SERVICE". So does one whose ID a
// registration over an API has taken.

// merge is [definition.Merge] with those IDs. It does not change the files.
func (p *planner) merge(files []*definition.File) *definition.Set {
	files, checks := copyChecks(files)
	owners := make(map[string]string) // the service that gets each ID
	for _, k := range checks {
		owners[k.ID] = k.ServiceID
	}
	for service, was := range p.last {
		for _, id := range was.Requested {
			owners[id] = service
		}
	}
	var renamed []string
	for _, k := range checks {
		id := spareID(k, owners)
		if owners[k.ID] != k.ServiceID || p.hasLostToUnread(k.ServiceID, id) {
			k.ID = id
			renamed = append(renamed, id)
		}
	}
	set := definition.Merge(files)
	for _, id := range renamed {
		warning := fmt.Errorf("another check has the same ID, so this check runs as %q; give each an id of its own", id)
		set.Replaced = append(set.Replaced, set.CheckError(id, warning))
	}
	return set
}

// spareID returns "CHECK@SERVICE", or a hash of that if it is too long or taken.
func spareID(k *services.Definition, owners map[string]string) string {
	id := k.ID + "@" + k.ServiceID
	if _, taken := owners[id]; taken || len(id) > services.IDMax {
		return fmt.Sprintf("_duplicate_id:%.8x", sha256.Sum256([]byte(id)))
	}
	return id
}

// hasLostToUnread reports whether a check of a service runs under its spare ID, and the other check may be in an unread file.
func (p *planner) hasLostToUnread(service, spare string) bool {
	return len(p.unread) > 0 && slices.ContainsFunc(p.last[service].Checks, func(was services.Definition) bool { return was.ID == spare })
}

// copyChecks returns copies of files, and the checks of those copies in the order of [definition.Merge].
func copyChecks(files []*definition.File) (copies []*definition.File, checks []*services.Definition) {
	take := func(list *[]services.Definition) {
		*list = slices.Clone(*list)
		for i := range *list {
			checks = append(checks, &(*list)[i])
		}
	}
	for _, original := range files {
		f := new(*original)
		f.Services = slices.Clone(f.Services)
		for i := range f.Services {
			take(&f.Services[i].Checks)
		}
		copies = append(copies, f)
	}
	for _, f := range copies {
		take(&f.Checks)
	}
	return copies, checks
}
