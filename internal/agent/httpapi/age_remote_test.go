package httpapi

import (
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/federation"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
	"github.com/hearsay-gossip/hearsay/internal/base/tlsfiles"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// agedGateway is the only agent of a datacenter.
type agedGateway struct {
	*ruled
	age        setAged
	federation *federation.Federation
}

// linkedGateways returns the datacenters eu, which has a limit on the age, and us.
func linkedGateways(t *testing.T, maxStale time.Duration) (eu, us *agedGateway) {
	t.Helper()
	dir, names := t.TempDir(), []string{"eu", "us"}
	_, err := federation.WriteTrialCertificates(dir, names, time.Now())
	check(t, err)
	var listeners []net.Listener
	var addrs []string
	for _, name := range names {
		l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
		check(t, err)
		listeners, addrs = append(listeners, l), append(addrs, name+"="+l.Addr().String())
	}
	start := func(i int, maxStale time.Duration) *agedGateway {
		g, name := new(agedGateway), names[i]
		file := func(name string) tlsfiles.File { return tlsfiles.File{Path: filepath.Join(dir, name+".pem")} }
		files, err := tlsfiles.Open(tlsfiles.Config{Cert: file(name), Key: file(name + "-key"), CA: file("ca")})
		check(t, err)
		remotes, err := federation.ParseRemotes(name, addrs, nil)
		check(t, err)
		g.ruled = ruledAgent(t, name, tokens.Off, func(c *Config) {
			check(t, c.Node.(*hearsay.Node).Meta().Set(t.Context(), services.DatacenterKey, []byte(name)))
			g.federation = federation.Start(federation.Config{
				Datacenter: name, Node: c.Node.(*hearsay.Node), MessageMax: c.MessageMax, Logger: discard, MaxStale: maxStale,
				Gateway: &federation.GatewayConfig{
					Listener: listeners[i], Files: files, Remotes: remotes,
					Ready: func() error { return nil }, CutOff: func() bool { return false }, Stale: func() string { return string(g.age.freshness().Cause) },
				},
			})
			c.Federation, c.Freshness, c.MaxStale = g.federation, g.age.freshness, maxStale
			c.Queries = nil // the server makes a store that knows the federation
		})
		t.Cleanup(g.federation.Close)
		g.federation.Serve(federation.Local{Handler: http.HandlerFunc(g.server.ServeForwarded), Rights: g.server.ForwardedRights}, func(err error) { t.Error(err) })
		return g
	}
	return start(0, maxStale), start(1, 0)
}

// until polls until the answer to a read has a text.
func (g *agedGateway) until(path, want string) answered {
	g.t.Helper()
	for limit := time.Now().Add(30 * time.Second); ; <-time.After(10 * time.Millisecond) {
		got := g.do("", "GET", path, "")
		if strings.Contains(got.text, want) {
			return got
		}
		if time.Now().After(limit) {
			g.t.Fatalf("%s: %+v, want %s", path, got, want)
		}
	}
}

func TestTheAgeOfTheDatacenterThatAnswersCounts(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	eu, us := linkedGateways(t, time.Hour)
	const path, execute = "/v1/health/service/web?dc=us", "/v1/query/site/execute"
	us.must("PUT", "/v1/agent/service/register", `{"Name": "web"}`)
	eu.must("POST", "/v1/query", `{"Name": "site", "Service": {"Service": "web", "Failover": {"Datacenters": ["us"]}}}`)
	eu.until(execute+"?consistent", `"Nodes":[{`)
	_, receipt, err := eu.federation.Service(t.Context(), federation.Lookup{Datacenter: "us", Name: "web", Stale: true})
	check(t, err)

	eu.age.set(2 * time.Hour)
	first := eu.do("", "GET", path+"&consistent", "")
	if first.status != http.StatusOK || first.header.Get(api.AgeHeader) != "0" {
		t.Fatalf("the age of the agent that forwards: %+v", first)
	}
	eu.check([]step{{"", "GET", path + "&ns=team", "", 400, "only the default"}})
	eu.age.set(0)

	// No data changes, so only a probe can end the blocking queries that keep responses.
	us.age.set(10 * time.Minute)
	eu.until(path+"&cached&max_stale=1m", "the data of datacenter us is 10m")
	eu.until(execute+"?max_stale=1m", "the data of datacenter us is 10m") // its lane has its own probes
	eu.check([]step{
		{"", "GET", path + "&consistent", "", 500, "(minority: "},
		{"", "GET", path + "&consistent&index=" + first.header.Get("X-Consul-Index"), "", 500, "(minority: "},
	})
	for _, path := range []string{path, path + "&cached", execute} {
		got := eu.do("", "GET", path, "")
		age, _ := time.ParseDuration(got.header.Get(api.AgeHeader) + "ms")
		if got.status != http.StatusOK || age < 10*time.Minute || got.header.Get(api.StaleHeader) != "minority" {
			t.Errorf("%s: %+v", path, got)
		}
	}

	us.age.set(0)
	eu.until(path+"&cached&max_stale=1ms", `"Service":"web"`)
	eu.until(execute+"?max_stale=1ms", `"Service":"web"`)

	us.age.set(2 * time.Hour)
	eu.until(path+"&cached", "the agent's max-stale allows 1h")
	eu.until(execute, "the agent's max-stale allows 1h")
	if _, _, err := eu.federation.Service(t.Context(), federation.Lookup{Datacenter: "us", Name: "web", Stale: true}); err == nil || receipt.Current() {
		t.Errorf("a lookup for DNS beyond max-stale: %v", err)
	}
}
