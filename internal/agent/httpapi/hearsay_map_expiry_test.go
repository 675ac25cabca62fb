package httpapi

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/agent/maps"
)

func TestAConditionalPutKeepsTheExpiryUnlessATTLIsNamed(t *testing.T) {
	const old, never = 10 * time.Minute, time.Duration(0)
	for ofMap, cases := range map[time.Duration]map[client.MapTerms]time.Duration{
		0:         {{}: never, {IfMatch: "*"}: old, {IfMatch: "*", TTL: time.Minute}: time.Minute, {IfMatch: "*", TTL: client.Forever}: never},
		time.Hour: {{}: time.Hour, {IfMatch: "*"}: time.Hour, {TTL: client.Forever}: never},
	} {
		withMapAgents(t, 2, 1, maps.Config{TTL: ofMap}, func(t *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
			a := agents[1] // it holds nothing, and so does not know the TTL of the map
			for terms, want := range cases {
				a.want(200, "PUT", "keys/k?ttl="+old.String(), "old")
				_, err := a.Put(t.Context(), "k", []byte("new"), terms)
				check(t, err)
				left := never
				if expires := a.has("k", "new").Expires; !expires.IsZero() {
					left = time.Until(expires).Round(time.Minute)
				}
				if left != want {
					t.Errorf("in a map with the TTL %v, a write with %+v expires in %v, want %v", ofMap, terms, left, want)
				}
			}
		})
	}
}
