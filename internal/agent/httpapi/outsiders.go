package httpapi

import (
	"context"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/federation"
)

// While rules are not enforced, an outsider is a client on another host that has no token, and that no setting trusts.
// It may discover services and watch over the cluster, but it may not read what applications store or send.

const (
	livePath   = api.Prefix + "live"
	eventsPath = api.Prefix + "events"
)

// publicPaths are those of the endpoints that outsiders may read. Any other endpoint is closed to them. A path that ends
// with a slash stands for all endpoints below it.
var publicPaths = []string{
	// Services and their health.
	"/v1/catalog/", "/v1/health/", "/v1/query/{name}/execute",
	"/v1/agent/services", "/v1/agent/service/", "/v1/agent/checks", "/v1/agent/health/",
	api.Prefix + "services", api.Prefix + "services/", api.Prefix + "checks/since", targetsPath,
	// Members, whose metadata is in the catalog too.
	"/v1/status/", "/v1/coordinate/", "/v1/agent/members",
	api.Prefix + "members", api.Prefix + "members/", api.Prefix + "discovery", api.Prefix + "meta", api.Prefix + "meta/", api.Prefix + "meta-of/",
	// Diagnostics. The live stream has no messages for outsiders.
	"/metrics", "/v1/agent/metrics", "/v1/agent/self", "/v1/agent/version", api.Prefix + "openapi.json",
	api.Prefix + "self", api.Prefix + "problems", api.Prefix + "stats", api.Prefix + "lag", livePath,
	api.Prefix + "explain/", api.Prefix + "rtt/", api.Prefix + "reach",
	// The status of maps, and not their keys.
	api.Prefix + "maps", api.Prefix + "maps/{name}", api.Prefix + "maps/{name}/locate",
	// These need a rule in any mode. If rules are off they only say so, which is how clients find that out.
	api.ACLPath,
}

// isPublic reports whether outsiders may make a request that reads.
func (s *Server) isPublic(r *http.Request) bool {
	if strings.HasPrefix(r.URL.Path, api.KVPath) {
		return false
	}
	e := s.endpointOf(r)
	if e == nil { // the answer says that there is none, unless another datacenter gives it
		return !s.leavesDatacenter(r)
	}
	if e.path == eventsPath {
		wanted, err := choiceOf(nil, r)
		return err == nil && !wanted.wants(api.KindMessage)
	}
	return slices.ContainsFunc(publicPaths, func(path string) bool {
		return e.path == path || (strings.HasSuffix(path, "/") && strings.HasPrefix(e.path, path))
	})
}

// endpointOf returns the endpoint of a request, unless that is for a key; nil if there is none.
func (s *Server) endpointOf(r *http.Request) *endpoint {
	if e, _, _ := s.table.find(r.Method, r.URL.Path); e != nil {
		return e
	}
	_, pattern := s.mux.Handler(r)
	return s.patterns[pattern]
}

// comesFrom reports whether a request is from another host in one of some networks. This host never counts, since a
// token is what keeps out the clients of a proxy here.
func comesFrom(r *http.Request, networks []netip.Prefix) bool {
	if len(networks) == 0 || sameHost(r) {
		return false
	}
	client, _ := netip.ParseAddrPort(r.RemoteAddr) // zero for another datacenter
	return slices.ContainsFunc(networks, func(p netip.Prefix) bool { return p.Contains(client.Addr().Unmap().WithZone("")) })
}

// isOutsider reports whether a request is from an outsider. What another datacenter may read is up to its link.
func (s *Server) isOutsider(r *http.Request) bool {
	if sameHost(r) || federation.IsForwarded(r) || comesFrom(r, s.cfg.ReadNetworks) || comesFrom(r, s.cfg.WriteNetworks) {
		return false
	}
	return !s.token.matches(tokenOf(r))
}

// isClosedTo reports whether a request is the read of an outsider that needs a token.
func (s *Server) isClosedTo(r *http.Request) bool {
	return isRead(r) && !isOpen(r) && s.isOutsider(r) && !s.isPublic(r)
}

// refuseOutsider says how a client on another host gets access. denied is the status for a missing token.
func (s *Server) refuseOutsider(denied int) error {
	const rule = "Permission denied: without a token, other hosts may read only services, members and metrics: "
	const networks = "add the client's network to http-read-networks"
	if s.token.isSet() || s.cfg.Tokens != nil {
		return refuse(denied, api.ReasonToken, rule+"send a valid token, or "+networks)
	}
	return refuse(http.StatusForbidden, api.ReasonRemoteWrite, rule+"give the agent a token-file and send that token, or "+networks)
}

// outsiderKey marks the context of an outsider's request for the live stream.
type outsiderKey struct{}

// markOutsider returns a request for the live stream in which [hidesMessages] finds whether it is from an outsider.
func (s *Server) markOutsider(r *http.Request) *http.Request {
	if !s.isOutsider(r) {
		return r
	}
	if rules := s.cfg.Tokens; rules != nil && (rules.Enforces() || callerOf(r).standing.Load().holder) {
		return r
	}
	return r.WithContext(context.WithValue(r.Context(), outsiderKey{}, true))
}

func hidesMessages(r *http.Request) bool { return r.Context().Value(outsiderKey{}) != nil }
