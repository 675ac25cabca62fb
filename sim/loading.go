package sim

import (
	"context"
	"time"

	"github.com/hearsay-gossip/hearsay/core"
	"github.com/hearsay-gossip/hearsay/internal/loading"
)

// loadEvery is how often a node looks whether it is loaded, as a real one does.
const loadEvery = 20 * time.Millisecond

// OnLoading makes a node that has just started load what its cluster knows, as Loading of a real
// node does. It calls f now and after each change, with nil if the node is loaded, and otherwise
// with the reason. seeded says whether the node has seeds other than itself, and peers are the
// names of the members in its last run. Call it once for each start.
func (n *Node) OnLoading(seeded bool, peers []string, f func(error)) {
	machine := loading.New(n.lab.cluster.now)
	var last error
	var look func()
	told := false
	look = func() {
		if n.writable(context.Background()) != nil {
			return
		}
		noSeed := seeded && n.machine.Live() < 2 && n.lab.Len() > 1
		d := n.lens().Load(n.lab.cluster.now, machine, noSeed, peers, func(in core.Input) { n.lab.cluster.Step(n.index, in) })
		if !told || d.Err != last { //nolint:errorlint // the errors of a decision are plain values
			told, last = true, d.Err
			f(d.Err)
		}
		if !d.Final {
			n.After(loadEvery, look)
		}
	}
	look()
}
