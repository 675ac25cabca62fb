package sim

// Backup is a copy of the data directory of a node; see [Options.KeepDisk]. The zero value is an empty directory.
type Backup struct{ of node }

// Backup returns a copy of what the disk of a node holds now.
func (c *Cluster) Backup(i int) Backup {
	n := *c.nodes[i]
	if n.machine != nil {
		c.saveDisk(&n)
		c.savePeers(&n)
	}
	return Backup{node{disk: n.disk, former: n.former, caughtUp: n.caughtUp}}
}

// Restore replaces the data directory of a node that is down. The node keeps its identity.
func (c *Cluster) Restore(i int, b Backup) {
	n := c.nodes[i]
	n.disk, n.former, n.caughtUp = b.of.disk, b.of.former, b.of.caughtUp
}
