package httpapi

import (
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/audit"
)

// filteredHeader tells the holder of a token that a list lacks entries.
const filteredHeader = "X-Consul-Results-Filtered-By-ACLs"

// attend gives each request its [caller], keeps its rights up to date while it is open, and writes
// the audit log.
//
// When the rights of an open read change, a stream ends, and a blocking query is served again at
// once. A write goes on unless it has lost the right that it needed.
//
// The index does not grow then, as in Consul. There is no index for each token, because clients may pass an entry's
// ModifyIndex as the index to wait on.
func (s *Server) attend(next http.Handler) http.Handler {
	attendsAll := s.cfg.Tokens != nil || s.cfg.Audit != nil || s.cfg.RequireToken
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !attendsAll && tokenOf(r) == "" { // it has no rights that it could lose
			next.ServeHTTP(w, r)
			return
		}
		for s.attempt(w, r, next) {
			maps.DeleteFunc(w.Header(), func(name string, _ []string) bool { return name != "Connection" }) // see closeSpare
			r = r.Clone(r.Context())
			q := r.URL.Query()
			q.Del("index")
			q.Del("hash")
			r.URL.RawQuery = q.Encode()
		}
	})
}

// attempt serves a request. It returns true if that was a read which was interrupted before its
// answer began.
func (s *Server) attempt(w http.ResponseWriter, r *http.Request, next http.Handler) (again bool) {
	c := &caller{server: s, secret: tokenOf(r), reads: isRead(r), diagnoses: diagnoses(r)}
	if s.cfg.Tokens == nil || !s.cfg.Tokens.Enforces() || s.cfg.RequireToken {
		c.unruled = s.authorizeOne(r)
	}
	s.awaitRules(c, r)
	s.awaitToken(c, r)
	ctx, cancel := context.WithCancel(context.WithValue(r.Context(), callerKey{}, c))
	defer cancel()
	c.cancel = cancel
	defer s.callers.enter(c)()
	r = r.WithContext(ctx)
	if !c.reads && r.Body != nil {
		r.Body = &callerBody{r.Body, c}
	}
	out := &callerWriter{caller: c}
	out.gate = gate{w, out}
	next.ServeHTTP(out, r)
	if out.begin(http.StatusOK) != nil {
		return true
	}
	s.record(c, r, out)
	return false
}

// awaitRules gives an agent that has just started a moment to load the rules, if a request cannot be
// decided without them. The times are those of [Server.vouch].
func (s *Server) awaitRules(c *caller, r *http.Request) {
	if s.cfg.Catalog == nil || s.cfg.Catalog.Synced() || !awaitsRules(r) || !c.judge().undecided() {
		return
	}
	from := someFacts
	if e, _, _ := s.table.find(r.Method, r.URL.Path); e != nil {
		from = e.from
	}
	ctx, cancel := context.WithTimeout(r.Context(), loadingWait(from))
	defer cancel()
	s.cfg.Catalog.WaitSynced(ctx)
}

// awaitToken looks for an unknown token in the input that waits, since its writer may not have waited for this agent.
func (s *Server) awaitToken(c *caller, r *http.Request) {
	if s.cfg.Tokens == nil || c.secret == "" || c.diagnoses {
		return
	}
	if _, err := s.cfg.Tokens.Resolve(c.secret); errors.Is(err, acl.ErrNotFound) {
		s.cfg.Tokens.Refresh(r.Context())
	}
}

// judge returns the present standing of the caller's token.
func (c *caller) judge() *standing {
	s := c.server
	if c.diagnoses {
		return &standing{Grant: acl.Grant{Rights: acl.Everything(), Accessor: diagnosisAccessor}, holder: true}
	}
	if s.cfg.Tokens == nil {
		st := &standing{Grant: acl.Grant{Rights: acl.Everything()}}
		if c.secret == "" {
			st.Accessor = acl.AnonymousToken
		} else if s.token.matches(c.secret) {
			st.Accessor = acl.ManagementToken
		}
		return st
	}
	grant, err := s.cfg.Tokens.Resolve(c.secret)
	st := &standing{Grant: grant, err: err, holder: err == nil && c.secret != "" && grant.Accessor != acl.AnonymousToken}
	if errors.Is(err, acl.ErrNotFound) {
		st.err = refuse(http.StatusForbidden, api.ReasonToken, err.Error())
	}
	st.lenient = !s.cfg.Tokens.Enforces() && (st.holder || c.unruled == nil)
	return st
}

// review interrupts the request if its rights have changed in a way that matters to it.
func (c *caller) review() {
	was, now := c.standing.Load(), c.judge()
	same := was.ID() == now.ID() && was.Accessor == now.Accessor && was.lenient == now.lenient
	reliedOnToken := c.server.cfg.RequireToken || was.Accessor == acl.ManagementToken
	lostToken := reliedOnToken && was.Accessor != now.Accessor
	if same || c.reads && was.lenient && now.lenient && !lostToken {
		return
	}
	why := now.err
	if !c.reads {
		c.standing.Store(now)
		if a := c.asked.Load(); a != nil && !now.Allows(*a) {
			why = now.refusal(*a)
		}
		if why == nil || now.lenient {
			return
		}
	}
	c.ended.Store(&why)
	c.cancel()
}

