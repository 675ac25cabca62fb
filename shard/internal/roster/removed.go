package roster

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/frontend/sharding"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
)

// removedMax is how many removed maps keep their statuses in a node's metadata, which has room for 1,024 keys. Such a status tells
// members that were away not to wait for the node's files.
const removedMax = 64

// ownStatuses returns the statuses in a node's metadata, by the name of the map.
func ownStatuses(node *hearsay.Node) map[string]place.Status {
	all := map[string]place.Status{}
	for key, text := range node.Meta().All() {
		name, isOfMap := strings.CutPrefix(key, sharding.KeyPrefix)
		if !isOfMap {
			continue
		}
		if status, isStatus := statusIn(text, node.Self().ID); isStatus {
			all[name] = status
		}
	}
	return all
}

// isRemoved reports whether a status says that its map was removed. That of a run has a limit, also after the run has ended.
func isRemoved(s place.Status) bool { return s.Phase == place.Gone && s.MaxBytes == 0 }

// LongRemoved returns the names of a node's removed maps, except for the latest ones.
func LongRemoved(node *hearsay.Node) []string {
	all := ownStatuses(node)
	maps.DeleteFunc(all, func(_ string, s place.Status) bool { return !isRemoved(s) })
	latestFirst := slices.SortedFunc(maps.Keys(all), func(a, b string) int {
		return cmp.Or(cmp.Compare(all[b].Epoch, all[a].Epoch), cmp.Compare(all[b].Opening, all[a].Opening), cmp.Compare(a, b))
	})
	return latestFirst[min(removedMax, len(latestFirst)):]
}

// Forget deletes the status of a removed map from a node's metadata. The caller keeps the map from being opened meanwhile.
func Forget(ctx context.Context, node *hearsay.Node, name string) error {
	text, _ := node.Meta().Get(Topic(name))
	if status, isStatus := statusIn(text, node.Self().ID); !isStatus || !isRemoved(status) {
		return nil
	}
	return node.Meta().Delete(ctx, Topic(name))
}
