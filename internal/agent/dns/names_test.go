package dns

import (
	"testing"

	miekg "github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
)

// After any registration, a reverse query reads all instances. If other queries wait for that, this test hangs.
func TestQueriesDoNotWaitForTheAddressesOfInstances(t *testing.T) {
	s, c := serverOf(t, nil)
	offer(t, c, catalog.Service{Name: "web", Address: "10.0.0.1", Tags: []string{"primary"}})
	s.records.names.instances.get(c.Reader, catalog.TopicInstances, func(c *catalog.Reader) byAddress[catalog.Instance] {
		for _, name := range []string{"web.service.dc1.consul", "_primary.service.consul", "1.0.0.127.in-addr.arpa"} {
			if m := s.ask(name, miekg.TypeANY); m.Rcode != miekg.RcodeSuccess {
				t.Errorf("%s: %s", name, told(m))
			}
		}
		return instancesByAddress(c)
	})
}
