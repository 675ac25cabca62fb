package agent

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	miekg "github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/federation"
	"github.com/hearsay-gossip/hearsay/internal/lab/ports"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// site is an agent in a datacenter, with its log.
type site struct {
	*Agent
	t    *testing.T
	mu   sync.Mutex
	text strings.Builder
}

func (s *site) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.Write(b)
}

func (s *site) logged() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.String()
}

// request returns "STATUS BODY", and the headers.
func (s *site) request(method, path, body string) (string, http.Header) {
	req, err := http.NewRequestWithContext(s.t.Context(), method, "http://"+s.HTTPAddr().String()+path, strings.NewReader(body))
	if err != nil {
		return err.Error(), nil
	}
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err.Error(), nil
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	return fmt.Sprint(resp.StatusCode, " ", string(text)), resp.Header
}

func (s *site) write(method, path, body, want string) {
	s.t.Helper()
	if got, _ := s.request(method, path, body); !strings.Contains(got, want) {
		s.t.Fatalf("%s %s: %.300s, want %s", method, path, got, want)
	}
}

// until polls until a text contains the wanted one.
func (s *site) until(want string, text func() string) {
	s.t.Helper()
	for limit := time.Now().Add(patience); !strings.Contains(text(), want); <-time.After(10 * time.Millisecond) {
		if time.Now().After(limit) {
			s.t.Fatalf("want %.200q in %.2000s\nlog:\n%s", want, text(), s.logged())
		}
	}
}

func (s *site) reads(path, want string) {
	s.t.Helper()
	s.until(want, func() string { got, _ := s.request("GET", path, ""); return got })
}

func (s *site) resolves(name, want string) {
	s.t.Helper()
	s.until(want, func() string {
		m, err := miekg.Exchange(new(miekg.Msg).SetQuestion(name+".consul.", miekg.TypeA), s.DNSAddr().String())
		return fmt.Sprint(m, err)
	})
}

func (s *site) hasLinksUp(n int) {
	s.t.Helper()
	s.until(fmt.Sprint(n, " up"), func() string {
		return fmt.Sprint(len(slices.DeleteFunc(s.links(), func(l api.Link) bool { return l.State != api.LinkUp })), " up")
	})
}

// world makes the agents of several datacenters.
type world struct {
	t       *testing.T
	certs   string
	remotes []string // of the gateways, in the order of their starts
	started int
	last    map[string]Config
}

// newWorld takes the datacenter of each gateway.
func newWorld(t *testing.T, gateways ...string) *world {
	t.Helper()
	w := &world{t: t, certs: trialCertificates(t), last: make(map[string]Config)}
	for _, dc := range gateways {
		w.remotes = append(w.remotes, dc+"="+ports.Addr(t))
	}
	return w
}

func trialCertificates(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if _, err := federation.WriteTrialCertificates(dir, []string{"eu", "us", "ap"}, time.Now()); err != nil {
		t.Fatal(err)
	}
	return dir
}

func (w *world) agent(dc, name string, change func(*Config)) *site {
	w.t.Helper()
	s, cfg := &site{t: w.t}, config(name, w.last[dc].SecretDir)
	if cfg.Seeds = w.last[dc].Seeds; cfg.SecretDir == "" {
		cfg.SecretDir = secret(w.t)
	}
	cfg.Datacenter, cfg.Network, cfg.DNS, cfg.Logger = dc, LAN, "127.0.0.1:0", slog.New(slog.NewTextHandler(s, nil))
	if change != nil {
		change(&cfg)
	}
	s.Agent = start(w.t, cfg)
	w.last[dc] = Config{SecretDir: cfg.SecretDir, Seeds: []string{gossipOf(s.Agent)}}
	return s
}

// gateway starts the next gateway.
func (w *world) gateway(change func(*Config)) *site {
	w.t.Helper()
	dc, addr, _ := strings.Cut(w.remotes[w.started], "=")
	w.started++
	return w.agent(dc, dc+strconv.Itoa(w.started), func(c *Config) {
		c.Gateway, c.Remotes, c.GatewayCA = addr, w.remotes, filepath.Join(w.certs, "ca.pem")
		if c.TLSCert, c.TLSKey = filepath.Join(w.certs, dc+".pem"), filepath.Join(w.certs, dc+"-key.pem"); change != nil {
			change(c)
		}
	})
}

