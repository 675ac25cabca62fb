package main

import (
	"crypto/sha256"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// epoch is the epoch of every node. Broadcasts are held in memory, and Maelstrom never gives the
// name of a node to another one, so a single epoch is enough.
const epoch member.Epoch = 1

// idOf derives a member's ID from its name. There are no keys: the network decides which
// node has which name.
func idOf(name string) member.NodeID {
	sum := sha256.Sum256([]byte(name))
	return member.NodeID(sum[:member.NodeIDSize])
}

// cluster is the nodes that init named. It never changes: a node is cut off at
// times and never dead, so that no failure detector is needed.
type cluster struct {
	peers []effect.Contact
	names map[member.NodeID]string
}

func newCluster(names []string) *cluster {
	c := &cluster{names: make(map[member.NodeID]string, len(names))}
	for _, name := range names {
		id := idOf(name)
		if _, twice := c.names[id]; !twice {
			c.names[id] = name
			c.peers = append(c.peers, effect.Contact{ID: id})
		}
	}
	slices.SortFunc(c.peers, func(a, b effect.Contact) int { return a.ID.Compare(b.ID) })
	return c
}

// Version implements broadcast.Members.
func (*cluster) Version() uint64 { return 1 }

// Live implements broadcast.Members.
func (c *cluster) Live() []effect.Contact { return c.peers }

// Count implements [broadcast.Members].
func (c *cluster) Count() int { return len(c.peers) }

// EpochOf implements broadcast.Members.
func (c *cluster) EpochOf(id member.NodeID) (member.Epoch, bool) {
	_, known := c.names[id]
	return epoch, known
}
