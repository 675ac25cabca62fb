package main

import (
	"maps"
	"slices"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/ring"
)

// owe notes that a home is still to get an entry.
func (c *Cache) owe(h *holding, home member.NodeID) {
	if _, noted := h.owed[home]; !noted && home != c.self {
		h.owed[home] = false
	}
}

// RingChanged notes which entries this node has to send to new homes: other members, or a
// new life of one, which remembers nothing. An entry that no longer belongs here is sent to
// all of its homes, and deleted when they have it.
func (c *Cache) RingChanged(before, after *ring.Ring) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for key, h := range c.held {
		old := before.Replicas([]byte(key)).Homes()
		homes := after.Replicas([]byte(key)).Homes()
		_, home := homes.Find(c.self)
		for _, now := range homes {
			if was, kept := old.Find(now.ID); !home || !kept || was.Epoch != now.Epoch {
				delete(h.owed, now.ID) // what is on its way was meant for a former life
				c.owe(h, now.ID)
			}
		}
		for id := range h.owed {
			if _, still := homes.Find(id); !still && len(homes) > 0 {
				delete(h.owed, id) // the member that follows it gets the entry instead
			}
		}
	}
}

// Tick sends what is owed to those homes that are well, and again with each call
// until they confirm it. It is to be called a few times a second.
func (c *Cache) Tick() {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := c.ring()
	for _, key := range slices.Sorted(maps.Keys(c.held)) {
		h := c.held[key]
		for _, home := range slices.SortedFunc(maps.Keys(h.owed), member.NodeID.Compare) {
			m, on := r.Member(home)
			if !on || m.State != member.Alive || h.owed[home] {
				continue
			}
			h.owed[home] = true
			sent, epoch := h.Entry, m.Epoch
			c.peers.Ask(home, Request{Key: key, Store: &sent}, func(has Entry, err error) {
				c.handedOff(key, home, epoch, has, err)
			})
		}
	}
}

// handedOff takes the confirmation of a home. If the home has an older entry than this node
// by now, it gets the newer one.
func (c *Cache) handedOff(key string, home member.NodeID, epoch member.Epoch, has Entry, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	h := c.held[key]
	if h == nil {
		return
	}
	if _, noted := h.owed[home]; !noted {
		return
	}
	h.owed[home] = false
	now, on := c.ring().Member(home)
	if err != nil || has.Version.Compare(h.Version) < 0 || !on || now.Epoch != epoch {
		return
	}
	delete(h.owed, home)
	if _, mine := c.ring().Replicas([]byte(key)).Homes().Find(c.self); len(h.owed) == 0 && !mine {
		delete(c.held, key)
	}
}

// Owes returns how many handoffs are outstanding.
func (c *Cache) Owes() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := 0
	for _, h := range c.held {
		n += len(h.owed)
	}
	return n
}
