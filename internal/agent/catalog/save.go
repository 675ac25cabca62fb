package catalog

import (
	"iter"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/agent/services"
)

// ExportChanges returns records for what has changed since its last call. [Config.Saved] takes them
// behind the records that were exported before. changes is nil at the first call, unless services were saved.
//
// all is what [Own.Export] would return at the same moment. It is nil unless whole is set or changes
// is nil.
func (o *Own) ExportChanges(whole bool) (changes, all iter.Seq[[]byte]) {
	o.step(func(m *services.Machine) {
		if texts := m.ExportChanges(); texts != nil {
			changes = slices.Values(texts)
		}
		if whole || changes == nil {
			all = slices.Values(m.Export())
		}
	})
	return changes, all
}
