package httpapi

import (
	"net/http"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
)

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
