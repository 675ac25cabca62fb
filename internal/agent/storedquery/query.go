// Package storedquery implements stored queries, which Consul calls prepared queries: named lookups
// of a service, with filters and failover.
//
// query.go checks definitions and fills in templates, set.go finds the query for a name, and
// failover.go chooses instances; these do no I/O. store.go keeps the definitions as records,
// with the names that they have had, and run.go gives a query the catalog and the other datacenters.
package storedquery

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// Errors that callers can tell apart. Clients of Consul know the text of ErrNotFound.
var (
	ErrNotFound = errors.New("Query not found") //nolint:staticcheck // as in Consul
	ErrInvalid  = errors.New("invalid query")
)

const (
	// SizeMax bounds the JSON of a query in bytes.
	SizeMax = 16 << 10
	// nameMax is the length of the longest name in DNS. It also bounds what a template is filled with.
	nameMax = 255
	// regexpMax bounds the expression of a template, which is matched at each lookup.
	regexpMax = 1024
)

// query is a definition that has been checked. It never changes.
type query struct {
	api.StoredQuery
	pattern *regexp.Regexp // of a template; may be nil
}

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrInvalid, fmt.Sprintf(format, args...))
}

// compile checks a definition.
func compile(d *api.StoredQuery) (*query, error) {
	q := &query{StoredQuery: *d}
	ttl, err := time.ParseDuration(d.DNS.TTL)
	switch {
	case len(d.Name) > nameMax:
		return nil, invalid("Name has more than %d bytes", nameMax)
	case d.Token != "":
		return nil, invalid("Token must be empty: a query runs with the token of its caller, since every member could read a stored one")
	case d.Service.Service == "":
		return nil, invalid("Must provide a Service name to query")
	case d.Service.Failover.NearestN < 0:
		return nil, invalid("NearestN %d: want 0 or more", d.Service.Failover.NearestN)
	case d.DNS.TTL != "" && (err != nil || ttl < 0):
		return nil, invalid("DNS TTL %.64q: want a duration such as 10s", d.DNS.TTL)
	case !q.isTemplate():
		return q, nil
	case d.Template.Type != api.NamePrefixMatch:
		return nil, invalid("Template Type %.64q: want %s", d.Template.Type, api.NamePrefixMatch)
	case len(d.Template.Regexp) > regexpMax:
		return nil, invalid("Template Regexp has more than %d bytes", regexpMax)
	case d.Template.Regexp != "":
		if q.pattern, err = regexp.Compile(d.Template.Regexp); err != nil {
			return nil, invalid("Template Regexp: %v", err)
		}
	}
	_, err = q.render(d.Name)
	return q, err
}

func (q *query) isTemplate() bool { return q.Template.Type != "" }

// isNamed reports whether a query is found by a name. That of a template may be empty.
func (q *query) isNamed() bool { return q.Name != "" || q.isTemplate() }

// render returns the definition for a name that the query answers.
func (q *query) render(name string) (api.StoredQuery, error) {
	out := q.StoredQuery
	if !q.isTemplate() {
		return out, nil
	}
	f := filler{full: name, prefix: q.Name, suffix: name[min(len(q.Name), len(name)):]}
	if q.pattern != nil {
		f.matches = q.pattern.FindStringSubmatch(name)
	}
	s := &out.Service
	s.Service, s.Near = f.text(s.Service), f.text(s.Near)
	s.Tags, s.IgnoreCheckIDs, s.Failover.Datacenters = f.list(s.Tags), f.list(s.IgnoreCheckIDs), f.list(s.Failover.Datacenters)
	s.NodeMeta, s.ServiceMeta = f.values(s.NodeMeta), f.values(s.ServiceMeta)
	if q.Template.RemoveEmptyTags {
		s.Tags = slices.DeleteFunc(s.Tags, func(tag string) bool { return tag == "" })
	}
	return out, f.err
}

// filler fills in the variables of a template. What it fills in is not read again.
type filler struct {
	full, prefix, suffix string
	matches              []string
	err                  error
}

func (f *filler) text(text string) string {
	var out strings.Builder
	for {
		before, rest, found := strings.Cut(text, "${")
		if out.WriteString(before); !found {
			return out.String()
		}
		variable, after, closed := strings.Cut(rest, "}")
		value, known := f.value(strings.ReplaceAll(variable, " ", ""))
		if !closed || !known {
			f.err = invalid("template %.64q: want ${name.full}, ${name.prefix}, ${name.suffix} or ${match(N)}", "${"+rest)
			return ""
		}
		out.WriteString(value)
		text = after
	}
}

func (f *filler) value(variable string) (string, bool) {
	switch variable {
	case "name.full":
		return f.full, true
	case "name.prefix":
		return f.prefix, true
	case "name.suffix":
		return f.suffix, true
	case "agent.segment": // there is only the default one
		return "", true
	}
	digits, begins := strings.CutPrefix(variable, "match(")
	digits, ends := strings.CutSuffix(digits, ")")
	n, err := strconv.Atoi(digits)
	if n < 0 || n >= len(f.matches) {
		return "", begins && ends && err == nil
	}
	return f.matches[n], begins && ends && err == nil
}

func (f *filler) list(texts []string) []string {
	texts = slices.Clone(texts)
	for i := range texts {
		texts[i] = f.text(texts[i])
	}
	return texts
}

func (f *filler) values(in map[string]string) map[string]string {
	if in == nil {
		return nil
	}
	out := make(map[string]string, len(in))
	for key, value := range in {
		out[key] = f.text(value)
	}
	return out
}
