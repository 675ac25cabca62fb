package federation

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/federation/watch"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// far is the next stage: one value that blocking queries can follow.
type far struct {
	mu       sync.Mutex
	resp     Response
	err      error
	changed  chan struct{}
	requests int
	revision string
	views    map[string]string // by token; one without is refused. Nil: it says nothing of rights
}

// Proof implements watch.Path.
func (f *far) Proof() (sent, proven time.Time) { return time.Now(), time.Now() }

func (f *far) set(resp Response, err error) {
	f.mu.Lock()
	close(f.changed)
	f.resp, f.err, f.changed = resp, err, make(chan struct{})
	f.mu.Unlock()
	synctest.Wait()
}

func (f *far) count() int {
	synctest.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.requests
}

func (f *far) do(ctx context.Context, req *watch.Call, _ func()) (*Response, error) {
	req.Path = f
	f.mu.Lock()
	defer f.mu.Unlock()
	f.requests++
	if changed := f.changed; f.err == nil && req.Source == f.resp.Source && req.Index >= f.resp.Index {
		f.mu.Unlock()
		select {
		case <-changed:
		case <-time.After(req.Wait):
		case <-ctx.Done():
		}
		f.mu.Lock()
	}
	resp := f.resp
	if f.views != nil {
		resp.Rights = Rights{Revision: f.revision, View: f.views[req.Token]}
		if resp.Rights.View == "" {
			resp = Response{Status: http.StatusForbidden, Rights: resp.Rights}
		}
	}
	return &resp, errors.Join(f.err, ctx.Err())
}

func version(source string, index uint64, body string) Response {
	return Response{Status: http.StatusOK, Source: source, Index: index, Body: []byte(body)}
}

func withWatches(t *testing.T, test func(*testing.T, *stage, *far)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		var running sync.WaitGroup
		t.Cleanup(running.Wait)
		f := &far{resp: version("a", 100, "one"), changed: make(chan struct{})}
		test(t, newStage(t.Context(), &running, f.do), f)
	})
}

type result struct {
	*Response
	err error
}

func begin(t *testing.T, ws *stage, req Request) <-chan result {
	t.Helper()
	out := make(chan result, 1)
	req.Method, req.Wait = http.MethodGet, 5*time.Minute
	go func() {
		resp, err := ws.do(t.Context(), req)
		out <- result{resp, err}
	}()
	return out
}

func TestAKeptResponseOfAStaleDatacenterGoesOnAging(t *testing.T) {
	withWatches(t, func(t *testing.T, ws *stage, f *far) {
		aged := func(millis string) Response {
			resp := version("a", 100, "one")
			resp.Header = http.Header{api.AgeHeader: {millis}, api.StaleHeader: {"minority"}}
			return resp
		}
		f.set(aged("5000"), nil)
		waiting := begin(t, ws, Request{Index: 100})
		time.Sleep(10 * time.Second)
		r := <-begin(t, ws, Request{Follow: true})
		if r.Staleness != (Staleness{Age: 15 * time.Second, Cause: "minority"}) || r.Header.Get(api.AgeHeader) != "15000" {
			t.Errorf("%+v", r.Response)
		}
		f.set(aged("6000"), nil)
		if r := <-begin(t, ws, Request{Follow: true}); r.Age != 6*time.Second || len(waiting) > 0 {
			t.Errorf("another age counts as a change, or is not taken: %+v", r.Response)
		}
		f.set(Response{}, errors.New("down"))
		time.Sleep(time.Second)
		if r := <-begin(t, ws, Request{Follow: true, Stale: true}); r.Staleness != (Staleness{Age: 7 * time.Second, Cause: api.StaleUnreachable}) {
			t.Errorf("%+v", r.Response)
		}
	})
}

func TestEqualBlockingQueriesShareOneRequest(t *testing.T) {
	withWatches(t, func(t *testing.T, ws *stage, f *far) {
		var all []<-chan result
		for range 1000 {
			all = append(all, begin(t, ws, Request{Index: 100}))
		}
		if n := f.count(); n != 2 {
			t.Errorf("%d requests, want a read and a blocking query", n)
		}
		f.set(version("a", 101, "two"), nil)
		for _, waiting := range all {
			if r := <-waiting; r.err != nil || string(r.Body) != "two" || r.Index != 101 {
				t.Fatalf("%+v, %v", r.Response, r.err)
			}
		}
		if <-begin(t, ws, Request{Follow: true}); f.count() != 3 {
			t.Errorf("%d requests after one change", f.count())
		}
		if <-begin(t, ws, Request{Follow: true, Token: "other"}); f.count() != 5 {
			t.Errorf("%d requests: another token must not share the response", f.count())
		}
		time.Sleep(2 * time.Minute)
		before := f.count()
		time.Sleep(StaleMax + time.Minute)
		ws.step(func(time.Time) {
			if due := ws.table.Deadline(); !due.IsZero() {
				t.Error("the table is not empty")
			}
		})
		if f.count() != before {
			t.Errorf("unused: %d more requests", f.count()-before)
		}
	})
}

func TestIndexGrowsWhenAnotherGatewayTakesOver(t *testing.T) {
	withWatches(t, func(t *testing.T, ws *stage, f *far) {
		begun, index := time.Now(), uint64(100)
		for _, next := range []Response{version("b", 7, "seven"), version("b", 8, "two"), version("a", 8, "three")} {
			waiting := begin(t, ws, Request{Index: index})
			time.Sleep(time.Second)
			begun = time.Now()
			f.set(next, nil)
			r := <-waiting
			if r.err != nil || r.Index <= index || string(r.Body) != string(next.Body) || time.Since(begun) > 0 {
				t.Fatalf("after index %d and %v: %+v, %v", index, time.Since(begun), r.Response, r.err)
			}
			index = r.Index
		}
		if <-begin(t, ws, Request{Index: index, Source: "another agent"}); time.Since(begun) > 0 {
			t.Error("waited on the index of another agent")
		}
	})
}

