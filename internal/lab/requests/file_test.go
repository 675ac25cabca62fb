package requests

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"
)

// client is a file in testdata/clients.
type client struct {
	name     string
	release  string // which gave the statuses
	sessions []*session
}

// session is what one agent has received.
type session struct {
	comment  string // the lines before it
	flags    string
	requests []*request
}

type request struct {
	status               string // empty until the release has been asked
	method, target, body string
	headers              []string // each "Name: value"
	binds                []string // each "Field {placeholder}"
}

// String returns the line of a request without its status.
func (r *request) String() string {
	fields := []string{r.method + " " + r.target}
	for _, h := range r.headers {
		fields = append(fields, "+ "+h)
	}
	isPlain := utf8.ValidString(r.body) && !strings.ContainsFunc(r.body, unicode.IsControl) && strings.Trim(r.body, `" `) == r.body
	if !isPlain {
		fields = append(fields, "< "+strconv.Quote(r.body))
	} else if r.body != "" {
		fields = append(fields, "< "+r.body)
	}
	for _, b := range r.binds {
		fields = append(fields, "> "+b)
	}
	return strings.Join(fields, "\t")
}

func (r *request) isRead() bool { return slices.Contains([]string{"GET", "HEAD", "DNS"}, r.method) }

func pathOf(name string) string { return filepath.Join("testdata", "clients", name+".txt") }

func readClients(t *testing.T) (all []*client) {
	t.Helper()
	paths, err := filepath.Glob(pathOf("*"))
	must(t, err)
	for _, path := range paths {
		all = append(all, readClient(t, strings.TrimSuffix(filepath.Base(path), ".txt")))
	}
	return all
}

var requestLine = regexp.MustCompile(`^(?:(\d{3}|rc\d+) )?([A-Z]+) (.+)`)

func readClient(t *testing.T, name string) *client {
	t.Helper()
	text, err := os.ReadFile(pathOf(name))
	must(t, err)
	c, comment := &client{name: name}, ""
	for line := range strings.Lines(string(text)) {
		fields := strings.Split(strings.TrimRight(line, "\r\n"), "\t")
		first, rest, _ := strings.Cut(fields[0], " ")
		switch m := requestLine.FindStringSubmatch(fields[0]); {
		case first == "":
		case first == "#":
			comment += fields[0] + "\n"
		case first == "release":
			c.release = rest
		case first == "agent":
			c.sessions, comment = append(c.sessions, &session{comment: comment, flags: rest}), ""
		case m == nil || c.sessions == nil:
			t.Fatalf("%s: not a request to an agent: %s", pathOf(name), line)
		default:
			r, s := &request{status: m[1], method: m[2], target: m[3]}, c.sessions[len(c.sessions)-1]
			for _, field := range fields[1:] {
				must(t, r.set(field))
			}
			if !isPlayable(r) {
				t.Fatalf("%s: cannot be played: %s", pathOf(name), line)
			}
			s.requests = append(s.requests, r)
		}
	}
	return c
}

func (r *request) set(field string) (err error) {
	switch mark, value, _ := strings.Cut(field, " "); {
	case mark == "+":
		r.headers = append(r.headers, value)
	case mark == ">":
		r.binds = append(r.binds, value)
	case mark == "<" && strings.HasPrefix(value, `"`):
		r.body, err = strconv.Unquote(value)
	case mark == "<":
		r.body = value
	default:
		err = fmt.Errorf("unknown field %q", field)
	}
	return err
}

func (c *client) write(t *testing.T) {
	t.Helper()
	text := fmt.Appendln(nil, "release", c.release)
	for _, s := range c.sessions {
		text = fmt.Appendf(text, "\n%sagent %s\n", s.comment, s.flags)
		for _, r := range s.requests {
			text = fmt.Appendln(text, strings.TrimPrefix(r.status+" "+r.String(), " "))
		}
	}
	must(t, os.WriteFile(pathOf(c.name), text, 0o644))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
