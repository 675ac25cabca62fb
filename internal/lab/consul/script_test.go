package consul

// A script is a list of requests with their responses. Each script gets a new agent, n1 at 127.0.0.1.
//
//	# a comment
//	PUT /v1/kv/a some value                 method, path and body; without a response, it wants 200
//	GET /v1/kv/a                            headers may follow, each on a line such as: + Host: consul
//	= 200 [{"Key": "a"}]                    status and body; see matches
//	= 200 same-index                        or new-index: compared with the last read of the path
//	DNS web.service.consul A                a question; "DNS name type additional" for that section
//	= NOERROR A 10.0.0.1; A 10.0.0.2        the code, and the records in any order
//	= consul 500                            a response of Consul alone
//	= hearsay 400 | a bad filter            and that of hearsay, with words from its row in the table of
//	                                        differences, or "later" if later releases of Consul agree
//	-- web.hcl --                           the rest are files in the agent's folder of definitions
//
// A read is repeated until it has its response, since Consul's catalogue follows its agents with a
// delay. In requests, responses and files, {N*text} stands for N times the text.

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/rogpeppe/go-internal/txtar"

	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/internal/lab/ports"
)

var withConsul = flag.Bool("consul", false, "run the scripts against the real Consul, too")

const nodeName = "n1"

func TestScripts(t *testing.T) {
	paths, err := filepath.Glob("testdata/*.txt")
	must(t, err)
	for _, path := range paths {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".txt"), func(t *testing.T) {
			t.Parallel()
			text, err := os.ReadFile(path)
			must(t, err)
			archive, dir := txtar.Parse([]byte(expand(string(text)))), t.TempDir()
			for _, f := range archive.Files {
				must(t, os.WriteFile(filepath.Join(dir, f.Name), f.Data, 0o600))
			}
			steps := parse(t, path, string(archive.Comment))
			t.Run("hearsay", func(t *testing.T) { play(t, "hearsay", startHearsay(t, dir), steps) })
			if *withConsul {
				t.Run("consul", func(t *testing.T) { play(t, "consul", Start(t, nodeName, "-config-dir", dir), steps) })
			}
		})
	}
}

func startHearsay(t *testing.T, dir string) Agent {
	t.Helper()
	a, err := agent.Start(t.Context(), agent.Config{
		Name: nodeName, Security: agent.Dev, Network: agent.Local, Bind: "127.0.0.1:0", HTTP: "127.0.0.1:0", DNS: ports.Addr(t),
		ServiceDir: dir, Logger: slog.New(slog.DiscardHandler),
	})
	must(t, err)
	t.Cleanup(func() { must(t, a.Close()) })
	return Agent{HTTP: a.HTTPAddr().String(), DNS: a.DNSAddr().String()}
}

var repetition = regexp.MustCompile(`\{(\d+)\*([^}]*)\}`)

func expand(text string) string {
	return repetition.ReplaceAllStringFunc(text, func(found string) string {
		m := repetition.FindStringSubmatch(found)
		n, _ := strconv.Atoi(m[1])
		return strings.Repeat(m[2], n)
	})
}

// step is a request with the response that it wants from "consul" and from "hearsay".
type step struct {
	at                 string // file and line
	method, path, body string
	headers            []string
	want               map[string]string
}

func parse(t *testing.T, file, script string) (steps []*step) {
	t.Helper()
	var s *step
	for i, line := range strings.Split(script, "\n") {
		at := fmt.Sprintf("%s:%d", file, i+1)
		first, rest, _ := strings.Cut(line, " ")
		second, last, _ := strings.Cut(rest, " ")
		switch {
		case first == "" || first == "#":
		case first == "+":
			s.headers = append(s.headers, rest)
		case first == "=" && second == "consul":
			s.want[second] = last
		case first == "=" && second == "hearsay":
			want, row, _ := strings.Cut(last, " | ")
			if s.want[second] = want; row != "later" && (row == "" || !strings.Contains(differences(t), row)) {
				t.Errorf("%s: the table of differences has no row with the words %q", at, row)
			}
		case first == "=":
			s.want["consul"], s.want["hearsay"] = rest, rest
		default:
			s = &step{at: at, method: first, path: second, body: last, want: map[string]string{"consul": "200", "hearsay": "200"}}
			steps = append(steps, s)
		}
	}
	return steps
}

