package dns

import (
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
)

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
