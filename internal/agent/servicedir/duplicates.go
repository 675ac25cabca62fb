package servicedir

import (
	"fmt"
	"slices"

	"github.com/hearsay-gossip/hearsay/agent/definition"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
)

// Of two checks with one ID the later counts, as in Consul. If the earlier belongs to another service, that service
// would pass unchecked. So its check runs under the ID "CHECK@SERVICE".

// merge is [definition.Merge] with those IDs. It does not change the files.
func (p *planner) merge(files []*definition.File) *definition.Set {
	files, checks, defined := copyChecks(files)
	owners := make(map[string]string)               // the service that gets each ID
	latest := make(map[string]*services.Definition) // by spareID
	for _, k := range checks {
		owners[k.ID] = k.ServiceID
		latest[spareID(k)] = k
	}
	var renamed []string
	for _, k := range checks {
		id := spareID(k)
		_, taken := owners[id]
		loses := owners[k.ID] != k.ServiceID || p.hasLostToUnread(k)
		fits := !taken && len(id) <= services.IDMax
		if loses && fits && defined[k.ServiceID] && runsUnderAnyID(latest[id]) {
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

func spareID(k *services.Definition) string { return k.ID + "@" + k.ServiceID }

// runsUnderAnyID is false for a TTL check, whose application reports to the ID in the file, and for a command, which
// the agent may not be allowed to run. Either would turn a healthy service critical.
func runsUnderAnyID(k *services.Definition) bool {
	kinds := k.Kinds()
	return !slices.Contains(kinds, services.KindTTL) && !slices.Contains(kinds, services.KindCommand)
}

// hasLostToUnread reports whether a check runs under its spare ID, and the other check may be in an unread file.
func (p *planner) hasLostToUnread(k *services.Definition) bool {
	return len(p.unread) > 0 && slices.ContainsFunc(p.last[k.ServiceID].Checks, func(was services.Definition) bool { return was.ID == spareID(k) })
}

// copyChecks returns copies of files, the checks of those copies in the order of [definition.Merge], and the IDs of their services.
func copyChecks(files []*definition.File) (copies []*definition.File, checks []*services.Definition, defined map[string]bool) {
	defined = make(map[string]bool)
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
			defined[f.Services[i].Service.ID] = true
			take(&f.Services[i].Checks)
		}
		copies = append(copies, f)
	}
	for _, f := range copies {
		take(&f.Checks)
	}
	return copies, checks, defined
}
