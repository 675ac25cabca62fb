package catalog

import (
	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
)

// Reread reads the state of a member again. It is for members that a [Source] lists or drops without an event.
func (c *Catalog) Reread(id member.NodeID) {
	c.members.hand([]news{{kind: hearsay.Updated, id: id}})
}
