package httpapi

import (
	"context"
	"strings"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/view"
)

// facts returns the shared facts of users once they can be read. If ctx ends first, it returns what
// is known.
func (b *backend) facts(ctx context.Context) hearsay.Facts {
	b.awaitFacts(ctx)
	return userFacts(b.node, "")
}

// awaitFacts returns when the shared facts can be read, or ctx ends.
func (b *backend) awaitFacts(ctx context.Context) {
	if b.cfg.AwaitFacts != nil {
		b.cfg.AwaitFacts(ctx)
	}
}

// userFacts returns the facts below a prefix that requests may read and write.
func userFacts(node Node, prefix string) hearsay.Facts {
	return view.WithoutKeys(node.Facts(prefix), func(key string) bool { return isExternal(node, key) })
}

// isExternal reports whether a key is reserved for external nodes: hearsay/nodes/NODE/node, service/ID
// or check/ID, unless an application has stored something else there. Such nodes are not in a
// namespace of internal facts, since agents of the last release look for them there.
func isExternal(node Node, key string) bool {
	key, below := strings.CutPrefix(key, catalog.ExternalPrefix+"/")
	if !below || !services.IsExternalKey(key) {
		return false
	}
	f, found := node.Facts(catalog.ExternalPrefix).Get(key)
	return !found || services.IsExternal(&f)
}

// userKeys returns how many of all the keys of a node belong to users.
func userKeys(node Node, all int) int {
	if all == 0 {
		return 0
	}
	facts := node.Facts("")
	for f := range facts.Snapshot().Below(catalog.ExternalPrefix + "/") {
		if isExternal(node, f.Key) {
			all--
		}
	}
	return max(all-view.CountInternal(facts), 0) // the two numbers are not of the same moment
}
