package httpapi

import (
	"cmp"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// A request that names a place is served there, or refused. If the name were ignored, a client would
// read, overwrite or delete what belongs to others.

// placeKind is a way in which Consul divides its data, and hearsay does not. Datacenters are the one way
// that both have: see [backend.checkDatacenter].
type placeKind struct {
	params, fields []string // its names in a query, and in lower case in a body
	header         string
	here           []string // the values that mean this cluster
}

var placeKinds = []placeKind{
	{[]string{"ns", "namespace"}, []string{"namespace"}, "X-Consul-Namespace", []string{"", "default"}},
	{[]string{"partition", "ap"}, []string{"partition"}, "X-Consul-Partition", []string{"", "default"}},
	{[]string{"peer"}, []string{"peer", "peername"}, "", []string{""}},
	{[]string{"sameness-group"}, []string{"samenessgroup"}, "", []string{""}},
}

// Consul's other gossip pools, that of its servers and the network segments, divide members and no data. Here they
// have no members: a list of one is empty, a change is refused, and Consul's other endpoints ignore their names.
var (
	wanPool     = placeKind{params: []string{"wan"}, here: []string{"", "0", "false"}}
	segmentPool = placeKind{params: []string{"segment"}, here: []string{"", "_all"}}
)

// checkQuery refuses a query that names another place of this kind.
func (p *placeKind) checkQuery(q url.Values) error {
	for _, name := range p.params {
		if err := p.check(name, q[name]...); err != nil {
			return err
		}
	}
	return nil
}

// isOther reports whether a query names another place of this kind.
func (p *placeKind) isOther(q url.Values) bool { return p.checkQuery(q) != nil }

// check refuses the values that do not mean this cluster.
func (p *placeKind) check(name string, values ...string) error {
	for _, value := range values {
		if !slices.Contains(p.here, value) {
			return badRequest(name + ": there is only the default one, not " + quote(value))
		}
	}
	return nil
}

// isPlace reports whether a parameter names a place.
func isPlace(param string) bool {
	has := func(p placeKind) bool { return slices.Contains(p.params, param) }
	return param == "dc" || param == "datacenter" || has(wanPool) || has(segmentPool) || slices.ContainsFunc(placeKinds, has)
}

// checkPlaces refuses a request for this datacenter that names a place where it cannot be served. Clients send the
// same names with all requests. So, as in Consul, an endpoint ignores a kind of place that does not divide its data.
func (b *backend) checkPlaces(e *endpoint, r *http.Request, q url.Values) error {
	path := r.URL.Path
	place, datacenter := checkPlace(q, r.Header), b.checkDatacenter(q.Get("dc"))
	switch {
	case strings.HasPrefix(path, api.Prefix): // hearsay's own endpoints ignore none
		return cmp.Or(place, datacenter, wanPool.checkQuery(q), segmentPool.checkQuery(q))
	case !isConsul(path): // probes, metrics and the dashboard
		return nil
	}
	if e.from.diagnostic || strings.HasPrefix(path, consulPath+"event/") || path == api.ACLPath+"token/self" {
		place = nil
	}
	if isAboutAgent(path) && isRead(r) {
		datacenter = nil
	}
	return cmp.Or(place, datacenter)
}

// checkPlace refuses a request whose query or headers name a place that does not exist.
func checkPlace(q url.Values, header http.Header) error {
	for i := range placeKinds {
		p := &placeKinds[i]
		if err := cmp.Or(p.checkQuery(q), p.check(p.header, header[p.header]...)); err != nil {
			return err
		}
	}
	return nil
}

// withShortDatacenter returns a query in which ?datacenter= is spelled ?dc=, as all handlers read it.
func withShortDatacenter(query string) string {
	if !strings.Contains(query, "datacenter=") && !strings.Contains(query, "%") {
		return query
	}
	q, _ := url.ParseQuery(query) // the endpoint says what is malformed
	if q.Get("dc") != "" || q.Get("datacenter") == "" {
		return query
	}
	return "dc=" + url.QueryEscape(q.Get("datacenter")) + "&" + query
}

// placedParts are the fields of Consul's bodies whose objects may name a place themselves. Other
// objects, such as Meta, have keys that users choose.
var placedParts = []string{"service", "check", "checks", "failover", "targets", "kv", "servicechecks"}

// checkPlaceInBody refuses a body of Consul's interface that names a place which does not exist. It
// leaves all other mistakes to the endpoint.
func checkPlaceInBody(text string) error {
	var body any
	_ = json.Unmarshal([]byte(text), &body)
	return checkPlaceIn(body)
}

func checkPlaceIn(value any) error {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			if err := checkPlaceIn(item); err != nil {
				return err
			}
		}
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(value)) {
			if err := checkPlaceField(name, value[name]); err != nil {
				return err
			}
		}
	}
	return nil
}

func checkPlaceField(name string, value any) error {
	field := strings.ReplaceAll(strings.ToLower(name), "_", "")
	if slices.Contains(placedParts, field) {
		return checkPlaceIn(value)
	}
	text, _ := value.(string)
	for i := range placeKinds {
		if slices.Contains(placeKinds[i].fields, field) {
			return placeKinds[i].check(name, text)
		}
	}
	return nil
}
