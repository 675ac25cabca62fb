package agent

import (
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/agent/records"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
)

func TestAnExternalNodeThatWasStoredWithAZoneIsInTheDefaultDatacenter(t *testing.T) {
	t.Parallel()
	a := newWorld(t).agent("", "a", func(c *Config) { c.Zone = "east" })
	_, err := records.Externals.Facts(a.node).Put(t.Context(), services.ExternalKeys("nas")+"node", `{"address":"10.0.0.9","datacenter":"east"}`)
	succeed(t, err)
	a.reads("/v1/catalog/node/nas?dc=dc1", `"Address":"10.0.0.9","Datacenter":"dc1"`)
	a.resolves("nas.node.dc1", "10.0.0.9")
	a.write("PUT", "/v1/catalog/deregister", `{"Node": "nas", "Datacenter": "dc1"}`, "200")
	a.reads("/v1/catalog/node/nas", "200 null")
}

func TestLinksBetweenDatacentersNeedANameThatIsSet(t *testing.T) {
	for want, set := range map[string]func(*Config){
		"gateway needs datacenter":            func(c *Config) { c.Gateway, c.TLSCert, c.GatewayCA = "127.0.0.1:0", "cert", "ca" },
		"primary-datacenter needs datacenter": func(c *Config) { c.PrimaryDatacenter, c.ACL = "dc1", ACLEnforce },
	} {
		cfg := config("a", secret(t))
		set(&cfg)
		if err := cfg.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
