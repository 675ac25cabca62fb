package tokens

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
)

func TestWhatASecondaryDatacenterCopiesAndDeletes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := copier{Store: cluster(t, 1, new(atomic.Bool))[0]}
		for _, key := range []string{"token/own", "token/own-revoked", "token/adopted"} {
			_, err := c.facts.Put(t.Context(), key, "1")
			check(t, err)
		}
		if c.hasLostAll() {
			t.Error("the primary seems to have lost its data before anything was copied")
		}
		record := func(key string) feedRecord { return feedRecord{Key: key, Value: "1"} }
		check(t, c.apply(t.Context(), []feedRecord{record("token/same"), record("token/gone"), record("revoked/old")}, nil))
		if !c.hasLostAll() {
			t.Error("an empty primary does not seem to have lost its data")
		}

		c.buckets[0].Records = []feedRecord{
			record("token/same"),
			record("token/adopted"),
			record("revoked/own-revoked"),
			{"token/expired", "1", time.Now().Add(-time.Hour)},
			{"token/expiring", "1", time.Now().Add(time.Hour)},
		}
		if c.hasLostAll() {
			t.Error("a primary with a copied token seems to have lost its data")
		}
		puts, deletes := c.differences()
		var written []string
		for _, r := range puts {
			written = append(written, r.Key)
		}
		if want := []string{"revoked/own-revoked", "token/adopted", "token/expiring"}; !slices.Equal(written, want) {
			t.Errorf("writes %q, want %q", written, want)
		}
		if want := []string{"token/gone", "token/own-revoked"}; !slices.Equal(deletes, want) {
			t.Errorf("deletes %q, want %q", deletes, want)
		}
		check(t, c.apply(t.Context(), puts, deletes))
		if f, _ := c.facts.Get("token/expiring"); f.Expires.IsZero() {
			t.Error("the copy of an expiring token never expires")
		}
	})
}

func TestTheFeedShowsAChangedRecordOnlyWhileItIsLoaded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := cluster(t, 1, new(atomic.Bool))[0]
		feedWith := func(value string) *httptest.ResponseRecorder {
			_, err := s.facts.Put(t.Context(), acl.PolicyKey+accessor, value)
			check(t, err)
			w := httptest.NewRecorder()
			s.ServeFeed(w, httptest.NewRequest(http.MethodGet, "/", nil))
			return w
		}
		first, second := feedWith("1"), feedWith("2")
		if first.Body.String() == second.Body.String() || first.Header().Get("X-Consul-Index") == second.Header().Get("X-Consul-Index") {
			t.Error("the hashes or the index did not change with the record")
		}
		s.cfg.Loaded = func() error { return errors.New("loading") }
		if got := feedWith("3").Code; got != http.StatusServiceUnavailable {
			t.Errorf("while loading: status %d", got)
		}
	})
}
