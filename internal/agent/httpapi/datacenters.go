package httpapi

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/federation"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/encoded"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/gzipped"
)

// datacenter returns the name of this datacenter.
func (b *backend) datacenter() string {
	if b.cfg.Federation == nil {
		return catalog.DefaultDatacenter
	}
	return b.cfg.Federation.Datacenter()
}

// datacenterNames returns all datacenters, this agent's first, then by round trip.
func (b *backend) datacenterNames() []string {
	if b.cfg.Federation == nil {
		return []string{b.datacenter()}
	}
	return b.cfg.Federation.Datacenters()
}

// checkDatacenter refuses a datacenter that is unknown.
func (b *backend) checkDatacenter(dc string) error {
	if dc == "" || dc == b.datacenter() || slices.Contains(b.datacenterNames(), dc) {
		return nil
	}
	return noPath(dc, "no gateway has a link to it")
}

var errOwnDatacenter = badRequest("dc: this endpoint serves only the agent's own datacenter")

func noPath(dc, why string) error {
	return refuse(http.StatusInternalServerError, api.ReasonBadRequest, "No path to datacenter "+quote(dc)+": "+why)
}

// otherDatacenter returns the datacenter that ?dc= names, unless that is this one.
func (s *Server) otherDatacenter(r *http.Request) string {
	if s.cfg.Federation == nil || !strings.Contains(r.URL.RawQuery, "dc=") && !strings.Contains(r.URL.RawQuery, "%") {
		return ""
	}
	if dc := r.URL.Query().Get("dc"); dc != s.cfg.Federation.Datacenter() {
		return dc
	}
	return ""
}

// isAboutAgent reports whether the agent answers a path of Consul's interface itself, whichever
// datacenter is named. Clients send the same dc with all their requests.
func isAboutAgent(path string) bool {
	return strings.HasPrefix(path, "/v1/agent/") || path == "/v1/catalog/datacenters" || path == "/v1/coordinate/datacenters" || path == "/v1/event/list"
}

// leavesDatacenter reports whether [Server.forward] forwards or refuses a request because of its URL.
// The other datacenter then decides whether its token may write.
func (s *Server) leavesDatacenter(r *http.Request) bool {
	return s.otherDatacenter(r) != "" && isConsul(r.URL.Path) && !isAboutAgent(r.URL.Path)
}

// forward wraps a handler, so that it gets only the requests for this datacenter.
func (s *Server) forward(next http.Handler) http.Handler {
	if s.cfg.Federation == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path, dc := r.URL.Path, s.otherDatacenter(r)
		if (path == "/v1/catalog/register" || path == "/v1/catalog/deregister") && r.URL.Query().Get("dc") == "" {
			var body struct{ Datacenter string }
			peekBody(r, &body)
			dc = body.Datacenter
		}
		if dc == "" && s.isForPrimary(r) {
			dc = s.cfg.Federation.Primary()
		}
		switch {
		case dc == "" || dc == s.cfg.Federation.Datacenter() || isAboutAgent(path):
			next.ServeHTTP(w, r)
		case isConsul(path):
			if err := s.sendTo(dc, w, r); err != nil {
				writePlainError(w, err)
			}
		case strings.HasPrefix(path, api.Prefix):
			writeError(w, cmp.Or(s.checkDatacenter(dc), errOwnDatacenter))
		default: // probes, metrics and the dashboard
			next.ServeHTTP(w, r)
		}
	})
}

// peekBody decodes the body of a request, and leaves it to be read. If it cannot be read, the endpoint says why.
func peekBody(r *http.Request, into any) {
	var seen bytes.Buffer
	peek := *r
	peek.Body = io.NopCloser(io.TeeReader(r.Body, &seen))
	_, _ = decodeConsul(&peek, into)
	r.Body = io.NopCloser(io.MultiReader(&seen, r.Body))
}

// sendTo answers a request with the response of another datacenter.
func (s *Server) sendTo(dc string, w http.ResponseWriter, r *http.Request) error {
	if federation.IsForwarded(r) {
		return noPath(dc, "a request crosses only one link")
	}
	req, err := s.requestFor(dc, r)
	if err != nil {
		return err
	}
	var limit ageLimit
	if isRead(r) {
		if limit, err = s.limitOf(r.URL.Query(), r.Header); err != nil {
			return err
		}
	}
	resp, err := s.cfg.Federation.Do(r.Context(), req)
	if err != nil {
		return remoteRefusal(err)
	}
	if err := limit.check("datacenter "+dc, resp.Staleness); err != nil {
		return err
	}
	h := w.Header()
	maps.Copy(h, resp.Header.Clone())
	if dc == s.cfg.Federation.Primary() && !isRead(r) && resp.Status == http.StatusOK {
		s.awaitCopy(w, r, resp.Body)
	}
	if path, _, _ := strings.Cut(h.Get("Location"), "?"); path != "" {
		h.Set("Location", path+"?"+r.URL.RawQuery)
	}
	if resp.Index != 0 {
		setIndex(w, resp.Index)
		setAge(h, resp.Staleness)
	}
	if resp.Age > 0 {
		h.Set("Age", strconv.Itoa(int(resp.Age.Seconds())))
	}
	if level := compressionOf(r); level != gzipped.None && resp.Status == http.StatusOK && encoded.ShouldCompress(resp.Body) {
		return s.cache.sendCompressed(w, r, resp.Body, level)
	}
	h.Set("Content-Length", strconv.Itoa(len(resp.Body)))
	w.WriteHeader(resp.Status)
	_, _ = w.Write(resp.Body) // an error means that the client is gone
	return nil
}

