package httpapi

import (
	"net/http"
	"slices"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/shapes"
)

// consulCluster serves what Consul's servers say about their cluster. Here all members are servers.
type consulCluster struct{ *backend }

// peers lists the addresses of all live members, since each of them is what Consul calls a
// server. It needs no token, as at Consul, but then shows only this agent.
func (h *consulCluster) peers(w http.ResponseWriter, r *http.Request) error {
	shown := seen(h.node.Members(), func(m hearsay.Member) bool { return m.Live() && (m.Self || callerOf(r).seesMember(m)) })
	peers := shapes.Each(shown, func(m *hearsay.Member) string { return m.Addr.String() })
	slices.Sort(peers)
	return ok(w, peers)
}

// leader returns the address of this agent, or nothing while the agent is not ready. Clients wait for a leader to
// find out whether the cluster works, and every ready agent can answer all requests.
func (h *consulCluster) leader(w http.ResponseWriter, _ *http.Request) error {
	if h.agent.Ready() != nil {
		return ok(w, "")
	}
	return ok(w, h.node.Self().Addr.String())
}

// keyring lists the fingerprints of the ring keys. No endpoint returns a key.
func (h *consulCluster) keyring(w http.ResponseWriter, _ *http.Request) error {
	live := len(seen(h.node.Members(), func(m hearsay.Member) bool { return m.Live() }))
	ring := api.Keyring{Datacenter: h.datacenterNames()[0], Messages: map[string]string{}, Keys: map[string]int{}, PrimaryKeys: map[string]int{}, NumNodes: live}
	if h.cfg.Keys != nil {
		for _, m := range h.cfg.Keys.Status().Members {
			for i, id := range m.Keys {
				ring.Keys[id.String()]++
				if i == 0 {
					ring.PrimaryKeys[id.String()]++
				}
			}
		}
	}
	return ok(w, []api.Keyring{ring})
}

// changeKeyring refuses to take keys over HTTP.
func changeKeyring(w http.ResponseWriter, _ *http.Request) error {
	w.Header().Set(unsupportedHeader, "keyring")
	return refuse(http.StatusNotImplemented, api.ReasonNotFound, "keys are never sent over HTTP: replace them with hearsay keys")
}
