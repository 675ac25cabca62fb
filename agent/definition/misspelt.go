package definition

import (
	"cmp"
	"slices"

	"github.com/hearsay-gossip/hearsay/agent/catalog"
)

// Consul refuses a file with a misspelt key. Here unknown keys are only warned of, so such files are in use, and to refuse
// them would take healthy services away. To ignore a check would offer failed ones. So a valid check under a
// misspelt key counts.

// checkKeys are the plain names that people mean for checks.
var checkKeys = []string{"check", "checks", "healthcheck", "healthchecks"}

// misspeltChecks reads the fields that have only valid checks, under a key that is nearly right. Call it after the
// right keys were read. defaultID is for checks that may lack an ID.
func (r *fileReader) misspeltChecks(o *object, defaultID string) (checks []value) {
	isInvalid := func(v value) bool {
		trial := reader{isFile: true}
		d := trial.check(trial.object("a check", v))
		d.ID = cmp.Or(d.ID, d.Name, defaultID)
		return len(trial.errs) > 0 || !consulLoads(&d)
	}
	for i, f := range o.all {
		if o.read[i] || !slices.ContainsFunc(checkKeys, func(key string) bool { return isTypoOf(o.keys[i], key) }) {
			continue
		}
		list := []value{f.value}
		if f.value.kind == isList {
			list = f.value.list
		}
		if !slices.ContainsFunc(list, isInvalid) {
			r.warn(f.at, "%s is read as check: correct the key", f.name)
			o.read[i], checks = true, append(checks, list...)
		}
	}
	return checks
}

// addMisspelt adds the checks under misspelt keys to a service, and returns their positions. They neither replace
// nor renumber its other checks, to whose IDs programs report.
func (r *fileReader) addMisspelt(o *object, s *catalog.Registration) (added []part) {
	taken := make(map[string]bool)
	for i := range s.Checks {
		d := &s.Checks[i]
		d.ID = cmp.Or(d.ID, standardID(s, i))
		taken[d.ID] = true
	}
	for _, v := range r.misspeltChecks(o, s.Service.ID) {
		k := r.object("a check", v)
		d := r.check(k)
		r.unknown(k, "a check")
		if taken[d.ID] {
			r.warn(v.at, "check %q has no effect: another check has the same ID", d.ID)
			continue
		}
		s.Checks, added = append(s.Checks, d), append(added, part{at: v.at})
	}
	return added
}

// isTypoOf reports whether at most one character of a word is changed, missing, added or swapped with the next. The first
// must be right, since a prefix, as in "#check", is how people switch a key off in JSON.
func isTypoOf(typed, word string) bool {
	same := 0
	for same < min(len(typed), len(word)) && typed[same] == word[same] {
		same++
	}
	a, b := typed[same:], word[same:]
	switch {
	case same == 0:
		return false
	case a == "" || b == "":
		return len(a)+len(b) <= 1
	}
	swapped := min(len(a), len(b)) > 1 && a[0] == b[1] && a[1] == b[0] && a[2:] == b[2:]
	return a[1:] == b[1:] || a[1:] == b || a == b[1:] || swapped
}
