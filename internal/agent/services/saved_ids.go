package services

import (
	"iter"
	"slices"
)

// SavedIDs returns the IDs of the services and of the node's own checks in saved records, sorted. It leaves out
// what came from files, which define it again.
func SavedIDs(saved iter.Seq[[]byte]) (ids []string) {
	_, records, _ := readSaved(saved) // what cannot be read has no name
	for _, id := range sortedKeys(records) {
		r := records[id]
		if id != "" && r.Source == "" && r.Standing == nil {
			ids = append(ids, id)
		}
		for i := range r.Checks {
			if d := &r.Checks[i].Definition; id == "" && d.Source == "" {
				ids = append(ids, d.ID)
			}
		}
	}
	slices.Sort(ids)
	return ids
}
