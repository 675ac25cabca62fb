package definition

import (
	"fmt"
	"hash/crc32"
	"path/filepath"
	"time"

	"github.com/hearsay-gossip/hearsay/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/internal/agent/typo"
)

// An unknown key is only a warning. But if it hides a check, the service would pass unchecked. So a check that
// is always critical stands in for the hidden one.

// misspeltChecks returns the unknown fields of an object that are one typing error away from check or checks.
func misspeltChecks(o *object) (found []field) {
	for _, f := range o.rest() {
		near := typo.Near(plain(f.name), "check") || typo.Near(plain(f.name), "checks")
		if near && !f.value.isEmpty() {
			found = append(found, f)
		}
	}
	return found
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
