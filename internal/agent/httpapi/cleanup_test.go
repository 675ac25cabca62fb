package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// follow repeats a request until ctx ends, as a blocking query if the response has an index. It returns the bodies.
func (s simulated) follow(ctx context.Context, path string) (bodies []string) {
	for index := ""; ctx.Err() == nil; {
		r, w := httptest.NewRequestWithContext(ctx, http.MethodGet, "http://localhost"+path+index, nil), httptest.NewRecorder()
		r.RemoteAddr = "127.0.0.1:1"
		s.server.ServeHTTP(w, r)
		bodies, index = append(bodies, w.Body.String()), "&wait=10m&index="+w.Header().Get("X-Consul-Index")
	}
	return bodies
}

func TestReadersGetOneChangeForEachWriteAndExpiry(t *testing.T) {
	testsize.Medium(t)
	for _, c := range []struct{ size, dead int }{{1, 0}, {3, 0}, {3, 1}} {
		t.Run(fmt.Sprintf("%d agents, %d dead", c.size, c.dead), func(t *testing.T) {
			inCluster(t, c.size, func(t *testing.T, all []simulated) {
				if c.dead > 0 {
					check(t, all[1].node.Close())
				}
				facts, reader := all[0].node.Facts("job"), all[c.size-1]
				_, err := facts.Put(t.Context(), "lasting", "")
				check(t, err)
				time.Sleep(time.Minute)

				ctx, cancel := context.WithCancel(t.Context())
				var stream, otherStream, queries, otherQueries []string
				var readers sync.WaitGroup
				readers.Go(func() { stream = reader.follow(ctx, api.Prefix+"watch?prefix=job/") })
				readers.Go(func() { otherStream = reader.follow(ctx, api.Prefix+"watch?prefix=other/") })
				readers.Go(func() { queries = reader.follow(ctx, "/v1/kv/job/?recurse") })
				readers.Go(func() { otherQueries = reader.follow(ctx, "/v1/kv/other/?recurse") })
				const writes = 12
				for i := range writes {
					time.Sleep(10 * time.Second)
					_, err := facts.On(hearsay.Terms{TTL: 25 * time.Second}).Put(ctx, fmt.Sprint(i), "")
					check(t, err)
				}
				synctest.Sleep(3 * time.Minute)
				cancel()
				readers.Wait()

				for kind, want := range map[string][2]int{"resync": {1, 1}, "set": {1 + writes, 0}, "expired": {writes, 0}, "deleted": {}} {
					kindOf := `"kind":"` + kind + `"`
					if got := [2]int{strings.Count(stream[0], kindOf), strings.Count(otherStream[0], kindOf)}; got != want {
						t.Errorf("the streams of the prefix and of another prefix have %v changes of the kind %s, want %v", got, kind, want)
					}
				}
				// The first and the last response are for no change.
				if got := [2]int{len(queries) - 2, len(otherQueries) - 2}; got != [2]int{2 * writes, 0} {
					t.Errorf("blocking queries of the prefix and of another prefix returned %v times for %d writes", got, writes)
				}
			})
		})
	}
}
