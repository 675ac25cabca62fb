package agent

import (
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/lab/ports"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/transport/udp"
)

// wantFindings checks that a diagnosis has one finding for each text, which its code and cause contain.
func wantFindings(t *testing.T, d api.Diagnosis, err error, want ...string) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	matches := func(f api.Finding, text string) bool { return strings.Contains(string(f.Code)+": "+f.Cause, text) }
	if !slices.EqualFunc(d.Findings, want, matches) {
		t.Errorf("findings: %+v, want %q", d.Findings, want)
	}
}

func TestDiagnoseSaysWhyAHostCannotStartOrJoin(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	ring := secret(t)
	seed := config("seed", ring)
	seed.ACL, seed.DataDir = ACLEnforce, t.TempDir()
	seed.TokenFile = filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(seed.TokenFile, []byte("correct-horse-battery-staple\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	a := start(t, seed)
	other := config("other", secret(t))
	other.DataDir = t.TempDir()
	stop(t, start(t, other))
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	own := ports.Addr(t)

	for name, c := range map[string]struct {
		change func(*Config)
		want   []string
	}{
		"all is well":  {func(c *Config) { c.DataDir = filepath.Join(t.TempDir(), "not", "yet") }, nil},
		"no secret":    {func(c *Config) { c.SecretDir = "" }, []string{"cannot-start: configuration: no secret"}},
		"no key":       {func(c *Config) { c.SecretDir = t.TempDir() }, []string{"cannot-start: secret: no ring.key"}},
		"another key":  {func(c *Config) { c.SecretDir = other.SecretDir }, []string{"wrong-peer: connections from new to seed " + gossipOf(a) + " reach a node of another cluster"}},
		"foreign data": {func(c *Config) { c.DataDir = other.DataDir }, []string{"belongs to cluster"}},
		"port in use":  {func(c *Config) { c.HTTP = taken.Addr().String() }, []string{"is in use by another process"}},
		"only itself":  {func(c *Config) { c.Bind, c.Seeds = own, []string{own} }, []string{"not-tried: no seed leads to another host"}},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := config("new", ring)
			cfg.Seeds = []string{gossipOf(a)}
			c.change(&cfg)
			d, err := Diagnose(t.Context(), cfg)
			wantFindings(t, d, err, c.want...)
		})
	}
	if members := a.Node().Members(); len(members) != 1 {
		t.Errorf("the seed has the members %+v", members)
	}
}

func TestDoctorTriesTheSeedsOfTheLastReload(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	nobody := ports.Addr(t)
	a := start(t, config("a", secret(t)))
	if err := a.Reload(Reload{Seeds: []string{nobody, gossipOf(a)}}); err != nil {
		t.Fatal(err)
	}
	d, err := clientOf(t, a).Doctor(t.Context())
	d.Findings = slices.DeleteFunc(d.Findings, func(f api.Finding) bool { return f.Reported })
	wantFindings(t, d, err, "unreachable: UDP from a to seed "+nobody+" gets no answer, and TCP is refused")
}

func TestDoctorRunsNoCommandOfASeed(t *testing.T) {
	if seeds := resolveSeeds(t.Context(), nil, []string{"exec:echo 127.0.0.1"}, false); len(seeds[0].Addrs) > 0 || seeds[0].Err != nil {
		t.Errorf("seeds: %+v", seeds)
	}
}

func TestDoctorSendsNothingBesideACustomTransport(t *testing.T) {
	ring := secret(t)
	b := start(t, config("b", ring))
	custom, err := udp.Listen(t.Context(), "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	cfg := config("a", ring)
	cfg.Seeds, cfg.Prepare = []string{gossipOf(b)}, func(n *hearsay.Config) { n.Transport = custom }
	a := start(t, cfg)
	await(t, a, has("b", "alive"))
	d, err := clientOf(t, a).Doctor(t.Context())
	untried := func(f api.Finding) bool {
		return f.Code == api.FindingNotTried && strings.HasPrefix(f.Cause, "the path")
	}
	if err != nil || !slices.ContainsFunc(d.Findings, untried) {
		t.Errorf("%+v, %v", d, err)
	}
}
