package hearsay

import (
	"github.com/hearsay-gossip/hearsay/internal/node/driver"
	"github.com/hearsay-gossip/hearsay/member"
)

func (inside) SetExpelled(n *Node, ids []member.NodeID) { driverOf(n).SetExpelled(ids) }

func (inside) TakeKeyProofs(n *Node) []driver.KeyProof { return driverOf(n).TakeKeyProofs() }
