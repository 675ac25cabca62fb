package client

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// agentWithoutBatches answers as release 0.12 does, for a map with the keys a1 and a2.
type agentWithoutBatches struct{ deleted []string }

func (a *agentWithoutBatches) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/json")
	switch _, key, hasKey := strings.Cut(r.URL.Path, "/keys/"); {
	case r.Method == http.MethodGet:
		_, _ = io.WriteString(w, `{"key":"a1"}{"key":"a2"}{"complete":true}`)
	case hasKey:
		a.deleted = append(a.deleted, key)
	default:
		w.WriteHeader(http.StatusBadRequest)
		_, _ = io.WriteString(w, `{"error":"a key is missing","reason":"bad_key"}`)
	}
	return w.Result(), nil
}

func TestAnAgentWithoutBatchesStillDeletesAPrefix(t *testing.T) {
	agent := new(agentWithoutBatches)
	cl, err := New("localhost:1", Options{HTTP: &http.Client{Transport: agent}})
	if err != nil {
		t.Fatal(err)
	}
	m := cl.Map("m")
	if n, err := m.DeleteAll(t.Context(), ""); n != 0 || err == nil {
		t.Errorf("the empty prefix has deleted %d keys, with the error %v", n, err)
	}
	if n, err := m.DeleteAll(t.Context(), "a"); n != 2 || err != nil || !slices.Equal(agent.deleted, []string{"a1", "a2"}) {
		t.Errorf("DeleteAll returns %d and %v, and has deleted %q", n, err, agent.deleted)
	}
	if _, err := m.PutAll(t.Context(), func(func(api.MapEntry, error) bool) {}, 0); err == nil || !strings.Contains(err.Error(), "too old") {
		t.Errorf("PutAll returns %v", err)
	}
}

func TestOnlyTheRefusalOfAnOlderAgentIsBlamedOnItsAge(t *testing.T) {
	for reason, isOld := range map[api.Reason]bool{api.ReasonMethod: true, api.ReasonNoSum: false} {
		err := blameAge(&Error{Reason: reason}, api.ReasonMethod)
		if ReasonOf(err) != reason || strings.Contains(err.Error(), "too old") != isOld {
			t.Errorf("for the reason %s, the error is %v", reason, err)
		}
	}
}

func TestTheListingOfAnOlderAgentIsCopiedAsAListing(t *testing.T) {
	agent := &listingAgent{responses: []string{"400", `{"key":"a","value":"1"}{"complete":true}`, `{"written":1}`}}
	cl, err := New("localhost:1", Options{HTTP: &http.Client{Transport: agent}})
	if err != nil {
		t.Fatal(err)
	}
	n, err := cl.Map("copy").PutAll(t.Context(), cl.Map("m").All(t.Context(), ""), 0)
	if n != 1 || err != nil || !strings.Contains(agent.bodies, `"etag":`) {
		t.Errorf("PutAll returns %d and %v, and has sent %q", n, err, agent.bodies)
	}
}
