package dns

import (
	"strings"
	"testing"

	miekg "github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
)

func TestNamedPortsHaveNames(t *testing.T) {
	s, c := serverOf(t, nil)
	offer(t, c,
		catalog.Service{ID: "1", Name: "api", Tags: []string{"v1"}, Ports: []catalog.Port{
			{Name: "http", Port: 80, Default: true}, {Name: "gRPC", Port: 90}, {Name: "query", Port: 90}, {Name: "service", Port: 90}, {Name: "port", Port: 90},
		}},
		catalog.Service{ID: "2", Name: "api", Port: 81, Tags: []string{"v2"}},
		catalog.Service{ID: "3", Name: "port", Port: 90, Tags: []string{"v1"}},
	)
	for want, names := range map[string]string{
		"NOERROR SRV 1 1 90 n.1.node.dc1.consul. |  | A 127.0.0.1": `api.service.grpc.port v1.api.service.GRPC.port _api._tcp.service.grpc.port
			_api._v1.grpc.port api.service.grpc.port.dc1 api.service.grpc.port.dc1.dc api.service.dc1.dc.grpc.port
			api.service.query.port api.service.service.port api.service.port.port port.service v1.port.service.dc1`,
		"NOERROR SRV 1 1 80 n.1.node.dc1.consul. |  | A 127.0.0.1": "api.service.http.port",
		"NXDOMAIN  | SOA consul.":                                  "api.service.none.port v2.api.service.grpc.port api.service.grpc.port.mars.dc n.1.node.grpc.port api.service.port",
		"NOERROR  | SOA consul.":                                   "port grpc.port service.grpc.port _tcp.service.grpc.port _tcp.grpc.port port.dc1.dc service.grpc.port.dc1.dc dc.grpc.port dc1.dc.grpc.port",
	} {
		for name := range strings.FieldsSeq(names) {
			if got := told(s.ask(name+".consul", miekg.TypeSRV)); got != want {
				t.Errorf("%s: %s, want %s", name, got, want)
			}
		}
	}
}
