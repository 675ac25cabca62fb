// Package startup has what the agent and package rotation add to the configuration of a node.
package startup

import (
	"context"

	"github.com/hearsay-gossip/hearsay/internal/disk/datadir"
)

// Options are those additions. A program's node has the zero value.
type Options struct {
	// Dir is a data directory that is already open, since an agent reads it before its node starts.
	Dir *datadir.Dir
	// IsAgent is set if the node is part of an agent, which then logs and publishes the problems of the node.
	IsAgent bool
	// Afresh makes the node give up its shared facts; see [datadir.OpenAfresh].
	Afresh bool
	// Life stops the node when it ends, and its cause becomes the node's Err.
	Life context.Context
	// BeforeUnlock is called by the node's Close after the node has stopped, and before it unlocks the data directory.
	BeforeUnlock func()
}