// differences returns the page of the manual that lists the differences from Consul, followed by the minor ones.
func differences(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("../../../docs/reference/consul-differences.md")
	must(t, err)
	minor, err := os.ReadFile("differences.txt")
	must(t, err)
	return string(text) + string(minor)
}

// player plays a script to one agent.
type player struct {
	t       *testing.T
	agent   Agent
	client  http.Client
	indexes map[string]string // of the last read, by path
}

func play(t *testing.T, side string, a Agent, steps []*step) {
	t.Helper()
	p := &player{t: t, agent: a, indexes: make(map[string]string), client: http.Client{Transport: new(http.Transport)}}
	defer p.client.CloseIdleConnections()
	patience := 30 * time.Second
	for _, s := range steps {
		ask := p.request
		if s.method == "DNS" {
			ask = p.question
		}
		got, ok := ask(s, s.want[side])
		for limit := time.Now().Add(patience); !ok && (s.method == "GET" || s.method == "DNS") && time.Now().Before(limit); {
			<-time.After(20 * time.Millisecond)
			got, ok = ask(s, s.want[side])
		}
		if !ok {
			t.Errorf("%s: %s %.200s\n got %.2000s\nwant %.2000s", s.at, s.method, s.path, got, s.want[side])
			patience = time.Second
		}
	}
}

// request returns the response to an HTTP request, and whether it is the wanted one. Reads follow
// redirects.
func (p *player) request(s *step, want string) (string, bool) {
	req, err := http.NewRequestWithContext(p.t.Context(), s.method, "http://"+p.agent.HTTP+s.path, strings.NewReader(s.body))
	must(p.t, err)
	for _, h := range s.headers {
		if name, value, _ := strings.Cut(h, ": "); name == "Host" {
			req.Host = value
		} else {
			req.Header.Add(name, value)
		}
	}
	do := p.client.Transport.RoundTrip
	if s.method == "GET" {
		do = p.client.Do
	}
	resp, err := do(req)
	must(p.t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	must(p.t, err)

	status, body, _ := strings.Cut(want, " ")
	ok, index := status == strconv.Itoa(resp.StatusCode), resp.Header.Get("X-Consul-Index")
	if which, rest, _ := strings.Cut(body, " "); which == "same-index" || which == "new-index" {
		ok, body = ok && (index == p.indexes[s.path]) == (which == "same-index"), rest
	}
	var wanted, got any
	if json.Unmarshal([]byte(body), &wanted) == nil && json.Unmarshal(text, &got) == nil {
		ok = ok && matches(wanted, got)
	} else {
		ok = ok && strings.Contains(string(text), body)
	}
	if ok && s.method == "GET" {
		p.indexes[s.path] = index
	}
	return fmt.Sprintf("%d (index %s) %s", resp.StatusCode, index, strings.Join(strings.Fields(string(text)), " ")), ok
}

// matches reports whether JSON is as wanted. An object may have more fields, and one that is wanted as
// null may be missing. A list has exactly the wanted items, in their order. A body that is no JSON must
// contain the wanted text.
func matches(want, got any) bool {
	switch want := want.(type) {
	case map[string]any:
		got, ok := got.(map[string]any)
		for name, value := range want {
			ok = ok && matches(value, got[name])
		}
		return ok
	case []any:
		got, ok := got.([]any)
		return ok && slices.EqualFunc(want, got, matches)
	}
	return want == got
}

// question is request for DNS. It asks over TCP, so that no answer is truncated.
func (p *player) question(s *step, want string) (string, bool) {
	kind, section, _ := strings.Cut(s.body, " ")
	client := dns.Client{Net: "tcp", Timeout: 10 * time.Second}
	reply, _, err := client.Exchange(new(dns.Msg).SetQuestion(dns.Fqdn(s.path), dns.StringToType[kind]), p.agent.DNS)
	if err != nil {
		return err.Error(), false
	}
	var got, wanted []string
	for _, rr := range map[string][]dns.RR{"": reply.Answer, "additional": reply.Extra}[section] {
		if record := strings.Join(strings.Fields(rr.String())[3:], " "); !strings.Contains(record, "consul-network-segment") {
			got = append(got, record)
		}
	}
	code, records, _ := strings.Cut(want, " ")
	if records != "" {
		wanted = strings.Split(records, "; ")
	}
	slices.Sort(got)
	slices.Sort(wanted)
	return dns.RcodeToString[reply.Rcode] + " " + strings.Join(got, "; "), code == dns.RcodeToString[reply.Rcode] && slices.Equal(got, wanted)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
