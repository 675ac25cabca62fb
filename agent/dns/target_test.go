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

func TestANamesakeIsNoTarget(t *testing.T) {
	s, c := serverOf(t, func(*Config) {})
	offer(t, c, catalog.Service{Name: "web"})
	in := c.Service("web").Instances[0]
	other := *in.Node
	other.ID = "another"
	for node, want := range map[*catalog.Node]string{in.Node: ".node.", &other: ".addr."} {
		in.Node = node
		if of, _ := s.records.srvOf(&in, addressesOf(node)[0], in.Service.Port, "consul.", 0); !strings.Contains(of.answer.String(), want) {
			t.Errorf("%v, want %s", of.answer, want)
		}
	}
}