func TestWatchersOutliveGatewaysAndNeverGetAnEmptyList(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	t.Parallel()
	w := newWorld(t, "us", "us", "eu", "eu")
	gateways := []*site{w.gateway(nil), w.gateway(nil), w.gateway(nil), w.gateway(nil)}
	us, eu := w.agent("us", "db", nil), w.agent("eu", "app", nil)
	offer := func(port int) {
		us.write("PUT", "/v1/agent/service/register", fmt.Sprintf(`{"Name": "web", "Address": "10.2.0.1", "Port": %d}`, port), "200")
	}
	offer(1)
	for _, g := range gateways[:2] {
		g.reads("/v1/health/service/web", `"Port":1,`)
		for _, from := range gateways[2:] {
			from.until("addr="+g.cfg.Gateway+" rtt=", from.logged)
		}
	}
	eu.hasLinksUp(2)
	const path = "/v1/health/service/web?dc=us"
	eu.reads(path, `"Port":1,`)
	eu.resolves("web.service.us", "10.2.0.1")
	eu.write("POST", "/v1/query", `{"Name": "site", "Service": {"Service": "web", "Failover": {"NearestN": 1}}}`, "200")
	eu.resolves("site.query", "10.2.0.1")
	eu.write("GET", "/v1/event/list", "", "200 []") // the messages to gateways have tokens

	// Each side loses the gateway that is in use.
	inUse := func(a, b *site) (used, spare *site) {
		if requests, _ := a.federation.Counts(); requests["us"] > 0 {
			return a, b
		}
		return b, a
	}
	local, spareLocal := inUse(gateways[2], gateways[3])
	remote, spareRemote := gateways[0], gateways[1]
	if text := spareLocal.logged(); strings.Index(text, remote.cfg.Gateway+" rtt=") > strings.Index(text, spareRemote.cfg.Gateway+" rtt=") {
		remote, spareRemote = spareRemote, remote
	}
	for i, lost := range []*site{local, remote} {
		_, first := eu.request("GET", path, "")
		want := fmt.Sprintf(`"Port":%d,`, i+2)
		var watchers sync.WaitGroup
		for range 20 {
			watchers.Go(func() {
				for got, h := "", first; !strings.Contains(got, want); {
					if got, h = eu.request("GET", path+"&wait=1m&index="+h.Get("X-Consul-Index"), ""); !strings.HasPrefix(got, "200 [{") {
						t.Errorf("after the loss of %s: %s", lost.cfg.Name, got)
						return
					}
				}
			})
		}
		stop(t, lost.Agent)
		offer(i + 2)
		watchers.Wait()
	}

	stop(t, spareRemote.Agent)
	eu.hasLinksUp(0)
	eu.reads(path, "500 datacenter us is unreachable")
	eu.reads("/v1/query/site/execute", "500 datacenter us is unreachable")
	if got, h := eu.request("GET", path+"&stale", ""); !strings.Contains(got, `"Port":3,`) || h.Get("X-Consul-LastContact") == "0" {
		t.Errorf("stale: %s %v", got, h)
	}
	eu.resolves("web.service.us", "10.2.0.1")
	eu.resolves("other.service.us", "SERVFAIL")
	eu.write("GET", path+"&max_stale=1ns", "", "old (unreachable: it does not answer), and max_stale allows 1ns")
	eu.write("GET", path+"&max_stale=1h", "", `"Port":3,`)
	eu.resolves("site.query", "SERVFAIL")
	eu.reads("/v1/catalog/datacenters", `["eu","us"]`)
	eu.reads("/metrics", `hearsay_links_up{datacenter="us"} 0`)
	eu.until("datacenter is unreachable", eu.logged)

	w.started = 0
	w.gateway(nil)
	eu.reads(path, `"Port":3,`)
	eu.resolves("site.query", "10.2.0.1")
}

