package benchcluster

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/sigcache"
)

func TestNodesOfABenchmarkShareNoSignatures(t *testing.T) {
	c := NewNodes(Setup{})
	if err := c.Start(t.Context(), 2); err != nil {
		t.Error(err)
	}
	if err := c.Close(); err != nil {
		t.Error(err)
	}
	if a, b := sigcache.ForNode(), sigcache.ForNode(); a == nil || a == b {
		t.Errorf("two nodes get the caches %p and %p", a, b)
	}
}
