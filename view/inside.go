package view

import (
	"context"
	"iter"

	"github.com/hearsay-gossip/hearsay/internal/hinge"
)

// inside has what package internal/door offers beyond the API.
type inside struct{}

type hinged = hinge.To[inside]

var _ = Facts{}.hinged // only other packages use it, which the linter cannot see

func (inside) FactsAfter(s FactSnapshot, key string) iter.Seq[Fact] { return factsAfter(s, key) }

func (inside) NextBelow(ctx context.Context, f Facts, after FactSnapshot, start string) (FactSnapshot, bool) {
	return nextBelow(ctx, f, after, start)
}
