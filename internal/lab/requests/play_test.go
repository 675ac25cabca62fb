package requests

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/internal/lab/ports"
	"github.com/hearsay-gossip/hearsay/internal/lab/releases"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

const (
	token      = "the-token-of-the-token-file"
	closedPort = "127.0.0.1:1"
	patience   = time.Minute // only a failing test waits so long
)

func TestRequestsGetTheStatusOfTheLastRelease(t *testing.T) {
	testsize.Medium(t)
	var changed []string
	for _, c := range readClients(t) {
		for _, s := range c.sessions {
			for i, status := range startToday(t, s.flags).playAll(s) {
				r := s.requests[i]
				if c.release != releases.Last(t) || r.status == "" {
					t.Fatalf("%s lacks responses of the last release: run tools/requests", pathOf(c.name))
				}
				if status != r.status {
					changed = append(changed, fmt.Sprintf("%s>%s %s: %s", r.status, status, c.name, r))
				}
			}
		}
	}
	releases.CheckBreaks(t, "request", changed)
}

var (
	// unplayable matches requests that need other members, end the agent, or take seconds.
	unplayable = regexp.MustCompile(`^/v1/(agent|hearsay)/(join|leave|doctor|profile|answers)\b|[?&]copies=[2-9]`)
	// checkTarget matches what a check connects to.
	checkTarget = regexp.MustCompile(`(?i)"(?:http|tcp|udp|grpc|h2ping)"\s*:\s*"(?:\w+://)?([^"/]+)`)
)

// isPlayable reports whether a request fits a line, and a lone agent answers it at once and connects to nobody.
func isPlayable(r *request) bool {
	for _, m := range checkTarget.FindAllStringSubmatch(r.body, -1) {
		if m[1] != closedPort {
			return false
		}
	}
	return len(r.String()) <= 2000 && !unplayable.MatchString(r.target)
}

var large = strings.Repeat("x", 2<<20)

// player sends requests to one agent.
type player struct {
	t         *testing.T
	http, dns string
	stop      func()
	client    http.Client
	bound     []string // pairs of a placeholder and its value
}

// tokenDir returns a new directory with the file "token".
func tokenDir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "token"), []byte(token), 0o600))
	return dir
}

func startToday(t *testing.T, flags string) *player {
	t.Helper()
	cfg := agent.Config{Security: agent.Dev, Network: agent.Local, Bind: "127.0.0.1:0", HTTP: "127.0.0.1:0", DNS: ports.Addr(t), Logger: slog.New(slog.DiscardHandler)}
	cfg.OnReload = func() error { return nil } // as the program has
	set := flag.NewFlagSet("agent", flag.ContinueOnError)
	set.StringVar(&cfg.Name, "name", "", "")
	set.StringVar(&cfg.Zone, "zone", "", "")
	set.StringVar(&cfg.Datacenter, "datacenter", "", "")
	set.StringVar((*string)(&cfg.ACL), "acl", "", "")
	set.StringVar(&cfg.TokenFile, "token-file", "", "")
	set.BoolVar(&cfg.RequireToken, "require-token", false, "")
	must(t, set.Parse(strings.Fields(flags)))
	if cfg.TokenFile != "" {
		cfg.TokenFile = filepath.Join(tokenDir(t), cfg.TokenFile)
	}
	a, err := agent.Start(t.Context(), cfg)
	must(t, err)
	return newPlayer(t, a.HTTPAddr().String(), cfg.DNS, func() { must(t, a.Close()) })
}

// newPlayer returns when the agent is ready.
func newPlayer(t *testing.T, httpAddr, dnsAddr string, stop func()) *player {
	t.Helper()
	p := &player{t: t, http: httpAddr, dns: dnsAddr, stop: sync.OnceFunc(stop), bound: []string{"{token}", token, "{2 MiB}", large}}
	t.Cleanup(p.stop)
	p.client = http.Client{Transport: &http.Transport{DisableKeepAlives: true, ExpectContinueTimeout: patience}, Timeout: patience}
	for limit := time.Now().Add(patience); p.play(&request{method: "GET", target: "/readyz"}) != "200"; <-time.After(time.Millisecond) {
		if time.Now().After(limit) {
			t.Fatal("the agent is not ready")
		}
	}
	return p
}

// playAll returns the status of each response, and stops the agent.
func (p *player) playAll(s *session) (statuses []string) {
	defer p.stop()
	for _, r := range s.requests {
		statuses = append(statuses, p.play(r))
	}
	return statuses
}

var blocks = regexp.MustCompile(`[?&](index|hash)=`)

// play returns the status of the response. Reads follow redirects.
func (p *player) play(r *request) string {
	fill := strings.NewReplacer(p.bound...).Replace
	target := fill(r.target)
	if r.method == "DNS" {
		return p.resolve(target)
	}
	if blocks.MatchString(target) {
		target = strings.Replace(target, "?", "?wait=1ms&", 1) // the first one counts
	}
	req, err := http.NewRequestWithContext(p.t.Context(), r.method, "http://"+p.http+target, strings.NewReader(fill(r.body)))
	must(p.t, err)
	for _, h := range r.headers {
		name, value, _ := strings.Cut(fill(h), ": ")
		req.Header.Add(name, value)
	}
	req.Host = cmp.Or(req.Header.Get("Host"), req.Host)
	if req.ContentLength > int64(len(large)/2) { // otherwise a refusal may reset the connection before it is read
		req.Header.Set("Expect", "100-continue")
	}
	client := p.client
	if !r.isRead() {
		client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	}
	resp, err := client.Do(req)
	must(p.t, err)
	defer resp.Body.Close()
	var fields map[string]any
	if r.binds != nil {
		_ = json.NewDecoder(resp.Body).Decode(&fields) // a refusal has none
	}
	for _, b := range r.binds {
		field, placeholder, _ := strings.Cut(b, " ")
		if value, has := fields[field].(string); has {
			p.bound = append(p.bound, placeholder, value)
		}
	}
	return strconv.Itoa(resp.StatusCode)
}

func (p *player) resolve(question string) string {
	name, kind, _ := strings.Cut(question, " ")
	client := dns.Client{Net: "tcp", Timeout: patience}
	reply, _, err := client.Exchange(new(dns.Msg).SetQuestion(name, dns.StringToType[kind]), p.dns)
	must(p.t, err)
	return fmt.Sprint("rc", reply.Rcode)
}
