package main

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

func TestAWatchThatBeginsAgainPrintsOnlyWhatHasChanged(t *testing.T) {
	printed := printedKeys{etags: map[string]string{}}
	// A change is KEY=ETAG, or KEY= for a removal. A dot stands for the line that says current.
	for _, stream := range []struct{ changes, want string }{
		{"a=1 b=1 c=1 d=1 . d= e=", "a=1 b=1 c=1 d=1 . d="},
		{"a=1 b=2", "b=2"},
		{"a=1 d=1 . a=2", "d=1 b= c= a=2"},
	} {
		printed.beginAgain()
		var got []string
		for text := range strings.FieldsSeq(stream.changes) {
			key, etag, isChange := strings.Cut(text, "=")
			for _, news := range printed.news(api.MapChange{Key: api.Bytes(key), ETag: etag, Removed: isChange && etag == "", Current: !isChange}) {
				if news.Current {
					got = append(got, ".")
				} else {
					got = append(got, string(news.Key)+"="+news.ETag)
				}
			}
		}
		if strings.Join(got, " ") != stream.want {
			t.Errorf("%s prints %q, want %q", stream.changes, got, stream.want)
		}
	}
}

func TestAProgramGetsOnlyTheEntriesOfAStreamThatIsCurrent(t *testing.T) {
	var kept keptEntries
	step := func(change api.MapChange, wantsRun bool, want string) {
		t.Helper()
		runs, keys := kept.apply(&change), ""
		for _, e := range kept.sorted() {
			keys += string(e.Key)
		}
		if runs != wantsRun || keys != want {
			t.Errorf("after %+v, the keys are %q, and the program runs: %t", change, keys, runs)
		}
	}
	kept.beginAgain()
	step(api.MapChange{Key: api.Bytes("b")}, false, "")
	step(api.MapChange{Current: true}, true, "b")
	step(api.MapChange{Key: api.Bytes("a")}, true, "ab")
	kept.beginAgain()
	step(api.MapChange{Key: api.Bytes("a")}, false, "ab")
	step(api.MapChange{Current: true}, true, "a")
	step(api.MapChange{Key: api.Bytes("a"), Removed: true}, true, "")
}

// freezingAgent answers all requests until it is frozen.
type freezingAgent struct{ isFrozen atomic.Bool }

func (a *freezingAgent) RoundTrip(r *http.Request) (*http.Response, error) {
	if a.isFrozen.Load() {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	return httptest.NewRecorder().Result(), nil
}

func TestALongDeletionTimesOutOnlyIfTheAgentFreezes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		agent := new(freezingAgent)
		cl, err := client.New("localhost:1", client.Options{HTTP: &http.Client{Transport: agent}})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		p := &progress{limit: 15 * time.Second, timer: time.AfterFunc(15*time.Second, cancel)}
		defer renewWhileAlive(ctx, cl, p)()
		time.Sleep(time.Hour + time.Second)
		if ctx.Err() != nil {
			t.Fatal("the deletion has timed out, although the agent answers")
		}
		agent.isFrozen.Store(true)
		time.Sleep(p.limit)
		if ctx.Err() == nil {
			t.Error("the deletion still waits for a frozen agent")
		}
	})
}

func TestOnlyTheListingOfAnOlderAgentIsGatheredAndSorted(t *testing.T) {
	for etag, want := range map[string]string{`"unknown"`: "read b, read a, print a, print b", `"v"`: "read b, print b, read a, print a"} {
		var steps []string
		listing := func(yield func(api.MapEntry, error) bool) {
			for _, key := range []string{"b", "a"} {
				steps = append(steps, "read "+key)
				yield(api.MapEntry{Key: api.Bytes(key), ETag: etag}, nil)
			}
		}
		p := &progress{limit: time.Hour, timer: time.NewTimer(time.Hour)}
		for e, err := range inOrder(listing, p) {
			if err != nil {
				t.Error(err)
			}
			steps = append(steps, "print "+string(e.Key))
		}
		if got := strings.Join(steps, ", "); got != want {
			t.Errorf("with the ETag %q: %s", etag, got)
		}
	}
}