func TestGatewayRefusesAndLogsStrangers(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "us", "eu", "eu", "ap")
	us := w.gateway(func(c *Config) { c.Remotes = w.remotes[:3] })
	eu := w.gateway(nil)
	eu.reads("/v1/catalog/nodes?dc=us", "us1")
	eu.write("GET", "/v1/kv/secret?dc=us", "", "403 Permission denied by the gateway of us: the link does not allow keys")
	eu.write("PUT", "/v1/catalog/register?dc=us", "{}", "does not allow writes")
	eu.write("GET", "/v1/acl/tokens?dc=us", "", "403")
	eu.write("GET", "/v1/hearsay/kv?dc=us", "", "400")
	us.until("the link does not allow keys", us.logged)
	if strings.Contains(us.logged(), "secret") {
		t.Errorf("the log has the key: %s", us.logged())
	}

	delete(w.last, "eu")
	other := trialCertificates(t)
	forged := w.gateway(func(c *Config) {
		c.TLSCert, c.TLSKey = filepath.Join(other, "eu.pem"), filepath.Join(other, "eu-key.pem")
	})
	us.until(`msg="gateway refused a caller"`, us.logged)
	us.until("unknown authority", us.logged)
	forged.reads("/v1/catalog/nodes?dc=us", "500 datacenter us is unreachable")

	ap := w.gateway(func(c *Config) { c.Remotes = []string{w.remotes[0], strings.Replace(w.remotes[0], "us=", "eu=", 1)} })
	us.until("not among its remotes", us.logged)
	ap.reads("/v1/catalog/nodes?dc=us", "not among its remotes")
	ap.reads("/v1/catalog/nodes?dc=eu", "not gateway.eu.consul")

	cfg := ap.cfg
	cfg.Datacenter = "sa"
	if _, err := Start(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), "gateway.sa.consul") {
		t.Errorf("with the certificate of another datacenter: %v", err)
	}
}

func TestForwardedRequestsHaveOnlyTheRightsOfTheirToken(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	const token = "token-of-us-0123456789"
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte(token), 0o600); err != nil {
		t.Fatal(err)
	}
	w := newWorld(t, "us", "eu")
	us := w.gateway(func(c *Config) {
		c.ACL, c.TokenFile, c.ACLDefaultTokenFile, c.GatewayAllow = ACLEnforce, file, file, []string{"eu=keys", "eu=writes"}
	})
	eu := w.gateway(func(c *Config) { c.GatewayAllow = []string{"keys", "writes"} })
	eu.hasLinksUp(1)
	us.hasLinksUp(1)
	large := strings.Repeat("x", 400<<10)
	app := w.agent("eu", "app", nil)
	app.hasLinksUp(1)
	app.write("PUT", "/v1/kv/k?dc=us&token="+token, large, "200")
	app.write("GET", "/v1/kv/k?raw&dc=us&token="+token, "", "200 "+large)
	app.write("GET", "/v1/kv/k?raw&dc=us", "", "403")
	app.write("PUT", "/v1/kv/k?dc=us", "", "403")
	us.write("PUT", "/v1/kv/k?dc=eu", "", "only its own host may write")
}

func TestFailoverWithoutAGatewayIsNotEmpty(t *testing.T) {
	t.Parallel()
	a := newWorld(t).agent("eu", "a", nil)
	a.write("POST", "/v1/query", `{"Name": "site", "Service": {"Service": "web", "Failover": {"Targets": [{"Datacenter": "us"}]}}}`, "200")
	a.reads("/v1/query/site/execute", "500 other datacenters are unreachable")
	a.resolves("site.query", "SERVFAIL")
}

func TestMembersWithAnotherDatacenterNameWarn(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.agent("eu", "a", nil)
	b := w.agent("eu", "b", func(c *Config) { c.Datacenter = "europe" })
	a.until("peer=b other=europe", a.logged)
	b.until("peer=a other=eu", b.logged)
}

