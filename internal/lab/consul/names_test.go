package consul

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// Of all names with up to five of some labels, testdata/names has those for which Consul finds instances,
// with their ports. hearsay finds the same for each.
func TestGeneratedNamesFindWhatConsulFinds(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	t.Parallel()
	labels := []string{"web", "_web", "_tcp", "v1", "_v1", "service", "dc1"}
	names := slices.Clone(labels)
	for i := 0; strings.Count(names[i], ".") < 4; i++ {
		for _, label := range labels {
			names = append(names, label+"."+names[i])
		}
	}
	var definitions strings.Builder
	for i, s := range [][2]string{{"web", "x"}, {"web", "v1"}, {"web", "_web._tcp"}, {"web", "_v1"}, {"web", "v1.service"}, {"service", "_web._v1"}, {"_tcp", "v1"}, {"dc1", "web"}} {
		fmt.Fprintf(&definitions, "services { id = \"s%d\", port = %[1]d, name = %q, tags = [%q] }\n", i+1, s[0], s[1])
	}
	recorded, err := os.ReadFile("testdata/names")
	must(t, err)
	want := make(map[string]string)
	for line := range strings.Lines(string(recorded)) {
		name, ports, _ := strings.Cut(strings.TrimSpace(line), " ")
		want[name] = ports
	}
	setup{definitions: definitions.String()}.onBoth(t, func(t *testing.T, side string, a Agent) {
		play(t, side, a, parse(t, t.Name(), "GET /v1/health/service/web\n= 200 [{}, {}, {}, {}, {}]\nGET /v1/health/service/service\n= 200 [{}]\n"+
			"GET /v1/health/service/_tcp\n= 200 [{}]\nGET /v1/health/service/dc1\n= 200 [{}]"))
		conn, err := dns.Dial("udp", a.DNS)
		must(t, err)
		defer conn.Close()
		for _, name := range names {
			if side == "hearsay" && slices.Contains([]string{"_tcp", "v1._tcp"}, strings.TrimSuffix(name, ".dc1")) {
				continue // Consul lets a service whose name begins with an underscore go without the label "service"
			}
			m, _, err := new(dns.Client).ExchangeWithConn(new(dns.Msg).SetQuestion(name+".consul.", dns.TypeSRV).SetEdns0(4096, false), conn)
			must(t, err)
			var ports []int
			for _, rr := range m.Answer {
				if srv, is := rr.(*dns.SRV); is {
					ports = append(ports, int(srv.Port))
				}
			}
			slices.Sort(ports)
			if got := strings.Trim(fmt.Sprint(ports), "[]"); got != want[name] {
				t.Errorf("%s %s; want %s", name, got, want[name])
			}
		}
	})
}
