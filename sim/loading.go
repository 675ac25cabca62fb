package sim

import (
	"context"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/member"
)

// loadEvery is how often [Node.OnLoading] looks whether the status has changed.
const loadEvery = 20 * time.Millisecond

// OnLoading follows whether a node that has just started has what its cluster knows, as Loading of a real
// node does. It calls f now and after each change, with nil if the node is loaded, and otherwise
// with the reason. seeded says whether its contacts are seeds, rather than addresses that it remembers. peers are the
// names of the members in its last run; with any, the node counts as having been loaded then. Call it once for each start.
func (n *Node) OnLoading(seeded bool, peers []string, f func(error)) {
	c, self := n.lab.cluster, n.lab.cluster.nodes[n.index]
	n.followSync()
	if !seeded {
		c.Step(n.index, &core.Seeds{Addrs: self.seeds, Remembered: self.seeds})
	}
	if len(peers) > 0 {
		var former core.Former
		for _, name := range peers {
			former.Names = append(former.Names, member.Name(name))
		}
		c.Step(n.index, &former)
		c.Step(n.index, &core.CatchUp{Saved: catchup.Presumed(true)})
	}
	var last error
	var look func()
	told := false
	look = func() {
		if n.writable(context.Background()) != nil {
			return
		}
		s := n.machine.Loading()
		if !told || s.Err != last { //nolint:errorlint // the errors of a status are plain values
			told, last = true, s.Err
			f(s.Err)
		}
		if !s.Settled {
			n.After(loadEvery, look)
		}
	}
	look()
}
