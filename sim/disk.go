package sim

import (
	"cmp"
	"context"
	"iter"
	"slices"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/member"
)

// ErrNoDataDir is the error of [Node.Sync] without [Options.KeepDisk].
var ErrNoDataDir = hearsay.ErrNoDataDir

// Sync puts the shared facts that the node knows on its disk, which takes no time.
// While the disk hangs, it lets time pass. Errors: [ErrNoDataDir], and those of [Node.WaitJoined].
func (n *Node) Sync(ctx context.Context) error {
	c := n.lab.cluster
	if !c.opts.KeepDisk {
		return ErrNoDataDir
	}
	if err := cmp.Or(ctx.Err(), n.usable()); err != nil {
		return err
	}
	host := c.nodes[n.index]
	err := n.wait(ctx, func() bool { return !n.closed && !host.hung })
	if err == nil {
		host.flush()
	}
	return err
}

// HangDisk makes the disk of a node finish no write until [Cluster.ResumeDisk]; see [Options.KeepDisk].
// A node that stops meanwhile starts again with the shared facts that it has now.
func (c *Cluster) HangDisk(i int) {
	n := c.nodes[i]
	if n.machine != nil {
		n.flush()
		c.saveDisk(n)
	}
	n.hung = true
}

// ResumeDisk lets the disk of a node work again.
func (c *Cluster) ResumeDisk(i int) {
	n := c.nodes[i]
	n.hung = false
	if n.journal != nil && n.journal.stuckSince != 0 {
		n.flush() // the save that has hung ends
	}
}

// HangDisk makes the disk of a node finish no write until [Lab.ResumeDisk]; see [Options.KeepDisk].
// A node that stops meanwhile starts again with the shared facts that it has now.
//
// [Node.Sync] waits, and a KV write lets time pass until the disk has hung for 8 s, and then returns [view.ErrUnsaved].
// In a handler, where no time can pass, the write returns that error at once.
func (l *Lab) HangDisk(i int) {
	l.t.Helper()
	l.check(i)
	l.cluster.HangDisk(i)
}

// ResumeDisk lets the disk of a node work again.
func (l *Lab) ResumeDisk(i int) {
	l.t.Helper()
	l.check(i)
	l.cluster.ResumeDisk(i)
}

// WipeDisk empties the disk of a node that is down; see [Options.KeepDisk]. The node keeps its
// identity.
func (l *Lab) WipeDisk(i int) {
	l.t.Helper()
	l.check(i)
	if l.cluster.Machine(i) != nil {
		l.t.Fatalf("sim: wipe of the disk of node %d: it runs", i)
	}
	n := l.cluster.nodes[i]
	n.disk, n.former, n.caughtUp = nil, nil, catchup.Saved{}
	n.heard, n.unclean = nil, false
}

// saveDisk sets the shared facts with which a running node would start again, if it has a disk that works.
func (c *Cluster) saveDisk(n *node) {
	if !c.opts.KeepDisk || n.hung {
		return
	}
	n.disk, n.caughtUp = nil, n.machine.Loading().Saved
	var state facts.State
	if n.journal != nil {
		state = n.journal.saved
	} else {
		state = n.machine.SharedState()
	}
	for record := range state.Records() {
		n.disk = append(n.disk, slices.Clone(record))
	}
}

// savePeers saves whom a running node knows. See [Options.InitialSync] for a node without a disk.
func (c *Cluster) savePeers(n *node) {
	n.former = formerOf(n.machine)
	if !c.opts.KeepDisk {
		n.caughtUp = catchup.Presumed(c.opts.InitialSync && len(n.former) > 0)
	}
}

// formerOf returns the members that a node expects after a restart; see [core.Former].
func formerOf(m *core.Machine) []member.Name {
	f := m.Freshness()
	names := slices.Clone(f.Unmet)
	for i := 1; i < m.Len(); i++ {
		v := m.Member(i)
		if !v.Claim.State.Gone() || f.Apart && slices.Contains(f.Missing, v.ID) {
			names = append(names, v.Name)
		}
	}
	return names
}

// takeDisk returns the shared facts for a node that starts; nil if it has none.
func (n *node) takeDisk() iter.Seq[[]byte] {
	records := n.disk
	if !n.hung {
		n.disk = nil
	}
	if records == nil {
		return nil
	}
	return slices.Values(records)
}
