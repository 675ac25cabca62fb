package federation

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/federation/watch"
)

func TestATokenThatExpiresLeavesASharedWatch(t *testing.T) {
	withWatches(t, func(t *testing.T, ws *stage, f *far) {
		f.revision = "1"
		f.views = map[string]string{"first": "same", "brief": "same", "last": "same"}
		expires := time.Now().Add(10 * time.Second)
		ws.next = func(ctx context.Context, c *watch.Call, arriving func()) (*Response, error) {
			if c.Token == "brief" && !time.Now().Before(expires) {
				c.Token = "unknown"
			}
			resp, err := f.do(ctx, c, arriving)
			if c.Token == "brief" {
				resp.Rights.Expires = expires
			}
			return resp, err
		}
		var brief <-chan result
		for _, token := range []string{"first", "last", "brief"} {
			brief = begin(t, ws, Request{Index: 100, Token: token})
			synctest.Wait()
		}
		if r := <-brief; r.err != nil || r.Status != http.StatusForbidden || !time.Now().Equal(expires) {
			t.Errorf("%v after the expiry: %+v, %v", time.Since(expires), r.Response, r.err)
		}
	})
}

func TestAKeptResultIsNotCurrentOnceItsTokenHasOtherRights(t *testing.T) {
	withWatches(t, func(t *testing.T, ws *stage, _ *far) {
		var view atomic.Value
		view.Store("reads services")
		ws.view = func(string) string { return view.Load().(string) }
		_, current, err := ws.read(t.Context(), Request{Method: http.MethodGet, Token: "t", Follow: true})
		if err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		_, before := current()
		view.Store("revoked")
		if _, after := current(); !before || after {
			t.Errorf("current before the revocation: %t, after it: %t", before, after)
		}
	})
}
