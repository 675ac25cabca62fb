package httpapi

import (
	"net/http"
	"slices"

	"github.com/hearsay-gossip/hearsay"
)

// consulCluster serves what Consul's servers say about their cluster. Here all members are servers.
type consulCluster struct{ *backend }

// peers lists the addresses of all live members, since each of them is what Consul calls a
// server. It needs no token, as at Consul, but then shows only this agent.
func (h *consulCluster) peers(w http.ResponseWriter, r *http.Request) error {
	shown := seen(h.node.Members(), func(m hearsay.Member) bool { return m.Live() && (m.Self || callerOf(r).seesMember(m)) })
	peers := shapes(shown, func(m *hearsay.Member) string { return m.Addr.String() })
	slices.Sort(peers)
	return ok(w, peers)
}

// leader returns the address of this agent. Clients ask for the leader to find out whether
// the cluster works, and every agent can answer all requests.
func (h *consulCluster) leader(w http.ResponseWriter, _ *http.Request) error {
	return ok(w, h.node.Self().Addr.String())
}
