package requests

// These tests write the files. tools/requests runs them.

import (
	"bytes"
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
	"github.com/hearsay-gossip/hearsay/internal/lab/ports"
	"github.com/hearsay-gossip/hearsay/internal/lab/releases"
)

var (
	logPath    = flag.String("log", "", "add the requests in this file, which testdata/tap has written")
	clientName = flag.String("client", "", "the name of their client")
	comment    = flag.String("comment", "", "the command that has recorded them")
	program    = flag.String("program", "", "ask this program, which is that of the last release")
)

// tapped is a line of the log.
type tapped struct {
	Agent, Cluster, Name, Flags string
	Token, Method, Target       string
	Header                      http.Header
	Body, Response              []byte
}

func TestRecord(t *testing.T) {
	if *logPath == "" {
		t.Skip("tools/requests runs it")
	}
	log, err := os.ReadFile(*logPath)
	must(t, err)
	// One agent stands in for all of a cluster that have the same flags, so that reads find what was written.
	var groups []string
	groupOf, received := make(map[string]string), make(map[string][]*tapped)
	for line := range bytes.Lines(log) {
		e := new(tapped)
		must(t, json.Unmarshal(line, e))
		group := cmp.Or(groupOf[e.Agent], e.Cluster+e.Flags) // a DNS query has only the agent
		if received[group] == nil {
			groups = append(groups, group)
		}
		groupOf[e.Agent], received[group] = group, append(received[group], e)
	}
	var added []*session
	seen := make(map[string]bool)
	for _, group := range groups {
		if s := sessionOf(t, received[group], seen); s != nil {
			added = append(added, s)
		}
	}
	if added == nil {
		t.Fatal("no agent has received a request")
	}
	added[0].comment = "# " + *comment + "\n"
	c := &client{name: *clientName}
	if _, err := os.Stat(pathOf(c.name)); err == nil {
		c = readClient(t, c.name)
	}
	c.sessions = append(c.sessions, added...)
	c.write(t)
}

var tokenHeader = regexp.MustCompile(`\t\+ [^\t]*\{\d+\}`)

// sessionOf plays what an agent has received, and keeps a request for each status that it gets. A read
// is kept once for all agents, and a write once for each. It returns nil if nothing is new.
func sessionOf(t *testing.T, received []*tapped, seen map[string]bool) *session {
	t.Helper()
	s := &session{flags: "--name=" + cmp.Or(received[0].Name, "n1") + received[0].Flags}
	p := startToday(t, s.flags)
	defer p.stop()
	var generated []string // pairs of a value and its placeholder
	written, isNew := make(map[string]bool), false
	for _, e := range received {
		r := e.request(&generated)
		if !isPlayable(r) {
			continue
		}
		key := p.play(r) + tokenHeader.ReplaceAllString(r.String(), "\t+") // created tokens count as one
		if written[key] || (r.isRead() && seen[key]) {
			continue
		}
		s.requests, isNew = append(s.requests, r), isNew || !seen[key]
		written[key], seen[key] = true, true
	}
	if !isNew {
		return nil
	}
	return s
}

// steady replaces what differs from run to run, or would make a result depend on time.
var steady = []struct {
	pattern *regexp.Regexp
	with    string
}{
	{regexp.MustCompile(`([?&](index|hash)=)[0-9a-f]{2,}\b`), "${1}1"},
	{regexp.MustCompile(`(127(\.\d+){3}|localhost):\d+`), closedPort},
	{regexp.MustCompile(`(?i)(\bttl=|ttl": ?")[1-9][\d.]*m?s\b`), "${1}1h"},
	{regexp.MustCompile(`("expires": ?")20[2-9]\d`), "${1}2099"},
}

// request returns the request with placeholders, and adds those for what the agent has generated in response.
func (e *tapped) request(generated *[]string) *request {
	pairs := *generated
	if e.Token != "" {
		pairs = append([]string{e.Token, "{token}"}, pairs...)
	}
	general := func(text string) string {
		for _, s := range steady {
			text = s.pattern.ReplaceAllString(text, s.with)
		}
		return strings.NewReplacer(pairs...).Replace(text)
	}
	if json.Valid(e.Body) {
		e.Body = bytes.TrimSpace(e.Body)
	}
	r := &request{method: e.Method, target: general(e.Target), body: general(string(e.Body))}
	for _, name := range slices.Sorted(maps.Keys(e.Header)) {
		ignored := slices.Contains([]string{"User-Agent", "Accept-Encoding", "Content-Length", "Connection", "Referer"}, name)
		if value := e.Header.Get(name); value != "" && !ignored && (name != "Content-Type" || !r.isRead()) {
			r.headers = append(r.headers, name+": "+general(value))
		}
	}
	var fields map[string]any
	_ = json.Unmarshal(e.Response, &fields) // most responses have none
	for _, field := range []string{"ID", "AccessorID", "SecretID", "ExpirationTime"} {
		value, _ := fields[field].(string)
		if len(value) >= 20 && !bytes.Contains(e.Body, []byte(value)) && !slices.Contains(*generated, value) {
			placeholder := fmt.Sprintf("{%d}", len(*generated)/2+1)
			*generated, r.binds = append(*generated, value, placeholder), append(r.binds, field+" "+placeholder)
		}
	}
	return r
}

func TestAskTheLastRelease(t *testing.T) {
	if *program == "" {
		t.Skip("tools/requests runs it")
	}
	for _, c := range readClients(t) {
		c.release = releases.Last(t)
		for _, s := range c.sessions {
			for i, status := range askRelease(t, s) {
				s.requests[i].status = status
			}
		}
		c.write(t)
	}
}

// askRelease returns the status of each response of the release.
func askRelease(t *testing.T, s *session) []string {
	t.Helper()
	httpAddr, dnsAddr := ports.Addr(t), ports.Addr(t)
	args := append(strings.Fields(s.flags), "--dev", "--network=local", "--bind=127.0.0.1:0", "--http="+httpAddr, "--dns="+dnsAddr)
	run := exec.CommandContext(t.Context(), *program, append([]string{"agent"}, args...)...)
	run.Dir = tokenDir(t)
	p := launch.ForTest(t, run)
	_, err := p.FirstLine(t.Context())
	must(t, err)
	return newPlayer(t, httpAddr, dnsAddr, p.Kill).playAll(s)
}
