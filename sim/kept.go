package sim

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/frontend/reuse"
)

// keeper is what one process knows about the idle connections that it keeps.
type keeper struct {
	life    uint64
	history reuse.History
	kept    []*connection
}

func (c *Cluster) keeperOf(node int) *keeper {
	k, life := c.net.keepers[node], c.nodes[node].life
	if k == nil || k.life != life {
		k = &keeper{life: life}
		c.net.keepers[node] = k
	}
	return k
}

// noteData keeps a connection that data has needed after a pause, if both nodes have room.
func (c *Cluster) noteData(from, to int, conn *connection) {
	pause, again := c.keeperOf(from).history.Note(c.now, c.nodes[to].id)
	if !again || pause < idleDialled || conn.oneOff {
		return
	}
	if conn.keepFor == 0 {
		ends := [2]*keeper{c.keeperOf(from), c.keeperOf(to)}
		for _, k := range ends {
			k.kept = slices.DeleteFunc(k.kept, func(other *connection) bool { return !c.isKept(other) })
			if len(k.kept) == reuse.KeptMax {
				return
			}
		}
		for _, k := range ends {
			k.kept = append(k.kept, conn)
		}
	}
	conn.keepFor = max(conn.keepFor, reuse.After(pause))
}

func (c *Cluster) isKept(conn *connection) bool {
	return conn.keepFor > 0 && c.now < conn.idleAt[dialler].Add(conn.keepFor)
}

// keptConnection returns a kept connection that would answer the test before its use, and the side of from in it.
// It returns nil if there is none.
func (c *Cluster) keptConnection(from, to int) (*connection, int) {
	for side, ends := range [2][2]int{dialler: {from, to}, acceptor: {to, from}} {
		link := c.net.link(ends[dialler], ends[acceptor])
		conn := c.net.connections[link]
		if conn == nil || !c.isKept(conn) {
			continue
		}
		sameProcesses := conn.life == [2]uint64{c.nodes[ends[dialler]].life, c.nodes[ends[acceptor]].life}
		blocked := c.net.dropsAll(from, to, side) || c.net.faults[link].TCP == TCPRefused
		if sameProcesses && !blocked && conn.hung == [2]bool{} {
			return conn, side
		}
	}
	return nil, 0
}
