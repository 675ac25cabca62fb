// Package system adapts the libraries that are compared: each is a cluster of real nodes on
// loopback sockets, all in this process. Nodes have their library's LAN defaults, names of equal
// length, no log, and a meter on what leaves them.
package system

import (
	"context"

	"github.com/hearsay-gossip/hearsay/internal/command/benchcluster"
)

const (
	loopback = "127.0.0.1"
	// topic is that of all messages.
	topic = "bench"
	// IDSize is how many bytes at the start of a payload tell it from all others.
	IDSize = 8
)

// Setup says what the nodes do.
type Setup struct {
	benchcluster.Setup
	// Size is that of payloads, at least IDSize.
	Size int
	// Deliver gets each payload that the system hands to the application of a node, perhaps the
	// publisher's own as well. It is safe for concurrent use and does not keep the payload.
	// If it is nil, nodes have no messages.
	Deliver func(node int, payload []byte)
}

// Broadcaster is a cluster that carries messages. Start, Traffic and Close are those of
// [benchcluster.Cluster].
type Broadcaster interface {
	Start(ctx context.Context, nodes int) error
	// Full reports whether a broadcast of any node may be expected to reach all others.
	Full() bool
	// Publish broadcasts a payload, which it may keep. An error means that the system refused it.
	Publish(ctx context.Context, node int, payload []byte) error
	// Copies returns how many payloads have arrived at all nodes, duplicates included.
	Copies() uint64
	Traffic() benchcluster.Traffic
	Close() error
}

// Open returns a cluster that is not started yet, or nil for an unknown name. All but gossipsub
// implement [benchcluster.Cluster] as well.
func Open(name string, s Setup) Broadcaster {
	switch name {
	case "hearsay":
		return &hearsays{Nodes: benchcluster.NewNodes(s.Setup), setup: s}
	case "memberlist":
		return newMemberlists(s)
	case "serf":
		return newSerfs(s)
	case "gossipsub":
		return &gossipsubs{deliver: s.Deliver}
	}
	return nil
}
