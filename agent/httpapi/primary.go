package httpapi

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/federation"
)

// copyWait is how long a write that the primary datacenter has made waits for its copy, so that a new token
// works where it was asked for.
const copyWait = time.Second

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

// awaitCopy returns a function that waits a moment for a change of the policies and tokens, if a request
// is for the primary datacenter.
func (s *Server) awaitCopy(dc string, r *http.Request) func() {
	if dc != s.cfg.Federation.Primary() || s.cfg.Tokens == nil || isRead(r) || !strings.HasPrefix(r.URL.Path, api.ACLPath) {
		return func() {}
	}
	_, changed := s.cfg.Tokens.Changed()
	return func() {
		select {
		case <-changed:
		case <-time.After(copyWait):
		}
	}
}

// replication says how current the copies from the primary datacenter are.
func (s *Server) replication(w http.ResponseWriter, r *http.Request) error {
	var out api.ACLReplication
	if f := s.cfg.Federation; f != nil && f.Primary() != "" && f.Primary() != f.Datacenter() {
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
	return answerPretty(w, r.URL.Query().Has("pretty"), out)
}

// ForwardedRights returns what a token of another datacenter may read here. The agent uses it; applications
// do not need it.
func (s *Server) ForwardedRights(secret string) federation.Rights {
	if s.cfg.Tokens == nil {
		if s.cfg.RequireToken {
			return federation.Rights{}
		}
		return federation.Rights{Revision: "off", View: "all"}
	}
	out := federation.Rights{Revision: s.cfg.Tokens.Revision()}
	grant, err := s.cfg.Tokens.Resolve(cmp.Or(secret, acl.AnonymousSecret))
	switch {
	case !s.cfg.Tokens.Enforces(): // the audit log must see each token
	case err != nil, grant.Accessor == acl.ManagementToken: // a file changes that without a revision
	case s.cfg.RequireToken && grant.Accessor == acl.AnonymousToken:
	default:
		all, catalog := sha256.Sum256([]byte(grant.ID())), sha256.Sum256([]byte("catalog "+grant.CatalogID()))
		out.View, out.Catalog = hex.EncodeToString(all[:16]), hex.EncodeToString(catalog[:16])
	}
	out.Expires = grant.Expires
	return out
}