func TestStoredQueriesCoverAllZonesOfTheDefaultDatacenter(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.agent("", "a", func(c *Config) { c.Zone = "A" }), w.agent("", "b", func(c *Config) { c.Zone = "B" })
	a.write("PUT", "/v1/agent/service/register", `{"Name": "web", "Address": "10.0.0.1"}`, "200")
	a.write("PUT", "/v1/agent/service/register", `{"Name": "site", "Address": "10.0.0.3"}`, "200")
	a.resolves("site.service", "10.0.0.3")
	b.reads("/v1/query", "200 []")
	b.write("POST", "/v1/query", `{"Name": "site", "Service": {"Service": "web", "Failover": {"NearestN": 1}}}`, "200")
	a.resolves("site.query", "10.0.0.1")
	b.resolves("site.query.dc1", "10.0.0.1")
	b.reads("/v1/catalog/datacenters", `200 ["dc1"]`)
	b.write("PUT", "/v1/agent/service/register", `{"Name": "web", "Address": "10.0.0.2"}`, "200")
	a.write("PUT", "/v1/agent/service/deregister/web", "", "200")
	a.resolves("site.query", "10.0.0.2")
	a.reads("/v1/query/site/execute", `"Datacenter":"dc1","Failovers":0`)

	all, index := a.queries.List()
	q, c := all[0], clientOf(t, b.Agent)
	q.Service.Service = "site"
	if err := c.UpdateStoredQuery(t.Context(), q); err != nil {
		t.Fatal(err)
	}
	a.write("GET", fmt.Sprint("/v1/query/", q.ID, "?index=", index), "", `"Service":"site"`)
	if err := c.DeleteStoredQuery(t.Context(), q.ID); err != nil {
		t.Fatal(err)
	}
	a.reads("/v1/query", "200 []")
	a.reads("/v1/kv/?keys", "200 []")
}

func TestADeletionRevokesATokenThatThePrimaryDoesNotKnow(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	const id, secret = "0b9e7d21-3c44-4f5a-8d6e-1a2b3c4d5e6f", "7c1f2a90-5b3d-4e6f-9a8b-0c1d2e3f4a5b" // from before there was a primary
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte("the-management-token"), 0o600); err != nil {
		t.Fatal(err)
	}
	ruled := func(c *Config) {
		c.ACL, c.TokenFile, c.PrimaryDatacenter = ACLEnforce, file, "eu"
	}
	w := newWorld(t, "eu", "us")
	eu, us := w.gateway(ruled), w.gateway(ruled)
	const path = "/v1/acl/token/" + id + "?token=the-management-token"
	eu.reads(path, "404")
	us.reads(path, "404")
	if _, err := us.tokens.CreateToken(t.Context(), &acl.Token{Accessor: id, Hash: acl.HashOf(secret)}); err != nil {
		t.Fatal(err)
	}
	us.hasLinksUp(1)
	us.write("DELETE", "/v1/acl/token/"+secret+"?token=the-management-token", "", "400")
	us.write("DELETE", path, "", "200 true")
	us.reads(path, "404")
}

func TestAnIgnoredFieldGrantsNoMoreInTheDatacenterThatForwardsIt(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte("the-management-token"), 0o600); err != nil {
		t.Fatal(err)
	}
	ruled := func(c *Config) {
		c.ACL, c.TokenFile, c.PrimaryDatacenter = ACLEnforce, file, "eu"
	}
	w := newWorld(t, "eu", "us")
	eu, us := w.gateway(ruled), w.gateway(ruled)
	const token = "?token=the-management-token"
	eu.reads("/v1/acl/tokens"+token, "200 ")
	us.reads("/v1/acl/tokens"+token, "200 ")
	us.hasLinksUp(1)
	us.write("PUT", "/v1/acl/policy"+token, `{"Name": "both", "ValidDatacenters": ["eu", "us"]}`, "200 ")
	us.write("PUT", "/v1/acl/policy"+token, `{"Name": "limited", "ValidDatacenters": ["eu"], "Datacenters": ["eu"]}`, "200 ")
	us.write("PUT", "/v1/acl/token"+token, `{"Policies": [{"Name": "limited"}], "Datacenters": ["eu"]}`, "200 ")
	us.write("PUT", "/v1/acl/token"+token+"&dc=eu", `{"Policies": [{"Name": "both"}], "Datacenters": ["eu"], "Local": true}`, "200 ")
	us.write("PUT", "/v1/acl/policy"+token, `{"Name": "p", "ValidDatacenters": ["us"]}`, `would also apply in "eu"`)
	us.write("PUT", "/v1/acl/policy"+token, `{"Name": "p", "ValidDatacenters": ["eu"]}`, `would also apply in "us"`)
	us.write("PUT", "/v1/acl/role"+token, `{"Name": "r", "Policies": [{"Name": "both"}], "Datacenters": ["eu"]}`, `would also apply in "us"`)
	us.write("PUT", "/v1/acl/token"+token, `{"Policies": [{"Name": "both"}], "Datacenters": ["eu"]}`, `would also apply in "us"`)
}