// requestFor returns a request as it goes to another datacenter. Reads that get the same response
// become equal.
func (s *Server) requestFor(dc string, r *http.Request) (req federation.Request, err error) {
	q, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return req, badRequest("the query of the URL is malformed: " + err.Error())
	}
	if err := checkPlace(q, r.Header); err != nil { // headers do not cross a link
		return req, err
	}
	q.Del("dc")
	q.Del("datacenter")
	q.Del("token")
	req = federation.Request{Datacenter: dc, Method: r.Method, Path: r.URL.EscapedPath(), Token: tokenOf(r)}
	if !isRead(r) {
		req.Wait, _ = durationOf(q, "wait", 0, blockMax) // the other side refuses a wrong one
		q.Set("dc", dc)                                  // it wins over the body there, too
		req.Query = q.Encode()
		if req.Body, err = io.ReadAll(r.Body); err != nil {
			err = bodyRefusal(err, "body", api.ReasonBodyLimit)
		}
		return req, err
	}
	if req.Index, req.Wait, err = s.waiters.blocking(r, q); err != nil {
		return req, err
	}
	if executesQuery(r.URL.Path) {
		req.Index = 0 // it never blocks
	}
	req.Follow, req.Stale = q.Has("cached"), q.Has("stale") || q.Has("cached") || q.Has("max_stale")
	for _, name := range []string{"index", "wait", "stale", "max_stale", "cached", "consistent"} {
		q.Del(name)
	}
	req.Query = q.Encode()
	return req, nil
}

// remoteRefusal returns the error for a datacenter that gives no response. Its status is 500, as in
// Consul.
func remoteRefusal(err error) error {
	if errors.Is(err, federation.ErrUnknown) {
		return refuse(http.StatusInternalServerError, api.ReasonBadRequest, err.Error())
	}
	return refuse(http.StatusInternalServerError, api.ReasonUnreachable, err.Error())
}

// ServeForwarded answers a request that another datacenter has sent to this agent's gateway. One
// without a token is anonymous: the default token is for this agent's own clients.
func (s *Server) ServeForwarded(w http.ResponseWriter, r *http.Request) {
	if s.cfg.Tokens != nil && tokenOf(r) == "" {
		r.Header.Set(api.TokenHeader, acl.AnonymousSecret)
	}
	s.ServeHTTP(w, r)
}

// isForPrimary reports whether a request changes a policy, a role or a token that another datacenter owns.
func (s *Server) isForPrimary(r *http.Request) bool {
	f := s.cfg.Federation
	rest, isACL := strings.CutPrefix(r.URL.Path, api.ACLPath)
	if !isACL || isRead(r) || s.cfg.Tokens == nil || f.Primary() == "" || f.Primary() == f.Datacenter() {
		return false
	}
	kind, id, _ := strings.Cut(strings.TrimSuffix(rest, "/clone"), "/")
	var token struct{ Local bool }
	switch {
	case kind != "token":
		return kind == "policy" || kind == "role"
	case id == "":
		peekBody(r, &token)
	default:
		_ = s.cfg.Tokens.View(func(d *acl.Directory) error { // while it fails, the primary decides
			t, _ := d.Token(d.Spelled(id), s.cfg.Tokens.Now())
			// A secret in the place of an ID is refused here. The primary may not know it, and would store it as revoked.
			isSecret := t.Accessor == "" && d.Holder(acl.HashOf(id), s.cfg.Tokens.Now()).Accessor != ""
			token.Local = t.Local || isSecret
			return nil
		})
	}
	return !token.Local
}

// replication says how current the copies from the primary datacenter are.
func (s *Server) replication(w http.ResponseWriter, r *http.Request) error {
	var out api.ACLReplication
	if f := s.cfg.Federation; f != nil && f.Primary() != "" && f.Primary() != f.Datacenter() {
		warnOfLoading(w, s.unloaded())
		state, running := f.CopyState()
		out = api.ACLReplication{
			Enabled: true, Running: running, SourceDatacenter: f.Primary(), ReplicationType: "tokens", LastSuccess: state.Since.UTC(), LastErrorMessage: state.Problem,
		}
		if state.Current {
			out.LastSuccess = time.Now().UTC()
		} else {
			out.LastError = time.Now().UTC()
		}
	}
	return ok(w, out)
}

// ForwardedRights returns what a token of another datacenter may read here. The agent uses it; applications
// do not need it.
func (s *Server) ForwardedRights(secret string) federation.Rights {
	if s.cfg.Tokens == nil {
		if s.cfg.RequireToken {
			return federation.Rights{}
		}
		if s.token.matches(secret) { // it sees the secrets of checks
			return federation.Rights{Revision: "off"}
		}
		return federation.Rights{Revision: "off", View: "all"}
	}
	out := federation.Rights{Revision: s.cfg.Tokens.Revision()}
	grant, err := s.cfg.Tokens.Resolve(cmp.Or(secret, acl.AnonymousSecret))
	switch {
	case !s.cfg.Tokens.Enforces(): // the audit log must see each token
	case err != nil, grant.Accessor == acl.ManagementToken: // a file changes that without a revision
	case s.cfg.RequireToken && grant.Accessor == acl.AnonymousToken:
	case changesAllChecks(grant): // it sees their secrets
	default:
		all, catalog := sha256.Sum256([]byte(grant.ID())), sha256.Sum256([]byte("catalog "+grant.CatalogID()))
		out.View, out.Catalog = hex.EncodeToString(all[:16]), hex.EncodeToString(catalog[:16])
	}
	out.Expires = grant.Expires
	return out
}
