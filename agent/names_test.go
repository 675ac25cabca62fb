package agent

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	miekg "github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// D7: all live agents that serve DNS are name servers of the domain.
func TestAgentsNameEachOtherAsNameServers(t *testing.T) {
	testsize.Slow(t)
	dir := secret(t)
	var agents []*Agent
	for _, name := range []string{"a", "b", "c", "off"} {
		cfg := config(name, dir)
		cfg.DNS = "127.0.0.1:0"
		if name == "off" {
			cfg.DNS = NoDNS
		}
		if len(agents) > 0 {
			cfg.Seeds = []string{gossipOf(agents[0])}
		}
		agents = append(agents, start(t, cfg))
	}
	asked := agents[1]
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	asked.Catalog().WaitSynced(ctx) // until then it answers no names
	for _, want := range []string{"a b c", "a b"} {
		for c := asked.Catalog(); ; {
			index := c.Index(catalog.TopicNodes)
			if len(c.NameServers()) == len(strings.Fields(want)) {
				break
			}
			if c.Wait(ctx, catalog.TopicNodes, index); ctx.Err() != nil {
				t.Fatalf("waiting for the name servers %s: there are %d", want, len(c.NameServers()))
			}
		}
		answer, err := miekg.Exchange(new(miekg.Msg).SetQuestion("consul.", miekg.TypeNS), asked.DNSAddr().String())
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for i, rr := range answer.Answer {
			got = append(got, strings.TrimSuffix(rr.(*miekg.NS).Ns, ".node.dc1.consul."))
			if glue, ok := answer.Extra[i].(*miekg.A); !ok || glue.Hdr.Name != rr.(*miekg.NS).Ns || glue.A.String() != "127.0.0.1" {
				t.Errorf("glue is %v", answer.Extra[i])
			}
		}
		slices.Sort(got)
		if fmt.Sprint(got) != "["+want+"]" || answer.Truncated {
			t.Errorf("name servers are %v, want %s", got, want)
		}
		stop(t, agents[2])
	}
}

// noNames is a resolver for which no name exists.
type noNames struct{ hearsay.Resolver }

func (noNames) LookupNetIP(context.Context, string, string) ([]netip.Addr, error) {
	return nil, &net.DNSError{Err: "no such host", IsNotFound: true}
}

func TestAnAgentWhoseSeedHasNoAddressIsNotReadyAndDeniesNothing(t *testing.T) {
	cfg := config("a", secret(t))
	cfg.DNS, cfg.Seeds = "127.0.0.1:0", []string{"seed.example"}
	cfg.Prepare = func(c *hearsay.Config) { c.Resolver = noNames{} }
	a := start(t, cfg)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for tick := time.Tick(time.Millisecond); !errors.Is(a.catalog.Loading(), door.ErrNoName); <-tick {
		if ctx.Err() != nil {
			t.Fatalf("loading: %v", a.catalog.Loading())
		}
	}
	pollUntil(ctx, t, func() bool {
		err := (surface{a}).Ready()
		if !errors.Is(err, door.ErrNoName) {
			t.Fatalf("ready: %v", err)
		}
		return strings.Contains(err.Error(), "no such host")
	})
	for _, path := range []string{"/v1/kv/app/mode", "/v1/health/service/db"} {
		resp, err := http.Get("http://" + a.HTTPAddr().String() + path)
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close()
		if resp.StatusCode != http.StatusInternalServerError {
			t.Errorf("%s: %s", path, resp.Status)
		}
	}
	http.DefaultClient.CloseIdleConnections()
	answer, err := miekg.Exchange(new(miekg.Msg).SetQuestion("db.service.consul.", miekg.TypeA), a.DNSAddr().String())
	if err != nil || answer.Rcode != miekg.RcodeServerFailure {
		t.Errorf("DNS: %v, %v", answer, err)
	}
}

