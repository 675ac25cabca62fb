package httpapi

import (
	"context"
	"net/http"
	"net/http/pprof"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/ui"
)

// DemoPath begins the paths of the requests that the buttons of hearsay demo make.
const DemoPath = api.Prefix + "demo/"

// routes registers all endpoints: those of Consul's interface in s.table, for consul, and all
// others in s.mux. route chooses between the two.
func (s *Server) routes() {
	consul, own := s.consulEndpoints(), s.endpoints()
	for i := range consul {
		s.table.add(&consul[i])
	}
	withEtcd := s.etcdEndpoints()
	if s.etcd != nil {
		for i := range withEtcd {
			s.table.add(&withEtcd[i])
		}
	}
	s.patterns = make(map[string]*endpoint)
	for _, e := range slices.Concat(own, s.otherEndpoints()) {
		serve := func(w http.ResponseWriter, r *http.Request) error { return s.handle(&e, w, r) }
		pattern := strings.TrimSpace(e.method + " " + e.path)
		if e.path == mapKeyPath {
			pattern = strings.Replace(pattern, "{key}", "{key...}", 1)
		}
		s.patterns[pattern] = &e
		s.mux.Handle(pattern, handler(serve))
	}
	s.kv = (&consulKV{backend: s.backend}).endpoints()
	s.openAPI = sync.OnceValue(func() []byte { return describe(slices.Concat(consul, own, s.kv, withEtcd)) })
}

// otherEndpoints returns those that the OpenAPI document leaves out. Their paths are patterns of
// [http.ServeMux].
func (s *Server) otherEndpoints() []endpoint {
	all := []endpoint{
		{method: "PUT", path: api.Prefix + "meta/{$}", serve: noKey, needs: selfWrite},
		{method: "DELETE", path: api.Prefix + "meta/{$}", serve: noKey, needs: selfWrite},
		{method: "GET", path: "/metrics", serve: s.serveMetrics, needs: agentRead, from: diagnosis},
		{method: "GET", path: ui.Path, serve: serving(ui.Handler()), needs: anyone, from: diagnosis},
		{method: "GET", path: "/{$}", serve: serving(http.RedirectHandler(ui.Path, http.StatusTemporaryRedirect)), needs: anyone, from: diagnosis},
	}
	if s.cfg.Demo != nil {
		all = append(all, endpoint{path: DemoPath, serve: serving(s.cfg.Demo), needs: operatorWrite})
	}
	if s.cfg.Pprof {
		for name, h := range map[string]http.HandlerFunc{"": pprof.Index, "profile": pprof.Profile, "trace": pprof.Trace, "symbol": pprof.Symbol} {
			all = append(all, endpoint{method: "GET", path: "/debug/pprof/" + name, serve: local(h), needs: operatorRead, from: diagnosis})
		}
	}
	return all
}

// serving returns the handler for one that writes its errors itself.
func serving(h http.Handler) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		h.ServeHTTP(w, r)
		return nil
	}
}

// profileMax bounds a CPU profile or trace, which runs for as long as asked.
const profileMax = 2 * time.Minute

// local wraps a handler of profiles so that it serves only this host, for at most profileMax.
func local(h http.HandlerFunc) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if !sameHost(r) {
			return refuse(http.StatusForbidden, api.ReasonRemoteWrite, "profiles are only for clients on this host")
		}
		ctx, cancel := context.WithTimeout(r.Context(), profileMax)
		defer cancel()
		h(w, r.WithContext(ctx))
		return nil
	}
}

// route passes a request on to its endpoint. If there is none, the error is in JSON, or in text for
// Consul's paths.
func (s *Server) route(w http.ResponseWriter, r *http.Request) {
	if strings.HasPrefix(r.URL.Path, api.KVPath) {
		plainly(s.serveKV).ServeHTTP(w, r)
		return
	}
	if isConsul(r.URL.Path) {
		plainly(s.consul).ServeHTTP(w, r)
		return
	}
	if r.Method == http.MethodOptions && isOpen(r) { // HAProxy's health checks use this method by default
		r = r.Clone(r.Context())
		r.Method = http.MethodGet
	}
	plain, pattern := s.mux.Handler(r)
	if pattern != "" {
		s.mux.ServeHTTP(w, r)
		return
	}
	plain.ServeHTTP(&gate{w, headersOnly{}}, r) // sets Allow if the path has other methods
	err := refuse(http.StatusNotFound, api.ReasonNotFound, "no such endpoint: "+r.URL.Path)
	if allowed := w.Header().Get("Allow"); allowed != "" {
		err = refuse(http.StatusMethodNotAllowed, api.ReasonMethod, r.Method+" is not allowed here; allowed: "+allowed)
	}
	writeError(w, err)
}

// handle serves a request if its token has the permission of the endpoint, the place that it names
// exists, and the agent has the data. All requests for this datacenter pass here.
func (s *Server) handle(e *endpoint, w http.ResponseWriter, r *http.Request) error {
	if e.needs.check == nil {
		panic("endpoint " + e.method + " " + e.path + " names no permission")
	}
	if c := callerOf(r); c != nil {
		if err := e.needs.check(c, r); err != nil {
			return err
		}
	}
	q, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil && strings.HasPrefix(r.URL.Path, api.Prefix) { // a filter or a TTL would otherwise be dropped
		return badRequest("the query of the URL is malformed: " + err.Error())
	}
	if err := s.checkPlaces(e, r, q); err != nil {
		return err
	}
	if err := checkRawBody(e, w, r); err != nil {
		return err
	}
	if q.Has("pretty") && isConsul(r.URL.Path) {
		w = prettyWriter{w}
	}
	return s.vouch(e.from, e.serve, w, r, q)
}

// headersOnly is a [gatekeeper] that drops the status and the text of an answer.
type headersOnly struct{}

func (headersOnly) begin(int) error { return http.ErrBodyNotAllowed }

// endpoint is a method on a path, with what the OpenAPI document says of it.
type endpoint struct {
	method string
	// path may have a {name}. In Consul's interface the name ends where the text after the brace
	// begins, or with the path, and may have slashes. In hearsay's own endpoints it is one
	// element of the path.
	path  string
	serve handler
	needs permission
	from  source
	about string
	// params are the names of the query parameters, separated by spaces.
	params string
	// body and answer have the types of the bodies; nil if they are not JSON. A body may be anyBytes.
	body, answer any
}

// nameIn returns the {name} in rest, which is the text after the fixed prefix of a path. It also
// reports whether rest matches the endpoint.
func (e *endpoint) nameIn(rest string) (string, bool) {
	_, end, named := strings.Cut(e.path, "}")
	if !named {
		return "", rest == ""
	}
	return strings.CutSuffix(rest, end)
}
