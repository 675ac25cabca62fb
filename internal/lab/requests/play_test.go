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
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/internal/lab/ports"
	"github.com/hearsay-gossip/hearsay/internal/lab/releases"
)

const (
	notAsked   = "---"
	token      = "the-token-of-the-token-file"
	closedPort = "127.0.0.1:1"
	patience   = time.Minute // only a failing test waits so long
)

func TestRequestsGetTheStatusOfTheReleases(t *testing.T) {
	all, corrections := releases.All(t), readCorrections(t)
	for _, c := range readClients(t) {
		for _, s := range c.sessions {
			for i, status := range startToday(t, s.flags).playAll(s) {
				r := s.requests[i]
				if !slices.Equal(c.releases, all) || len(r.statuses) != len(all) {
					t.Fatalf("%s lacks the responses of a release: run tools/requests", pathOf(c.name))
				}
				release, differs := contradicted(r.statuses, status)
				if !differs {
					continue
				}
				row := status + " " + c.name + ": " + r.String()
				if listed := slices.Index(corrections, row); listed >= 0 {
					corrections = slices.Delete(corrections, listed, listed+1) // a row excuses one request
				} else {
					t.Errorf("release %s answered %s. Mend that, or give the reason in %s:\n%s", all[release], r.statuses[release], correctionsPath, row)
				}
			}
		}
	}
	for _, row := range corrections {
		t.Errorf("this row of %s excuses nothing:\n%s", correctionsPath, row)
	}
}

// contradicted returns the oldest release whose status binds today's code and differs from today's. Each status of the last
// release binds. Of earlier ones only a success does, since they also refuse what they do not have yet.
func contradicted(statuses []string, today string) (release int, found bool) {
	for i, status := range statuses {
		binds := isSuccess(status) || i == len(statuses)-1
		if binds && status != notAsked && status != today {
			return i, true
		}
	}
	return 0, false
}

func isSuccess(status string) bool { return status[0] == '2' || status == "rc0" }

func TestEachChangedStatusIsNoticed(t *testing.T) {
	for line, want := range map[string]bool{
		"404 200 200": false, "200 --- 200": false, "400 403 403": false, "--- --- 200": false,
		"200 200 204": true, "200 404 404": true, "404 404 400": true, "403 403 200": true, "rc0 rc3 rc3": true, "rc3 rc3 rc5": true,
	} {
		statuses := strings.Fields(line)
		if _, got := contradicted(statuses[:2], statuses[2]); got != want {
			t.Errorf("two releases and today answer %s: noticed is %v", line, got)
		}
	}
}

const correctionsPath = "testdata/corrections.txt"

// readCorrections returns the rows of the table.
func readCorrections(t *testing.T) (rows []string) {
	t.Helper()
	text, err := os.ReadFile(correctionsPath)
	must(t, err)
	hasReason := false
	for line := range strings.Lines(string(text)) {
		switch line = strings.TrimSpace(line); {
		case line == "" || strings.HasPrefix(line, "#"):
			hasReason = line != ""
		case hasReason:
			rows = append(rows, line)
		default:
			t.Errorf("%s gives no reason for %s", correctionsPath, line)
		}
	}
	return rows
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
	if p.dns == "" {
		return notAsked
	}
	name, kind, _ := strings.Cut(question, " ")
	client := dns.Client{Net: "tcp", Timeout: patience}
	reply, _, err := client.Exchange(new(dns.Msg).SetQuestion(name, dns.StringToType[kind]), p.dns)
	must(p.t, err)
	return fmt.Sprint("rc", reply.Rcode)
}
