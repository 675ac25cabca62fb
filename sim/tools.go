package sim

import "github.com/hearsay-gossip/hearsay/internal/core/publishers"

// Offer is for hearsay's own scenarios. It makes a call of Broadcast at a node, which may have to wait for room.
func (c *Cluster) Offer(node int, call *publishers.Call) bool { return c.offerCall(node, call) }

// WithFacts is for hearsay's own scenarios. It returns a backup whose shared facts are the given records.
func (b Backup) WithFacts(records [][]byte) Backup {
	b.of.disk = records
	return b
}

// RequestEntries returns the size of the node's table of open requests, so that tests can find leaks.
func (n *Node) RequestEntries() int { return n.requests().Len() }
