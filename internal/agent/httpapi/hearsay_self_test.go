package httpapi

import (
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// loadsDuringReady is an agent whose first sync ends while Ready waits for it.
type loadsDuringReady struct {
	*fake
	loaded atomic.Bool
}

func (a *loadsDuringReady) Ready() error {
	a.loaded.Store(true)
	return nil
}

func (a *loadsDuringReady) Describe() api.Info {
	if a.loaded.Load() {
		return api.Info{Cluster: "after the sync"}
	}
	return api.Info{Cluster: "before the sync"}
}

func TestInfoOfAReadyAgentIsFromAfterItsSync(t *testing.T) {
	f := newFake()
	_, addr := start(t, f, func(cfg *Config) { cfg.Agent = &loadsDuringReady{fake: f} })
	request{method: http.MethodGet, path: "/v1/hearsay/self", status: http.StatusOK, want: "after the sync"}.do(t, addr)
}