func TestRequestsReachTheDatacenterThatOwnsTheirData(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte("the-management-token"), 0o600); err != nil {
		t.Fatal(err)
	}
	ruled := func(c *Config) {
		c.ACL, c.TokenFile, c.ACLDefaultTokenFile = ACLEnforce, file, file
		c.PrimaryDatacenter = "eu"
		c.GatewayAllow = []string{"writes"}
	}
	w := newWorld(t, "eu", "us")
	eu, us := w.gateway(ruled), w.gateway(ruled)
	const token = "?token=the-management-token"
	us.reads("/v1/catalog/nodes?dc=eu", "eu1")
	us.reads("/v1/acl/tokens"+token, "200 ")
	us.write("GET", "/v1/agent/self?dc=eu", "", `"us2"`)

	// The primary owns policies, roles and global tokens, and the secondary copies them.
	us.write("PUT", "/v1/acl/policy"+token, `{"Name": "everywhere"}`, "200 ")
	us.write("PUT", "/v1/acl/role"+token, `{"Name": "everywhere"}`, "200 ")
	us.write("PUT", "/v1/acl/token"+token, `{"Description": "everywhere"}`, "200 ")
	for _, list := range []string{"policies", "roles", "tokens"} {
		eu.write("GET", "/v1/acl/"+list+token, "", "everywhere")
		us.reads("/v1/acl/"+list+token, "everywhere")
	}
	us.reads("/v1/acl/replication", `"Running":true`)
	const local = "0b9e7d21-3c44-4f5a-8d6e-1a2b3c4d5e6f"
	us.write("PUT", "/v1/acl/token"+token, `{"AccessorID": "`+local+`", "Local": true}`, "200 ")
	us.write("PUT", "/v1/acl/token/"+local+token, `{"Description": "changed"}`, "200 ")
	eu.write("GET", "/v1/acl/token/"+local+token, "", "404 ")

	// A registration names its datacenter in the body.
	for addr, status := range map[string]string{"10.0.0.1": "passing", "10.0.0.2": "critical"} {
		us.write("PUT", "/v1/catalog/register"+token, fmt.Sprintf(
			`{"Datacenter": "eu", "Node": %[1]q, "Address": %q, "Service": {"Service": %[1]q}, "Check": {"Name": "up", "Status": %[1]q}}`, status, addr), "200 ")
		eu.resolves(status+".node.eu", addr)
		us.resolves(status+".node.eu", addr)
	}
	us.resolves("passing.service.eu", "10.0.0.1")
	us.resolves("critical.service.eu", "NXDOMAIN")
	us.resolves("0a000001.addr.eu", "10.0.0.1")
	eu.write("POST", "/v1/query"+token, `{"Name": "site", "Service": {"Service": "passing"}, "DNS": {"TTL": "7s"}}`, "200 ")
	us.resolves("site.query.eu", "\t7\tIN\tA\t10.0.0.1")
	us.write("PUT", "/v1/catalog/deregister"+token, `{"Datacenter": "eu", "Node": "passing"}`, "200 ")
	us.resolves("passing.node.eu", "NXDOMAIN")
}
