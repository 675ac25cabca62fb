package definition

import (
	"fmt"
	"hash/crc32"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/internal/base/typo"
)

// An unknown key is only a warning, since it may be one of a newer Consul. But if it hides a check, the service would
// pass unchecked. So such a request is refused, and in a file, a check that is always critical stands in for the hidden one.
// The stand-in for a check of the node takes all its services out, as that check would if it failed.
//
// A misspelled key is not read as if it were correct, and neither is a file name such as WEB.JSON. Consul accepts
// neither, and during a migration both programs must find the same definitions in one directory. Services that ran
// before an upgrade are not exempt, because an agent without a data directory cannot tell them from new ones.

// misspeltChecks returns the unknown fields of an object that seem to hide a check.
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

// hiddenChecks is misspeltChecks for a service, in which the fields of a check may also stand without their "check".
func hiddenChecks(service *object) []field {
	found := misspeltChecks(service)
	for _, f := range service.rest() {
		isOfCheck := slices.Contains([]string{"http", "tcp", "grpc", "interval", "ttl"}, plain(f.name))
		if isOfCheck && len(found) == 0 && f.counts() {
			found = append(found, f)
		}
	}
	return found
}

// counts reports whether an unknown field is meant to have an effect. JSON has no comments, so people write "#check".
func (f field) counts() bool {
	isComment := strings.HasPrefix(f.name, "#") || strings.HasPrefix(f.name, "/") || plain(f.name) == "comment"
	return !f.value.isEmpty() && !isComment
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
