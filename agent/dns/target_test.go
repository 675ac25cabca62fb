package dns

import (
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/agent/catalog"
)

func TestTheTargetOfANodeNamesThatNodeInEveryZone(t *testing.T) {
	for _, zone := range []string{"dc1", "rack.1", "node", "Service"} {
		target, _ := targetOf(&catalog.Node{Name: "h2", Datacenter: zone}, "consul.")
		if q := parse(strings.Split(strings.TrimSuffix(target, ".consul."), ".")); q.kind != kindNode || q.name != "h2" {
			t.Errorf("zone %s: %s is read as %+v", zone, target, q)
		}
	}
}
