package definition

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/ignored"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/internal/base/typo"
)

// An unknown key is only a warning, since it may be one of a newer Consul. But in a service without a check, the key may
// be the check that its author meant, and the service would pass unchecked. No list of likely names is complete, so any
// unknown key counts there. Such a request is refused, and in a file, a check that is always critical stands in for the
// hidden one. The same happens for a check in which no key is known.
//
// That rule cannot apply outside of a service, because a file may have any setting of Consul there. Such a key counts
// only if it resembles a check. The stand-in for a check of the node takes all its services out, as that check would if it failed.
//
// A misspelled key is not read as if it were correct, and neither is a file name such as WEB.JSON. Consul accepts
// neither, and during a migration both programs must find the same definitions in one directory. Services that ran
// before an upgrade are not exempt, because an agent without a data directory cannot tell them from new ones.

// misspeltChecks returns the unknown fields of a file or an external node that resemble a check.
func misspeltChecks(o *object) (found []field) {
	for _, f := range o.rest() {
		near := typo.Near(plain(f.name), "check") || typo.Near(plain(f.name), "checks")
		isFreeText := plain(f.name) == "nodemeta" // a setting of Consul, whose keys the operator chooses
		isNamedAsCheck := strings.Contains(plain(f.name), "check") && (f.value.kind == isObject || f.value.kind == isList)
		hides := near || isNamedAsCheck || (looksLikeCheck(f.value) && !isFreeText)
		if hides && f.counts() {
			found = append(found, f)
		}
	}
	return found
}

// counts reports whether an unknown field is meant to have an effect, unlike a comment or an empty field.
func (f field) counts() bool { return !f.value.isEmpty() && ignored.Matters(f.name, f.value.native()) }

// unknownKeys returns the fields of an object that have not been read, and are meant to have an effect.
func unknownKeys(o *object) []field {
	return slices.DeleteFunc(o.rest(), func(f field) bool { return !f.counts() })
}

// looksLikeCheck reports whether a value, or an element of it, has one of the keys without which no check is valid.
func looksLikeCheck(v value) bool {
	return slices.ContainsFunc(v.list, looksLikeCheck) || slices.ContainsFunc(v.fields, func(f field) bool {
		return slices.Contains([]string{"interval", "ttl", "aliasservice", "aliasnode"}, plain(f.name))
	})
}

// refuseHidden refuses a request for its keys that seem to hide a check.
func (r *reader) refuseHidden(keys []field) {
	for _, key := range keys {
		r.fail(key.at, "the unknown key %q seems to hide a check, which would have no effect", key.name)
	}
}

// uncheckedProblem describes an unknown key in a service that has no check.
func uncheckedProblem(service string, key field) string {
	return fmt.Sprintf("service %q has no check, so the unknown key %q may hide one", service, key.name)
}

// refuseUnchecked refuses a service of a request if it has an unknown key and no check. node is empty for this agent's node.
func (r *reader) refuseUnchecked(s *readService, node string, hasCheck HasCheck) {
	id := cmp.Or(s.Service.ID, s.Service.Name)
	if len(s.unknown) > 0 && len(s.Checks) == 0 && !hasCheck(node, id) {
		r.fail(s.unknown[0].at, "%s; correct or remove the key", uncheckedProblem(id, s.unknown[0]))
	}
}

// suspectKey notes an unknown key of a service that has no check in its block. Another file may still have a check for it.
func (r *fileReader) suspectKey(key field, serviceID string) {
	problem := key.at.errorf("%s", uncheckedProblem(serviceID, key))
	r.out.standIns = append(r.out.standIns, catalog.Definition{
		ID: services.StandInID(serviceID), Name: "Unknown key", ServiceID: serviceID, Source: r.source,
		Status: catalog.Critical, Interval: time.Minute, Problem: problem.Error(),
	})
}

// standIn returns the check for a service, or for the node, that has a misspelt key.
func (r *fileReader) standIn(key field, serviceID string) catalog.Definition {
	unique := crc32.ChecksumIEEE(fmt.Append(nil, filepath.Base(r.source), key.at, serviceID))
	return catalog.Definition{
		ID: fmt.Sprintf("%s%08x", services.MisspeltPrefix, unique), Name: "Misspelt key", ServiceID: serviceID, Source: r.source,
		Status: catalog.Critical, Interval: time.Minute,
		Problem: r.lacking(key.at, fmt.Sprintf("the unknown key %q in %s seems to hide a check", key.name, filepath.Base(r.source))),
	}
}

// addStandIns adds a check for each service that the checks under a misspelt key of the file name.
func (r *fileReader) addStandIns(key field) {
	checks := []value{key.value}
	if key.value.kind == isList {
		checks = key.value.list
	}
	var quiet reader // an unknown key causes no errors
	done := make(map[string]bool)
	for _, v := range checks {
		if id := quiet.object(key.name, v).text("serviceid"); v.kind == isObject && !done[id] {
			done[id] = true
			r.out.Checks = append(r.out.Checks, r.standIn(key, id))
			r.out.checksAt = append(r.out.checksAt, key.at)
		}
	}
}
