package agent

import (
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

func TestMaxStaleStopsHTTPAndDNSUntilThePartitionHeals(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	var cut atomic.Bool
	network := mem.NewNetwork(mem.Options{Cut: func(_, _ netip.AddrPort) bool { return cut.Load() }})
	ring := secret(t)
	agent := func(name, addr string, maxStale time.Duration, seeds ...string) *site {
		transport, err := network.Listen(netip.MustParseAddrPort(addr))
		if err != nil {
			t.Fatal(err)
		}
		cfg := config(name, ring)
		cfg.DNS, cfg.MaxStale, cfg.Seeds = "127.0.0.1:0", maxStale, seeds
		cfg.Prepare = func(c *hearsay.Config) { c.Transport = transport }
		return &site{t: t, Agent: start(t, cfg)}
	}
	lenient := agent("lenient", "127.0.0.1:7946", 0)
	strict := agent("strict", "127.0.0.2:7946", time.Millisecond, "127.0.0.1:7946")
	lenient.write("PUT", "/v1/agent/service/register", `{"Name": "web", "Address": "10.2.0.1"}`, "200")
	strict.write("PUT", "/v1/agent/service/register", `{"Name": "db", "Address": "10.2.0.2"}`, "200")
	strict.resolves("db.service", "10.2.0.2") // the answer is now cached, and its service does not change

	cut.Store(true)
	strict.resolves("db.service", "SERVFAIL")
	strict.reads("/v1/health/service/db", "the agent's max-stale allows 1ms")
	strict.reads("/v1/hearsay/members", `"name":"lenient"`)
	lenient.reads("/v1/health/service/web?consistent", "consistent allows only current data")
	lenient.reads("/v1/health/service/web", "10.2.0.1")
	lenient.resolves("web.service", "10.2.0.1")

	cut.Store(false)
	strict.resolves("db.service", "10.2.0.2")
	strict.reads("/v1/health/service/web?consistent", "10.2.0.1")
}
