package main

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

// rosterAt returns a roster that follows an agent, and its standard error. The reader knows some live members,
// whose IDs are their names.
func rosterAt(t *testing.T, agent http.HandlerFunc, known ...string) (*roster, *bytes.Buffer) {
	t.Helper()
	server := httptest.NewServer(agent)
	t.Cleanup(server.Close)
	cl, err := client.New(server.Listener.Addr().String(), client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	stderr := new(bytes.Buffer)
	r := &roster{lives: lives{}, t: &terminal{ctx: t.Context(), stderr: stderr}, patience: &patience{reached: true}, client: cl, timeout: time.Minute}
	for _, name := range known {
		r.lives[name] = life{member: api.Member{ID: name, Name: name}, status: memberJoin}
	}
	return r, stderr
}

func refuseWith(w http.ResponseWriter, status int, reason api.Reason) {
	w.Header().Set(api.ReasonHeader, string(reason))
	http.Error(w, string(reason), status)
}

func TestAnUpdateWaitsForTheTagsOfItsMember(t *testing.T) {
	var asked atomic.Int32
	r, _ := rosterAt(t, func(w http.ResponseWriter, _ *http.Request) {
		if asked.Add(1) == 1 {
			refuseWith(w, http.StatusServiceUnavailable, api.ReasonNotReady)
			return
		}
		fmt.Fprint(w, `[{"key": "role", "value": "db"}]`)
	}, "a")
	e := api.Event{Kind: "fact-set", Key: "role", Member: &api.Member{ID: "a", Name: "a", Address: "host:1"}}
	if !r.tells(&e) {
		t.Fatal("the update is not told")
	}
	if got := string(r.line(e.Member)); got != "a\thost\tdb\trole=db\n" {
		t.Errorf("the handler reads %q", got)
	}
}

func TestAMemberThatTheTokenMayNotReadHasNotFailed(t *testing.T) {
	r, stderr := rosterAt(t, func(w http.ResponseWriter, r *http.Request) {
		switch path.Base(r.URL.Path) {
		case "members":
			fmt.Fprint(w, `[]`)
		case "hidden":
			refuseWith(w, http.StatusForbidden, api.ReasonPermission)
		case "shown-again":
			fmt.Fprint(w, `{"id": "shown-again", "state": "alive"}`)
		case "pruned":
			fmt.Fprint(w, `{"id": "pruned", "state": "dead"}`)
		default:
			refuseWith(w, http.StatusNotFound, api.ReasonUnknownMember)
		}
	}, "forgotten", "hidden", "pruned", "shown-again")
	var told []string
	for e, err := range r.news(func(yield func(api.Event, error) bool) {
		for range 2 {
			if !yield(api.Event{Kind: api.KindResync}, nil) {
				return
			}
		}
	}) {
		if err != nil {
			t.Fatal(err)
		}
		told = append(told, serfKind(&e)+" "+e.Member.Name)
	}
	if got := strings.Join(told, ", "); got != "member-failed forgotten, member-failed pruned" {
		t.Errorf("told %q", got)
	}
	if strings.Count(stderr.String(), "the token may no longer read") != 1 {
		t.Errorf("want one warning, got %q", stderr)
	}
}

func TestACommandThatWaitsForALateAgentNamesItsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stderr bytes.Buffer
		attempts := 0
		err := persist(&terminal{ctx: t.Context(), stderr: &stderr}, &patience{reached: true}, time.Second, func(ctx context.Context) error {
			attempts++
			if attempts < 3 {
				<-ctx.Done()
			}
			return ctx.Err()
		})
		want := "hearsay: waiting for the agent: no answer in time: --timeout is 1s\nhearsay: the agent is back\n"
		if err != nil || stderr.String() != want {
			t.Errorf("ended with %v, and printed\n%s", err, &stderr)
		}
	})
}

func TestAHandlerIsNotToldOfTagsThatItKnows(t *testing.T) {
	r, _ := rosterAt(t, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `[{"key": "role", "value": "db"}]`)
	}, "a")
	a := &api.Member{ID: "a", Name: "a"}
	for i, step := range []struct {
		event            api.Event
		forHandler, want bool
	}{
		{api.Event{Kind: "fact-set", Key: "role", Member: a}, true, true},
		{api.Event{Kind: "fact-set", Key: "role", Member: a}, true, false},
		{api.Event{Kind: "fact-deleted", Key: "rack", Member: a}, true, false},
		{api.Event{Kind: "updated", Member: a}, true, true}, // a restart
		{api.Event{Kind: "fact-set", Key: "role", Member: a}, false, true},
	} {
		r.forHandler = step.forHandler
		if told := r.tells(&step.event); told != step.want {
			t.Errorf("step %d: told %t", i, told)
		}
	}
}
