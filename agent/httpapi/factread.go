package httpapi

import (
	"context"
	"iter"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/factread"
)

// The functions of package factread, with their types.
var (
	factsAfter = factread.After.(func(hearsay.FactSnapshot, string) iter.Seq[hearsay.Fact])
	nextBelow  = factread.NextBelow.(func(context.Context, hearsay.Facts, hearsay.FactSnapshot, string) (hearsay.FactSnapshot, bool))
)
