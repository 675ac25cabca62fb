package etcd

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
)

const delayedSession = `{"TTL":"5m","LockDelay":"1m"}`

// refusing returns the URL of a proxy for a cluster. Each request below a path counts down, and the one that reaches 0 is refused.
func refusing(t *testing.T, c *Cluster, path string, countdown *atomic.Int32) string {
	target, err := url.Parse(c.URLs()[0])
	if err != nil {
		t.Fatal(err)
	}
	forward := httputil.NewSingleHostReverseProxy(target)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, path) && countdown.Add(-1) == 0 {
			http.Error(w, `{"error":"etcdserver: permission denied","message":"etcdserver: permission denied","code":7}`, http.StatusForbidden)
			return
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL
}

// eachRefusal calls try with 1, 2 and so on, until try has sent fewer requests than that after setting the countdown to it.
func eachRefusal(countdown *atomic.Int32, try func(nth int32)) {
	for nth := int32(1); countdown.Swap(0) <= 0; nth++ {
		try(nth)
	}
}

func TestLockDelaySurvivesAnErrorWhileTheLockIsFreed(t *testing.T) {
	c := cluster(t, Options{})
	var countdown atomic.Int32
	a, direct := start(t, config("a", []string{refusing(t, c, "/", &countdown)})), start(t, config("direct", c.URLs()))
	rival := direct.session(`{"TTL":"24h"}`)
	eachRefusal(&countdown, func(nth int32) {
		for attempt := range 5 { // now and then the refusal hits a request that the agent makes in the background
			key := fmt.Sprint("kv/l/", nth, "-", attempt)
			direct.want("PUT "+key+"?acquire="+direct.session(delayedSession), "", yes)
			revokeUpTo(c, 3600)
			countdown.Store(nth)
			_, err := a.try("GET "+key, "", "^500")
			direct.want("PUT "+key+"?acquire="+rival, "", no)
			if err == nil || countdown.Load() > 0 {
				return
			}
		}
		t.Errorf("a read does not fail if etcd refuses its request %d", nth)
	})
}

func TestRenewalFailsUnlessItRenewsEachLease(t *testing.T) {
	c := cluster(t, Options{})
	var countdown atomic.Int32
	a := start(t, config("a", []string{refusing(t, c, "/v3/lease/keepalive", &countdown)}))
	session := a.session(delayedSession)
	refused := 0
	eachRefusal(&countdown, func(nth int32) {
		countdown.Store(nth)
		if _, err := a.try("PUT session/renew/"+session, "", "^200"); err != nil {
			refused++
		}
	})
	if refused < 3 {
		t.Errorf("%d renewals have failed, want one for each of three leases", refused)
	}
}

func TestSessionOfAnEarlierReleaseGetsAStopwatchWhenItIsRenewed(t *testing.T) {
	c := cluster(t, Options{})
	a := start(t, config("a", c.URLs()))
	rival, holder := a.session(`{"TTL":"24h"}`), a.session(delayedSession)
	a.want("PUT kv/l/k?acquire="+holder, "", yes)
	c.Call("lease/revoke", Object{"ID": rowsOf(c, "hearsay/t/"+holder)[0].Lease})
	a.want("PUT session/renew/"+holder, "", "^200")
	revokeUpTo(c, 3600)
	a.want("PUT kv/l/k?acquire="+rival, "", no)
}

func TestLockWithADamagedStopwatchIsNotFreed(t *testing.T) {
	c := cluster(t, Options{})
	a := start(t, config("a", c.URLs()))
	rival, holder := a.session(`{"TTL":"24h"}`), a.session(delayedSession)
	a.want("PUT kv/l/k?acquire="+holder, "", yes)
	c.Call("kv/put", Object{"key": []byte("hearsay/t/" + holder), "value": []byte("{")})
	revokeUpTo(c, 3600)
	a.want("PUT kv/l/k?acquire="+rival, "", "^500.*damaged")
}

func TestLockIsFreeOnceItsStopwatchShowsTheEndOfTheDelay(t *testing.T) {
	c := cluster(t, Options{})
	a := start(t, config("a", c.URLs()))
	rival, holder := a.session(`{"TTL":"24h"}`), a.session(delayedSession)
	a.want("PUT kv/l/k?acquire="+holder, "", yes)
	revokeUpTo(c, 3600)
	stopwatch := rowsOf(c, "hearsay/t/"+holder)[0]
	lease := c.Call("lease/grant", Object{"TTL": 3000})["ID"] // as if it had run for 16 minutes
	c.Call("kv/put", Object{"key": []byte(stopwatch.Key), "value": []byte(stopwatch.Value), "lease": lease})
	a.want("PUT kv/l/k?acquire="+rival, "", yes)
}

// Together the values are more than etcd takes in one request.
func TestLargeValuesOfAnExpiredSessionAreFreed(t *testing.T) {
	c := cluster(t, Options{})
	a := start(t, config("a", c.URLs()))
	holder := a.session(delayedSession)
	for i := range 5 {
		a.want(fmt.Sprint("PUT kv/l/", i, "?acquire=", holder), strings.Repeat("v", 400_000), yes)
	}
	revokeUpTo(c, 3600)
	if r := a.want("GET kv/l/?recurse", "", "^200"); strings.Contains(r.body, holder) {
		t.Error("the session still holds a key")
	}
}
