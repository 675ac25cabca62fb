package agent

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/disk/datadir"
	"github.com/hearsay-gossip/hearsay/internal/frontend/placement"
)

func TestOnlyAnAgentThatIsOffRingsSaysSo(t *testing.T) {
	for _, off := range []bool{false, true} {
		a := &Agent{cfg: Config{OffRing: off}}
		if _, says := a.published(datadir.State{})[placement.OffRingKey]; says != off {
			t.Errorf("with OffRing %v, the key is published: %v", off, says)
		}
		if a.keepsMeta(placement.OffRingKey) || !catalog.OwnsKey(placement.OffRingKey) {
			t.Error("the key counts as metadata of applications")
		}
	}
}
