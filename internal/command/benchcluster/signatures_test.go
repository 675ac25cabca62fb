package benchcluster

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/base/sigcache"
)

// cachesAfter starts a cluster, and returns the caches that two more nodes would get.
func cachesAfter(t *testing.T, s Setup) (a, b *sigcache.Cache) {
	t.Helper()
	c := NewNodes(s)
	if err := c.Start(t.Context(), 2); err != nil {
		t.Error(err)
	}
	if err := c.Close(); err != nil {
		t.Error(err)
	}
	return sigcache.ForNode(), sigcache.ForNode()
}

func TestNodesOfABenchmarkShareSignaturesOnlyOnRequest(t *testing.T) {
	if a, b := cachesAfter(t, Setup{}); a == nil || a == b {
		t.Errorf("two nodes get the caches %p and %p", a, b)
	}
	if a, b := cachesAfter(t, Setup{ShareSignatures: true}); a != nil || b != nil {
		t.Errorf("two nodes get the caches %p and %p, want that of the process", a, b)
	}
}
