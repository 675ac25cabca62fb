package federation

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// far is the next stage of watches: one value that blocking queries can follow.
type far struct {
	mu       sync.Mutex
	resp     Response
	err      error
	changed  chan struct{}
	requests int
}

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

func (f *far) do(ctx context.Context, req Request) (*Response, error) {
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
	return new(f.resp), errors.Join(f.err, ctx.Err())
}

func version(source string, index uint64, body string) Response {
	return Response{Status: http.StatusOK, Source: source, Index: index, Body: []byte(body)}
}

func withWatches(t *testing.T, test func(*testing.T, *watches, *far)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		var running sync.WaitGroup
		t.Cleanup(running.Wait)
		f := &far{resp: version("a", 100, "one"), changed: make(chan struct{})}
		test(t, newWatches(t.Context(), &running, f.do), f)
	})
}

type result struct {
	*Response
	err error
}

func begin(t *testing.T, ws *watches, req Request) <-chan result {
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
	withWatches(t, func(t *testing.T, ws *watches, f *far) {
		aged := func(millis string) Response {
			resp := version("a", 100, "one")
			resp.Header = http.Header{api.AgeHeader: {millis}, api.StaleHeader: {"minority"}}
			return resp
		}
		f.set(aged("5000"), nil)
		waiting := begin(t, ws, Request{Index: 100})
		time.Sleep(10 * time.Second)
		r := <-begin(t, ws, Request{Follow: true})
		if r.Staleness != (Staleness{15 * time.Second, "minority"}) || r.Header.Get(api.AgeHeader) != "15000" {
			t.Errorf("%+v", r.Response)
		}
		f.set(aged("6000"), nil)
		if r := <-begin(t, ws, Request{Follow: true}); r.Age != 6*time.Second || len(waiting) > 0 {
			t.Errorf("another age counts as a change, or is not taken: %+v", r.Response)
		}
		f.set(Response{}, errors.New("down"))
		time.Sleep(time.Second)
		if r := <-begin(t, ws, Request{Follow: true, Stale: true}); r.Staleness != (Staleness{7 * time.Second, api.StaleUnreachable}) {
			t.Errorf("%+v", r.Response)
		}
	})
}

func TestEqualBlockingQueriesShareOneRequest(t *testing.T) {
	withWatches(t, func(t *testing.T, ws *watches, f *far) {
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
		time.Sleep(followIdle + sweepEvery)
		before := f.count()
		if time.Sleep(StaleMax + sweepEvery); f.count() != before || len(ws.all) != 0 || ws.bytes != 0 {
			t.Errorf("unused: %d more requests, %d watches, %d bytes", f.count()-before, len(ws.all), ws.bytes)
		}
	})
}

func TestIndexGrowsWhenAnotherGatewayTakesOver(t *testing.T) {
	withWatches(t, func(t *testing.T, ws *watches, f *far) {
		begun, index := time.Now(), uint64(100)
		for _, next := range []Response{version("b", 7, "one"), version("b", 8, "two"), version("a", 8, "three")} {
			waiting := begin(t, ws, Request{Index: index})
			synctest.Wait()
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
	withWatches(t, func(t *testing.T, ws *watches, f *far) {
		strict, lenient := begin(t, ws, Request{Index: 100}), begin(t, ws, Request{Index: 100, Stale: true})
		time.Sleep(10 * time.Second)
		f.set(Response{}, ErrUnreachable)
		if r := <-strict; !errors.Is(r.err, ErrUnreachable) {
			t.Errorf("strict: %+v, %v", r.Response, r.err)
		}
		if r := <-lenient; r.err != nil || string(r.Body) != "one" || r.Age != 290*time.Second+probeEvery+probeTimeout {
			t.Errorf("stale: %+v, %v", r.Response, r.err)
		}
		time.Sleep(StaleMax)
		if r := <-begin(t, ws, Request{Stale: true}); r.err == nil {
			t.Errorf("too old: %+v", r.Response)
		}
	})
}

func TestARevokedTokenGetsNoStaleResponse(t *testing.T) {
	withWatches(t, func(t *testing.T, ws *watches, f *far) {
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
