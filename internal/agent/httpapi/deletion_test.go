package httpapi

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/deferred"
	"github.com/hearsay-gossip/hearsay/internal/agent/records"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

func TestADeletionAtAnAgentThatIsCutOffRemovesWhatItLacks(t *testing.T) {
	testsize.Medium(t)
	for _, request := range []string{"DELETE /v1/kv/flag/a", "DELETE /v1/kv/flag/?recurse"} {
		for _, c := range []struct {
			after  time.Duration
			healed bool // just before the deletion
		}{{200 * time.Millisecond, false}, {2 * time.Second, true}, {time.Minute, false}} {
			t.Run(fmt.Sprint(request, c), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					var cut atomic.Bool
					all := threeAgents(t, &cut)
					go deferred.Follow(t.Context(), all[2].node)
					time.Sleep(10 * time.Second)
					cut.Store(true)
					timed(t, all[0], "PUT /v1/kv/flag/a", "on")
					time.Sleep(c.after)
					cut.Store(!c.healed)
					if w, _, took := timed(t, all[2], request, ""); w.Code != http.StatusOK || took > time.Second {
						t.Fatalf("%d after %v: %s", w.Code, took, w.Body)
					}
					time.Sleep(time.Millisecond) // the resolution of the clocks that order writes
					timed(t, all[0], "PUT /v1/kv/flag/later", "on")
					cut.Store(false)
					time.Sleep(time.Minute)
					for i, s := range all {
						if w, _, _ := timed(t, s, "GET /v1/kv/flag/?keys", ""); w.Body.String() != `["flag/later"]`+"\n" {
							t.Errorf("agent %d has %s", i, w.Body)
						}
					}
					for record := range records.Deletions.Facts(all[2].node).All() {
						t.Errorf("the deletion is still stored: %s", record.Value)
					}
				})
			})
		}
	}
}

func TestADeletionOfNothingMovesNoIndexInAHealthyCluster(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, all []simulated) {
		all[0].ask(200, "PUT /v1/kv/other v")
		indexes := func() string {
			return all[1].ask(404, "GET /v1/kv/k").Header().Get("X-Consul-Index") + " " + all[1].ask(200, "GET /v1/kv/?recurse").Header().Get("X-Consul-Index")
		}
		before := indexes()
		for _, request := range []string{"DELETE /v1/kv/k", "DELETE /v1/kv/k?recurse"} {
			all[0].ask(200, request)
			time.Sleep(time.Minute) // for the cleanup
			if after := indexes(); after != before {
				t.Errorf("%s: the indexes %s become %s", request, before, after)
			}
		}
	})
}
