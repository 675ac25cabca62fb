package httpapi

import (
	"net/http"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/federation"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
)

// The definition of an external node's check may have secrets. Tools such as Terraform compare it with what they have
// written, so a reader who may change the check gets all of it. Other readers get it without the secrets. Those are removed
// before a filter runs, because a filter could otherwise test guesses.

// writeScope says which checks of external nodes the client of a request may change.
type writeScope uint8

const (
	writesNothing writeScope = iota
	writesByRules            // those that the rules of its token allow
	writesAll
)

// writeScopeOf returns the scope that the client of a read would have in a write; see [Server.authorize].
//
// Other datacenters share a response among the tokens that may read the same services. A token of theirs therefore has
// a scope only if it may change all checks, and [Server.ForwardedRights] keeps such a token apart from the others.
func (s *Server) writeScopeOf(r *http.Request) writeScope {
	if diagnoses(r) {
		return writesNothing
	}
	rules := s.cfg.Tokens
	switch {
	case rules != nil && rules.Enforces() && federation.IsForwarded(r):
		if changesAllChecks(callerOf(r).standing.Load().Grant) {
			return writesAll
		}
		return writesNothing
	case rules != nil && rules.Enforces():
		return writesByRules
	case s.mayWriteWithoutRules(r):
		return writesAll
	case rules == nil:
		return writesNothing
	case callerOf(r).standing.Load().holder: // rules are only logged
		return writesAll
	}
	return writesByRules
}

func changesAllChecks(g acl.Grant) bool {
	return g.Allows(acl.Access{Resource: acl.Service, Level: acl.Write, Below: true}) &&
		g.Allows(acl.Access{Resource: acl.Node, Level: acl.Write, Below: true})
}

// mayWriteWithoutRules reports whether [Server.authorizeOne] would accept a write from the client of a request.
func (s *Server) mayWriteWithoutRules(r *http.Request) bool {
	isTrusted := comesFrom(r, s.cfg.WriteNetworks) || (!s.token.isSet() && sameHost(r))
	return (isTrusted && !s.cfg.RequireToken) || s.token.matches(tokenOf(r))
}

// checkReader shows checks as the client of one request may see them.
type checkReader struct {
	caller *caller
	scope  writeScope
}

// hides reports whether a check has secrets that the client must not see.
func (c checkReader) hides(k *catalog.Check) bool {
	if k.Declared == nil || c.scope == writesAll || !hasSecrets(k.Declared) {
		return false
	}
	change := acl.Access{Resource: acl.Service, Level: acl.Write, Name: k.ServiceName}
	if k.ServiceID == "" {
		change = acl.Access{Resource: acl.Node, Level: acl.Write, Name: k.Node}
	}
	return c.scope == writesNothing || !c.caller.has(change)
}

// checks returns a list without those secrets. It changes neither the list nor its checks, which are shared.
func (c checkReader) checks(all []*catalog.Check) []*catalog.Check {
	if !slices.ContainsFunc(all, c.hides) {
		return all
	}
	all = slices.Clone(all)
	for i, k := range all {
		if c.hides(k) {
			all[i] = new(*k)
			all[i].Declared = withoutSecrets(k.Declared)
		}
	}
	return all
}

// instance returns an instance without those secrets.
func (c checkReader) instance(i *catalog.Instance) catalog.Instance {
	shown := *i
	shown.Checks = c.checks(i.Checks)
	return shown
}

// externalNodes is a set of the names of external nodes.
type externalNodes map[string]bool

// nodesWithHiddenSecrets returns the nodes that a backup must leave out for the client of a request. To leave out
// only their checks would make their services pass after a restore.
func (b *backend) nodesWithHiddenSecrets(r *http.Request) externalNodes {
	reader := checkReader{callerOf(r), b.writeScope(r)}
	if reader.scope == writesAll || b.cfg.Catalog == nil {
		return nil
	}
	nodes := make(externalNodes)
	checks, _ := b.catalogue.Checks()
	for _, k := range checks {
		if reader.hides(k) {
			nodes[k.Node] = true
		}
	}
	return nodes
}

// hasKey reports whether a key of the KV store belongs to one of the nodes.
func (n externalNodes) hasKey(key string) bool {
	key, isBelow := strings.CutPrefix(key, catalog.ExternalPrefix+"/")
	if !isBelow || !services.IsExternalKey(key) {
		return false
	}
	name, _ := services.ExternalOf(key)
	return n[name]
}

// hasSecrets reports whether a definition has anything that [withoutSecrets] removes.
func hasSecrets(d *catalog.Definition) bool {
	return len(d.Header) > 0 || d.Body != "" || plaintext.PublicURL(d.HTTP) != d.HTTP
}

// withoutSecrets returns a copy of a definition without its headers, its body, and the user and the query of its URL.
func withoutSecrets(d *catalog.Definition) *catalog.Definition {
	public := *d
	public.HTTP = plaintext.PublicURL(d.HTTP)
	public.Header = nil
	public.Body = ""
	return &public
}
