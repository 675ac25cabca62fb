package demo

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// fakeStore is a map that a test can damage.
type fakeStore struct {
	mu     sync.Mutex
	values map[string]int
	err    error // of all calls
}

func (s *fakeStore) do(f func()) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil {
		f()
	}
	return s.err
}

func (s *fakeStore) fail(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
}

func (s *fakeStore) Put(_ context.Context, key string, value int) error {
	return s.do(func() { s.values[key] = value })
}

func (s *fakeStore) Get(_ context.Context, key string) (value int, found bool, err error) {
	err = s.do(func() { value, found = s.values[key] })
	return value, found, err
}

func (s *fakeStore) Delete(_ context.Context, key string) error {
	return s.do(func() { delete(s.values, key) })
}

func TestTheLoadCountsOnlyWhatItsReadsReturn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeStore{values: make(map[string]int)}
		c := &carts{store: s}
		go c.load(t.Context(), time.Second, nil)
		after := func(d time.Duration, what string, want tally) {
			t.Helper()
			time.Sleep(d)
			synctest.Wait()
			if got := c.ledger.tally(); got != want {
				t.Fatalf("%s: %+v, want %+v", what, got, want)
			}
		}
		after(10*time.Second, "at first", tally{Acknowledged: 10, ReadBack: 10})

		_ = s.do(func() {
			delete(s.values, keyOf(1))
			s.values[keyOf(2)] = 99
		})
		after(12*time.Second, "after a loss and a wrong value", tally{Acknowledged: 22, ReadBack: 20, Missing: 2})
		after(78*time.Second, "long after them", tally{Acknowledged: 100, ReadBack: 98, Missing: 2})
		_ = s.do(func() {
			if want := int(keptFor/time.Second) + 1; len(s.values) != want {
				t.Errorf("the map has %d keys, want the %d that are still to be read", len(s.values), want)
			}
			s.values[keyOf(1)], s.values[keyOf(2)] = 1, 2
		})
		after(retryMax, "after their return", tally{Acknowledged: 160, ReadBack: 160})

		s.fail(errors.New("unavailable"))
		c.ledger.recheck(time.Now())
		after(time.Second, "during an outage", tally{Acknowledged: 160, ReadBack: 140, Unavailable: 20, Failed: 1})
		s.fail(nil)
		after(10*time.Second, "after it", tally{Acknowledged: 170, ReadBack: 170, Failed: 1})
	})
}

func TestAMoveIsTheDifferenceBetweenTwoStatesOfRest(t *testing.T) {
	status := func(fewest int, owned ...int) api.MapStatus {
		s := api.MapStatus{Settled: true, Shards: 256, Copies: 3, FewestCopies: fewest}
		for i, shards := range owned {
			s.Members = append(s.Members, api.MapMember{Name: nameOf(i), Owned: shards})
		}
		return s
	}
	moving, silent, cut := status(2, 130, 126), status(3, 130, 126), status(1, 256)
	moving.Settled, moving.Moving = false, 5
	silent.Partial = true
	cut.Settled, cut.Unavailable = false, 11

	var ms moves
	ms.observe(t0, new(status(3, 100, 100, 56)))
	ms.begin()
	for i, step := range []struct {
		status api.MapStatus
		want   string
	}{
		{status(3, 100, 100, 56), ""},
		{status(3, 100, 100), ""}, // nobody has claimed the others yet
		{moving, ""},
		{silent, ""},
		{status(2, 130, 126), "56 shards moved from cleo to ada, bob. Some shards have only 2 of their 3 copies."},
		{cut, "126 shards moved from bob to ada. No reachable node has a copy of 11 shards. Some shards have only 1 of their 3 copies."},
		{status(3, 100, 100, 56), "156 shards moved from ada to bob, cleo. Every shard has 3 copies again."},
	} {
		got := ""
		if m := ms.observe(t0, &step.status); m != nil {
			got = m.String()
		}
		if got != step.want {
			t.Errorf("step %d: %q, want %q", i, got, step.want)
		}
	}
}

func TestTheMapKeepsItsWritesThroughACrashAndCountsARealLoss(t *testing.T) {
	testsize.Slow(t)
	testsize.Large(t)
	ctx, c := served(t)
	await := func(what string, holds func(v *mapView) bool) {
		t.Helper()
		var v mapView
		if err := until(ctx, what, func() bool { v = c.page.state().Map; return holds(&v) }); err != nil {
			t.Fatalf("%v: %+v", err, v)
		}
	}
	press := func(action string, nodes ...int) {
		t.Helper()
		for _, i := range nodes {
			if status, _, text := send(t, c, action, idOf(c, i)); status != http.StatusOK {
				t.Fatalf("%s: %d, %s", action, status, text)
			}
		}
	}
	isAllRead := func(v *mapView) bool { return v.Writes.Acknowledged >= 5 && v.Writes.ReadBack == v.Writes.Acknowledged }
	await("the first writes", isAllRead)
	for _, head := range c.heads() {
		if head.Kind.Update() {
			t.Errorf("what the demo begins with has the trail %q", head.Title)
		}
	}

	press("kill", 4)
	await("the move", func(v *mapView) bool {
		return strings.Contains(v.News, "from eve to ") && strings.HasSuffix(v.News, "Every shard has 3 copies again.") && isAllRead(v)
	})

	c.network.cut(map[netip.AddrPort]int{c.addr(1): 1, c.addr(2): 2, c.addr(3): 3}) // so that none can hand anything on
	press("kill", 1, 2, 3)
	c.network.heal()
	press("restart", 1, 2, 3, 4)
	await("the loss", func(v *mapView) bool { return v.Writes.Missing >= 5 })
}