// callers are the open requests.
type callers struct {
	mu   sync.Mutex
	open map[*caller]struct{}
}

// enter judges a caller, and reviews it until leave is called.
func (cs *callers) enter(c *caller) (leave func()) {
	var changed <-chan struct{}
	if store := c.server.cfg.Tokens; store != nil {
		_, changed = store.Changed()
	}
	st := c.judge()
	c.standing.Store(st)
	cs.mu.Lock()
	cs.open[c] = struct{}{}
	cs.mu.Unlock()
	select {
	case <-changed: // follow may have missed this caller
		c.review()
	default:
	}
	var expiry *time.Timer
	if !st.Expires.IsZero() {
		expiry = time.AfterFunc(st.Expires.Sub(c.server.cfg.Tokens.Now())+time.Millisecond, c.review)
	}
	return func() {
		if expiry != nil {
			expiry.Stop()
		}
		cs.mu.Lock()
		defer cs.mu.Unlock()
		delete(cs.open, c)
	}
}

// follow reviews all callers after each change of policies and tokens, until ctx ends.
func (cs *callers) follow(ctx context.Context, changed func() (uint64, <-chan struct{})) {
	for {
		_, next := changed()
		cs.review()
		select {
		case <-next:
		case <-ctx.Done():
			return
		}
	}
}

func (cs *callers) review() {
	cs.mu.Lock()
	all := slices.Collect(maps.Keys(cs.open))
	cs.mu.Unlock()
	for _, c := range all {
		c.review()
	}
}

// callerBody fails once its request is interrupted, so that a slow body does not outlast a token.
type callerBody struct {
	io.ReadCloser
	caller *caller
}

// Read implements io.Reader.
func (b *callerBody) Read(into []byte) (int, error) {
	n, err := b.ReadCloser.Read(into)
	if why := b.caller.ended.Load(); why != nil {
		return 0, *why
	}
	return n, err
}

// callerWriter drops the answer to a read that was interrupted before the answer began.
type callerWriter struct {
	gate
	caller *caller
	status int // 0 until the answer begins
}

// begin implements [gatekeeper].
func (w *callerWriter) begin(status int) error {
	c := w.caller
	if w.status != 0 {
		return nil
	}
	if c.reads {
		c.review() // the write that has woken the read may have changed its rights, and follow may come later
		if c.ended.Load() != nil {
			return context.Canceled
		}
	}
	w.status = status
	if st := c.standing.Load(); c.missed.Load() != nil && st.holder && !st.lenient && status != http.StatusForbidden && c.reads {
		w.Header().Set(filteredHeader, "true")
	}
	return nil
}

// record writes the line of the audit log for a request, if it was a write or was refused.
func (s *Server) record(c *caller, r *http.Request, out *callerWriter) {
	st, missed := c.standing.Load(), c.missed.Load()
	reason := api.Reason(out.Header().Get(api.ReasonHeader))
	var outcome audit.Outcome
	switch {
	case out.status == http.StatusUnauthorized || out.status == http.StatusForbidden || out.status == http.StatusMisdirectedRequest,
		st.err != nil && !st.lenient && c.looked.Load():
		outcome = audit.Denied
	case st.lenient && (missed != nil || st.err != nil && c.looked.Load()):
		outcome = audit.WouldDeny
	case c.reads:
		return
	case out.status >= http.StatusBadRequest:
		outcome = audit.Failed
	default:
		outcome = audit.Allowed
	}
	e := audit.Entry{
		Accessor: acl.NameOf(st.Accessor), Client: clientOf(r), Method: r.Method[:min(len(r.Method), 16)], Path: auditedPath(r.URL.Path),
		Outcome: outcome, Status: out.status, Reason: string(reason),
	}
	about := c.asked.Load()
	if missed != nil && (outcome == audit.WouldDeny || outcome == audit.Denied) {
		about, e.Reason = missed, "lacks "+missed.Level.String()
	}
	if about != nil {
		e.Object = about.Object()
	}
	if object := c.object.Load(); object != nil {
		e.Object = *object
	}
	if st.err != nil && c.looked.Load() {
		e.Reason = st.err.Error()
	}
	s.cfg.Audit.Write(&e)
}

func clientOf(r *http.Request) string {
	if onSocket(r) {
		return "unix"
	}
	return r.RemoteAddr
}

// auditedPath returns a path for the audit log. It cuts those for tokens, where clients put secrets:
// old ones by design, others by mistake. It also leaves out the key of a map, which may be a secret such as a session ID.
func auditedPath(path string) string {
	const most = 1024
	if strings.HasPrefix(path, api.ACLPath) {
		path = endpointOf(path)
	}
	if before, _, hasKey := strings.Cut(path, "/keys/"); hasKey && strings.HasPrefix(path, api.MapsPath) {
		path = before + "/keys/"
	}
	return path[:min(len(path), most)]
}
