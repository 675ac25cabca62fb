package dns

import (
	"net/netip"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/audit"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
)

// viewer is the client of one query, with the rights of the default token. A nil viewer sees all.
type viewer struct {
	server *Server
	client netip.AddrPort
	grant  acl.Grant
	err    error // the token is unknown, or rules are not loaded
}

func (s *Server) viewerOf(client netip.AddrPort) *viewer {
	if s.cfg.Tokens == nil {
		return nil
	}
	v := &viewer{server: s, client: client}
	v.grant, v.err = s.cfg.Tokens.Resolve("")
	return v
}

// id is equal for viewers who get the same answers. Answers are kept by it.
func (v *viewer) id() string {
	if v == nil {
		return ""
	}
	return v.grant.ID()
}

// fails reports whether the answer must be SERVFAIL. NXDOMAIN would make clients drop their servers.
func (v *viewer) fails() bool { return v != nil && v.err != nil && !v.passes("", v.err.Error()) }

// sees reports whether an answer may show an object. Rules apply to its name as it was registered.
func (v *viewer) sees(resource acl.Resource, name string) bool {
	if v == nil || v.err != nil || v.grant.Reads(resource, name) { // see fails
		return true
	}
	return v.passes(acl.Access{Resource: resource, Name: name}.Object(), "lacks read")
}

func (v *viewer) seesInstance(i *catalog.Instance) bool {
	return v.sees(acl.Service, i.Service.Name) && v.sees(acl.Node, i.Node.Name)
}

// passes logs what no rule allows, and reports whether it is shown all the same.
func (v *viewer) passes(object, reason string) bool {
	cfg := &v.server.cfg
	outcome := audit.WouldDeny
	if cfg.Tokens.Enforces() {
		outcome = audit.Denied
	}
	if cfg.Audit != nil && v.server.hidden.isNews(object) {
		cfg.Audit.Write(&audit.Entry{
			Accessor: acl.NameOf(v.grant.Accessor), Client: v.client.String(), Method: "DNS", Object: object, Outcome: outcome, Reason: reason,
		})
	}
	return outcome == audit.WouldDeny
}

// An object is logged once in hiddenPeriod, and at most hiddenMax objects are: resolvers ask
// thousands of times a second.
const (
	hiddenPeriod = time.Minute
	hiddenMax    = 1024
)

// hiddenLog has the objects that were logged lately. It is safe for concurrent use.
type hiddenLog struct {
	mu      sync.Mutex
	until   time.Time
	objects map[string]bool
}

func (h *hiddenLog) isNews(object string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if now := time.Now(); now.After(h.until) {
		h.until, h.objects = now.Add(hiddenPeriod), make(map[string]bool)
	}
	if h.objects[object] || len(h.objects) == hiddenMax {
		return false
	}
	h.objects[object] = true
	return true
}
