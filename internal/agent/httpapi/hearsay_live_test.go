package httpapi

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
)

func membersNamed(from, to int) []hearsay.Member {
	var all []hearsay.Member
	for i := from; i < to; i++ {
		all = append(all, hearsay.Member{ID: member.NodeID{byte(i >> 8), byte(i), 1}, Name: fmt.Sprint("n", i), State: member.Alive})
	}
	return all
}

// A page gets all members in parts, and after that only changes.
func TestALiveStreamTellsChanges(t *testing.T) {
	const count = 1200
	now, told := membersNamed(0, count), make(toldMembers)
	for _, want := range []struct{ members, more int }{{500, 700}, {500, 200}, {200, 0}, {0, 0}} {
		if got := told.changes(now); len(got.Members) != want.members || got.More != want.more || len(got.Gone) != 0 {
			t.Errorf("%d members, %d more, %d gone, want %+v", len(got.Members), got.More, len(got.Gone), want)
		}
	}
	now[3].State = member.Dead
	got := told.changes(now[:count-2])
	if len(got.Members) != 1 || got.Members[0].State != "dead" || len(got.Gone) != 2 {
		t.Errorf("after one member died and two were forgotten, the stream sent %+v", got)
	}
}

// A page learns of removed members even while it still waits for the rest of the list.
func TestALiveStreamTellsWhoIsGoneAmongMany(t *testing.T) {
	told := make(toldMembers)
	told.changes(membersNamed(0, 10))
	if got := told.changes(membersNamed(5, 1200)); len(got.Gone) != 5 || got.More != 1190-liveMembers {
		t.Errorf("%d are gone, %d are to come", len(got.Gone), got.More)
	}
}

func TestRumorsAreASample(t *testing.T) {
	var r rumors
	for range 20 {
		r.add(&hearsay.Message{Topic: "t"})
	}
	r.add(&hearsay.Message{Lagged: 7})
	if got := r.take(); len(got.Rumors) != liveRumors || got.More != 15+7 {
		t.Errorf("%d rumors and %d more", len(got.Rumors), got.More)
	}
	if got := r.take(); len(got.Rumors) != 0 || got.More != 0 {
		t.Errorf("then %+v", got)
	}
}

// The dashboard is open even where reads need a token: it holds no data, and asks for the token itself.
func TestTheDashboardIsServed(t *testing.T) {
	s := New(Config{Metrics: http.NotFoundHandler(), Logger: discard, RequireToken: true})
	for path, want := range map[string]struct {
		status int
		header string
		value  string
	}{
		"/":                         {http.StatusTemporaryRedirect, "Location", "/ui/"},
		"/ui/":                      {http.StatusOK, "Content-Type", "text/html; charset=utf-8"},
		"/ui/main.js":               {http.StatusOK, "Content-Type", "text/javascript; charset=utf-8"},
		"/ui/nosuch":                {http.StatusNotFound, "X-Content-Type-Options", "nosniff"},
		"/v1/hearsay/services":      {http.StatusUnauthorized, "Content-Type", "application/json"},
		"/ui/../v1/hearsay/members": {http.StatusTemporaryRedirect, "Location", "/v1/hearsay/members"},
	} {
		w := httptest.NewRecorder()
		s.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://localhost"+path, nil))
		if w.Code != want.status || w.Header().Get(want.header) != want.value {
			t.Errorf("GET %s: %d, %s %q, want %+v", path, w.Code, want.header, w.Header().Get(want.header), want)
		}
	}
}