func TestOnlyAnEmptySeedListLetsAnAgentDeleteWhatItHasNotLoaded(t *testing.T) {
	testsize.Slow(t) // a refusal waits for the sync
	for _, c := range []struct {
		seeds, reloaded []string
		want            int
	}{
		{[]string{"seed.example"}, nil, http.StatusInternalServerError},
		{[]string{"exec:7946"}, nil, http.StatusInternalServerError}, // a host and its port
		{[]string{"exec:echo seed.example", "exec:exit 0"}, nil, http.StatusInternalServerError},
		{[]string{"exec:exit 0"}, []string{"seed.example"}, http.StatusInternalServerError},
		{[]string{"exec:exit 0"}, nil, http.StatusOK},
	} {
		t.Run(fmt.Sprint(c.seeds, c.reloaded), func(t *testing.T) {
			t.Parallel()
			cfg := config("a", secret(t))
			cfg.Seeds = c.seeds
			cfg.Prepare = func(c *hearsay.Config) { c.Resolver = noNames{} }
			a := start(t, cfg)
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			pollUntil(ctx, t, func() bool { return errors.Is(a.nodeLoading(), door.ErrNoName) })
			if err := a.Reload(Reload{Seeds: append(c.reloaded, c.seeds...)}); err != nil {
				t.Fatal(err)
			}
			req, err := http.NewRequestWithContext(t.Context(), http.MethodDelete, "http://"+a.HTTPAddr().String()+"/v1/kv/app?recurse", nil)
			if err != nil {
				t.Fatal(err)
			}
			req.Close = true
			resp, err := http.DefaultClient.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			_ = resp.Body.Close()
			if resp.StatusCode != c.want {
				t.Errorf("%s, want %d", resp.Status, c.want)
			}
		})
	}
}

func TestOnlyPassingLeavesOutInstancesWithAWarning(t *testing.T) {
	for onlyPassing, want := range map[bool]int{false: 1, true: 0} {
		cfg := config("a", secret(t))
		cfg.DNS, cfg.DNSOnlyPassing = "127.0.0.1:0", onlyPassing
		a := start(t, cfg)
		a.Catalog().WaitSynced(t.Context())
		web := catalog.Registration{Service: catalog.Service{Name: "web"}, Checks: []catalog.Definition{{TTL: time.Hour, Status: catalog.Warning}}}
		if err := a.Catalog().Register(web, false); err != nil {
			t.Fatal(err)
		}
		answer, err := miekg.Exchange(new(miekg.Msg).SetQuestion("web.service.consul.", miekg.TypeA), a.DNSAddr().String())
		if err != nil || len(answer.Answer) != want {
			t.Errorf("only passing is %t: %v, %v", onlyPassing, answer, err)
		}
	}
}

func TestDNSPrefersTheZoneWithAndWithoutADatacenter(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	const warning = "dns-prefer-zone has no effect"
	for _, dc := range []string{"", "eu"} {
		w, sites := newWorld(t), make(map[string]*site)
		for i, zone := range []string{"a", "b", ""} {
			s := w.agent(dc, fmt.Sprint("n", i), func(c *Config) { c.Zone, c.DNSPreferZone = zone, zone != "b" })
			s.write("PUT", "/v1/agent/service/register", fmt.Sprintf(`{"Name": "web", "Address": "10.0.0.%d"}`, i), "200 ")
			if sites[zone] = s; strings.Contains(s.logged(), warning) != (zone == "") {
				t.Errorf("zone %q: the log is\n%s", zone, s.logged())
			}
		}
		answers := func(s *site, name, want string) {
			t.Helper()
			s.until("["+want+"]", func() string {
				m, err := miekg.Exchange(new(miekg.Msg).SetQuestion(name+".consul.", miekg.TypeA), s.DNSAddr().String())
				if err != nil {
					return err.Error()
				}
				var hosts []byte
				for _, rr := range m.Answer {
					hosts = append(hosts, rr.(*miekg.A).A.To4()[3])
				}
				slices.Sort(hosts)
				return fmt.Sprint(hosts)
			})
		}
		answers(sites["b"], "web.service", "0 1 2")
		answers(sites[""], "web.service", "0 1 2")
		sites["a"].write("POST", "/v1/query", `{"Name": "web", "Service": {"Service": "web"}}`, "200 ")
		answers(sites["a"], "web.query", "0 1 2")
		answers(sites["a"], "web.service", "0")
		if dc != "" {
			answers(sites["a"], "web.service.eu", "0 1 2")
		}
		if err := sites[""].node.Meta().Set(t.Context(), "zone", []byte("a")); err != nil {
			t.Fatal(err)
		}
		answers(sites[""], "web.service", "0 2")
		answers(sites["a"], "web.service", "0 2")
	}
}