func TestUnreachableIsAnErrorOrAStaleResponseWithItsAge(t *testing.T) {
	withWatches(t, func(t *testing.T, ws *stage, f *far) {
		strict, lenient := begin(t, ws, Request{Index: 100}), begin(t, ws, Request{Index: 100, Stale: true})
		time.Sleep(10 * time.Second)
		f.set(Response{}, ErrUnreachable)
		if r := <-strict; !errors.Is(r.err, ErrUnreachable) {
			t.Errorf("strict: %+v, %v", r.Response, r.err)
		}
		if r := <-lenient; r.err != nil || string(r.Body) != "one" || r.Age != 290*time.Second {
			t.Errorf("stale: %+v, %v", r.Response, r.err)
		}
		time.Sleep(StaleMax)
		if r := <-begin(t, ws, Request{Stale: true}); r.err == nil {
			t.Errorf("too old: %+v", r.Response)
		}
	})
}

func TestARevokedTokenGetsNoStaleResponse(t *testing.T) {
	withWatches(t, func(t *testing.T, ws *stage, f *far) {
		waiting := begin(t, ws, Request{Index: 100, Stale: true})
		synctest.Wait()
		f.set(Response{Status: http.StatusForbidden}, nil)
		if r := <-waiting; r.err != nil || r.Status != http.StatusForbidden {
			t.Errorf("%+v, %v", r.Response, r.err)
		}
		f.set(Response{}, ErrUnreachable)
		if r := <-begin(t, ws, Request{Stale: true}); r.err == nil {
			t.Errorf("%+v", r.Response)
		}
	})
}

func TestTokensWithTheSameRightsShareAWatchUntilOneLosesThem(t *testing.T) {
	withWatches(t, func(t *testing.T, ws *stage, f *far) {
		f.revision, f.views = "1", map[string]string{"weak": "other"}
		for i := range 100 {
			f.views[fmt.Sprint(i)] = "same"
		}
		watchAll := func(index uint64) (all []<-chan result) {
			for i := range 100 {
				all = append(all, begin(t, ws, Request{Index: index, Token: fmt.Sprint(i)}))
				synctest.Wait()
			}
			return all
		}
		all := watchAll(100)
		weak := begin(t, ws, Request{Index: 100, Token: "weak"})
		before := f.count()
		f.set(version("a", 101, "two"), nil)
		if n := f.count() - before; n != 3 || len(weak) != 1 || len(all[99]) != 1 {
			t.Errorf("%d requests, want one for the first token, and one for each class", n)
		}
		all = watchAll(101)
		f.mu.Lock()
		f.revision = "2"
		delete(f.views, "7")
		delete(f.views, "99") // whose token the shared watch has
		f.mu.Unlock()
		f.set(version("a", 102, "secret"), nil)
		for i, waiting := range all {
			if r := <-waiting; r.err != nil || (string(r.Body) == "secret") == (i == 7 || i == 99) {
				t.Errorf("token %d: %+v, %v", i, r.Response, r.err)
			}
		}
	})
}

func TestAKeptResponseNeedsTheRightsThatFetchedIt(t *testing.T) {
	for name, revoke := range map[string]func(*stage, *string){
		"here":  func(_ *stage, view *string) { *view = "" },
		"there": func(ws *stage, _ *string) { ws.noteRevision("", "2") },
	} {
		withWatches(t, func(t *testing.T, ws *stage, f *far) {
			view := "reads keys"
			ws.view = func(string) string { return view }
			f.revision, f.views = "1", map[string]string{"t": "v"}
			<-begin(t, ws, Request{Token: "t"})
			f.set(Response{}, ErrUnreachable)
			if r := <-begin(t, ws, Request{Token: "t", Stale: true}); r.err != nil {
				t.Fatal(r.err)
			}
			revoke(ws, &view)
			if r := <-begin(t, ws, Request{Token: "t", Stale: true}); r.err == nil {
				t.Errorf("revoked %s: %+v", name, r.Response)
			}
		})
	}
}

func TestAFullTableRefusesNothing(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	withWatches(t, func(t *testing.T, ws *stage, f *far) {
		var all []<-chan result
		for i := range watchesMax + 10 {
			all = append(all, begin(t, ws, Request{Index: 100, Path: fmt.Sprint(i)}))
		}
		synctest.Wait()
		for _, lane := range []watch.Lane{watch.Bulk, Urgent} {
			if r := <-begin(t, ws, Request{Follow: true, Path: "other", Lane: lane}); r.err != nil {
				t.Error(r.err)
			}
		}
		f.set(version("a", 101, "two"), nil)
		for _, waiting := range all {
			if r := <-waiting; r.err != nil || string(r.Body) != "two" {
				t.Fatalf("%+v, %v", r.Response, r.err)
			}
		}
	})
}

func TestANameWithoutAResultIsFollowedOnlyWhenItIsAskedAgain(t *testing.T) {
	withWatches(t, func(t *testing.T, ws *stage, f *far) {
		f.set(version("a", 100, "[]"), nil)
		for _, want := range []int{1, 3, 3} {
			<-begin(t, ws, Request{Follow: true, Lane: Urgent})
			if n := f.count(); n != want {
				t.Errorf("%d requests, want %d", n, want)
			}
		}
	})
}
