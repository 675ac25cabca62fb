package catalog

import (
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
)

// loading is a node that waits for the shared facts of its cluster until loaded is set.
type loading struct {
	*hearsay.Node
	loaded atomic.Bool
}

func (l *loading) Lag() hearsay.Lag { return hearsay.Lag{Loading: !l.loaded.Load()} }

// Nodes that run no agent are stored as shared facts, which arrive after the members.
func TestANewCatalogueWaitsForTheSharedFacts(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		start := func(node Source) *Catalog {
			started, err := Start(Config{Node: node, Logger: slog.New(slog.DiscardHandler)})
			c.must(err)
			t.Cleanup(started.Close)
			return started
		}
		node := &loading{Node: c.nodes[0]}
		soon, never := start(node), start(&loading{Node: c.nodes[0]})
		c.pass(time.Second)
		if soon.Synced() || never.Synced() {
			t.Fatal("a catalogue is complete while its node is loading")
		}
		c.must(c.RegisterNode(t.Context(), External{Node: Node{Name: "nas", Address: "10.0.0.9"}, Service: &Service{Name: "db"}}))
		c.pass(time.Second)
		soon.mu.Lock()
		soon.hosts.drop("node/nas") // as if its watch of the facts had not come that far yet
		soon.indexes.settle()
		soon.mu.Unlock()
		node.loaded.Store(true)
		soon.WaitSynced(t.Context())
		if names, _ := soon.Names(); len(names) != 1 || never.Synced() {
			t.Errorf("the complete catalogue has the services %v; the other is complete: %v", names, never.Synced())
		}
		if c.pass(loadMax); !never.Synced() {
			t.Error("a catalogue never stops waiting for the facts")
		}
	})
}
