package seeding

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// ranked is the machine of one member of a cluster.
type ranked struct {
	members
	rank  int
	alive *[]netip.AddrPort
}

func (r ranked) Rank() int { return r.rank }

func (r ranked) StrangeAddrs(addrs []netip.AddrPort) []netip.AddrPort {
	return slices.DeleteFunc(slices.Clone(addrs), func(a netip.AddrPort) bool { return slices.Contains(*r.alive, a) })
}

// watchers is a cluster whose members all have the same seed.
type watchers struct {
	searches      []*Search
	alive, yields []netip.AddrPort
	now           member.Time
	contacted     []netip.AddrPort
}

func newWatchers(t *testing.T, size int, seed string) *watchers {
	t.Helper()
	w := &watchers{alive: []netip.AddrPort{addr("10.0.0.1:7946")}}
	w.yields = w.alive
	for rank := range size {
		s := search(t, Config{Seeds: []string{seed}, Machine: ranked{members(size), rank, &w.alive}, Start: time.Unix(1_799_999_998, 0)})
		s.Begin()
		s.Resolved(found(w.yields))
		s.Asked(0, []error{nil})
		w.searches = append(w.searches, s)
	}
	w.run(2 * time.Second) // until the first whole turn
	return w
}

// run lets time pass, and returns the number of turns that members have taken, and the longest time without one.
func (w *watchers) run(d time.Duration) (turns int, gap time.Duration) {
	last := w.now
	for end := w.now.Add(d); w.now < end; {
		w.now = w.now.Add(time.Second)
		for _, s := range w.searches {
			s.Turn(w.now)
			if w.now < s.Next() {
				continue
			}
			s.Begin()
			yields := w.yields
			if s.skips {
				yields = s.found[0]
			}
			s.Resolved(found(yields))
			strangers, _ := s.Strangers()
			w.contacted = append(w.contacted, strangers...)
			if s.watch.isOn {
				turns, gap, last = turns+1, max(gap, w.now.Sub(last)), w.now
			}
			s.Asked(w.now, nil)
		}
	}
	return turns, gap
}

func TestTwoMembersLookTheNamesUpEveryFiveSeconds(t *testing.T) {
	for _, size := range []int{2, 3, 40} {
		w := newWatchers(t, size, "seeds.example")
		if turns, gap := w.run(2 * time.Hour); turns != 2*1440 || gap != 5*time.Second || len(w.contacted) > 0 {
			t.Errorf("%d members: %d lookups, up to %v apart; contacted %v", size, turns, gap, w.contacted)
		}
		successor := addr("10.0.0.2:7946")
		w.yields = append(w.yields, successor) // the old seed still runs
		w.run(5 * time.Second)
		if !slices.Equal(w.contacted, []netip.AddrPort{successor, successor}) {
			t.Errorf("%d members: contacted %v", size, w.contacted)
		}
	}
}

func TestOneMemberRepeatsACommandMoreOftenForAnHourAfterItsMembersHaveGone(t *testing.T) {
	w := newWatchers(t, 7, "exec:list-hosts")
	expect := func(when string, every time.Duration) {
		t.Helper()
		if turns, gap := w.run(time.Hour); turns != int(time.Hour/every) || gap != every {
			t.Errorf("%s: %d runs in an hour, up to %v apart; want one every %v", when, turns, gap, every)
		}
	}
	expect("with a live member", time.Minute)
	w.alive = nil
	expect("without one", 10*time.Second)
	expect("an hour later", time.Minute)
	w.alive = w.yields
	expect("after its return", time.Minute)
	w.alive = nil
	expect("after another loss", 10*time.Second)
}

func TestSeedsAreRemoteUnlessAllAreWrittenAsLoopback(t *testing.T) {
	for seeds, want := range map[string]bool{
		"": false, "127.0.0.1 127.0.1.1:7000 [::1]:1 localhost LocalHost:1": false,
		"10.0.0.1": true, "127.0.0.1 10.0.0.1": true, "web-1": true, "srv:localhost": true, "exec:true": true,
	} {
		s := search(t, Config{Seeds: strings.Fields(seeds), Peers: []string{"10.0.0.9"}})
		if got := s.Found().Remote; got != want {
			t.Errorf("%q: Remote is %t", seeds, got)
		}
	}
}
