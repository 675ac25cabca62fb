package seal

import (
	"sync"

	"github.com/hearsay-gossip/hearsay/member"
)

// commonKeys remembers which ring key to use in the proof for nodes that lack our primary key.
// During a rotation, two nodes may have different primary keys and still share a key.
type commonKeys struct {
	mu   sync.Mutex
	byID map[member.NodeID]KeyID
}

// commonMax is how many nodes are remembered. When there are more, all are forgotten, and the next
// stream to each of them may need a second attempt.
const commonMax = 1024

func (c *commonKeys) note(peer member.NodeID, key KeyID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byID == nil || len(c.byID) >= commonMax {
		c.byID = make(map[member.NodeID]KeyID)
	}
	c.byID[peer] = key
}

// with returns the ring key to use in the proof for a peer.
func (c *commonKeys) with(peer member.NodeID, ring *Ring) *ringKey {
	c.mu.Lock()
	defer c.mu.Unlock()
	if key, noted := c.byID[peer]; noted {
		if k := ring.find(key); k != nil {
			return k
		}
	}
	return ring.primary()
}

// forget forgets all nodes. It is called when the ring has changed.
func (c *commonKeys) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byID = nil
}
