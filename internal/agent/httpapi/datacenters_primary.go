package httpapi

import (
	"context"
	"encoding/json"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
)

// copyWait is how long a write that the primary datacenter has made waits for its copy. A copy takes two round trips,
// and may have to wait for the copy before it.
const copyWait = 3 * time.Second

// awaitCopy waits until a write of a policy, a role or a token is in effect at this agent, so that a token works where it
// was asked for. The primary datacenter has made the write, and has responded with body. If the wait runs out, it warns.
func (s *Server) awaitCopy(w http.ResponseWriter, r *http.Request, body []byte) {
	store := s.cfg.Tokens
	rest, isACL := strings.CutPrefix(r.URL.Path, api.ACLPath)
	if store == nil || !isACL {
		return
	}
	var written writtenRecord
	if r.Method != http.MethodDelete {
		if err := json.Unmarshal(body, &written); err != nil || written.Local { // a local token is never copied
			return
		}
	}
	isCopied := func(d *acl.Directory) (bool, error) {
		if r.Method == http.MethodDelete {
			return d.Revoked(d.Spelled(path.Base(rest))), nil
		}
		return written.isIn(d, store.Now()), nil
	}
	// A write may end its own request, by revoking that request's token. It still gets a response.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), copyWait)
	defer cancel()
	for {
		_, changed := store.Changed()
		if copied, _ := tokens.Read(store, isCopied); copied { // it fails while the agent is not loaded
			return
		}
		if ctx.Err() != nil {
			addProblem(w, "the primary datacenter has made the change, but its copy has not reached this agent within "+copyWait.String()+"; see /v1/acl/replication")
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// writtenRecord is the response to the write of a policy, a role or a token.
type writtenRecord struct {
	api.ACLToken
	ID string // of a policy or a role
}

// isIn reports whether a directory has this version of the record or a later one, and all that it gets rights from.
func (rec *writtenRecord) isIn(d *acl.Directory, now time.Time) bool {
	id := rec.ID + rec.AccessorID
	if d.Revoked(id) {
		return true
	}
	var changed uint64 // a lookup fails if there is no copy, which leaves 0
	if kind := d.KindOf(id); kind == acl.PolicyKey || kind == acl.RoleKey {
		p, _ := d.Policy(kind, id)
		changed = p.Changed
	} else {
		t, _ := d.Token(id, now)
		changed = t.Changed
	}
	isMissing := func(l api.ACLLink) bool { return d.KindOf(l.ID) == "" && !d.Revoked(l.ID) && !acl.IsBuiltIn(l.ID) }
	return changed >= rec.ModifyIndex && !slices.ContainsFunc(slices.Concat(rec.Policies, rec.Roles), isMissing)
}
