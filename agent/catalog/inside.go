package catalog

import "github.com/hearsay-gossip/hearsay/internal/hinge"

// inside has what the agent needs beyond the API.
type inside struct{}

type hinged = hinge.To[inside]

var _ = Catalog{}.hinged // only other packages use it, which the linter cannot see

// StartUnpublished is [Start], but keeps the services of this node from other members until [Own.Run], so that the
// caller can bring the saved ones up to date first.
func (inside) StartUnpublished(cfg Config) (*Catalog, error) { return startCatalog(cfg, true) }
