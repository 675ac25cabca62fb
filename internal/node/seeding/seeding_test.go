package seeding

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/node/resolve"
	"github.com/hearsay-gossip/hearsay/member"
)

// members is a machine that knows a number of live members.
type members int

func (m members) Live() int { return int(m) }

func (m members) Rank() int { return 0 }

func (m members) StrangeAddrs(addrs []netip.AddrPort) []netip.AddrPort { return addrs }

func (m members) Contact() (netip.AddrPort, bool) { return addr("10.0.0.99:1"), m > 1 }

var (
	addr      = netip.MustParseAddrPort
	errSilent = errors.New("no answer")
)

func search(t *testing.T, c Config) *Search {
	t.Helper()
	c.Port, c.Log = 7946, slog.New(slog.DiscardHandler)
	if c.Machine == nil {
		c.Machine = members(1)
	}
	if c.Speaks == nil {
		c.Speaks = func(netip.Addr) bool { return true }
	}
	s, err := New(c)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// found returns a resolution that gives each seed some addresses, or fails for those that have none.
func found(seeds ...[]netip.AddrPort) resolve.Resolution {
	res := resolve.Resolution{Found: seeds, Errs: make([]error, len(seeds))}
	for i := range seeds {
		if seeds[i] == nil {
			res.Errs[i] = errors.New("server misbehaving")
		}
	}
	return res
}

func TestPausesGrowUntilASeedAnswers(t *testing.T) {
	s := search(t, Config{Seeds: []string{"a"}})
	at := member.Time(0)
	pause := func(errs ...error) time.Duration {
		t.Helper()
		if s.Next() == member.Never {
			t.Fatal("there is no next round")
		}
		at = s.Next()
		s.Begin()
		if s.Next() != member.Never {
			t.Fatal("a round begins during another")
		}
		s.Asked(at, errs)
		return s.Next().Sub(at)
	}
	check := func(got, want time.Duration) {
		t.Helper()
		if got < want/2 || got > want*3/2 {
			t.Errorf("pause of %v, want half to one and a half times %v", got, want)
		}
	}
	for want := RetryMin; want < RetryMax; want *= 2 {
		check(pause(errSilent), want)
	}
	for range 100 {
		check(pause(errSilent), RetryMax)
	}
	if !errors.Is(s.Cause(), errSilent) {
		t.Errorf("the cause is %v", s.Cause())
	}
	check(pause(errSilent, nil), IntervalAlone)
	s.Machine = members(2)
	check(pause(), Interval)
	s.Begin()
	s.Stop()
	if s.Asked(at, nil); s.Next() != member.Never {
		t.Error("a stopped search has another round scheduled")
	}
}

func TestContactsAreFewAndTakeTurnsWithAMember(t *testing.T) {
	s := search(t, Config{Seeds: []string{"a"}, Machine: members(2)})
	var many []netip.AddrPort
	for i := range 100 {
		many = append(many, netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 1, byte(i)}), 1))
	}
	for round := range 6 {
		others, contacts, alone := s.Resolved(found(many))
		if len(others) != len(many) || alone {
			t.Fatalf("%d of %d addresses, alone %t", len(others), len(many), alone)
		}
		if known, _ := s.Machine.Contact(); round%2 == 1 {
			if !slices.Equal(contacts, []netip.AddrPort{known}) {
				t.Errorf("round %d asks %v, want the known member", round, contacts)
			}
		} else if len(contacts) != contactsMax || slices.Contains(contacts, known) {
			t.Errorf("round %d asks %v, want %d seeds", round, contacts, contactsMax)
		}
		s.Asked(0, []error{errSilent})
	}
	s.Asked(0, []error{nil})
	if others, contacts, _ := s.Resolved(found(many)); len(others) != len(many) || len(contacts) > 0 {
		t.Errorf("a node that has joined knows %d seeds, and asks %v", len(others), contacts)
	}
}

func TestAddressesOutliveAFailureAndLeaveOutTheNodeItself(t *testing.T) {
	self, a, b, v6 := addr("10.0.0.1:1"), addr("10.0.0.2:1"), addr("10.0.0.3:1"), addr("[fd00::1]:1")
	own := map[netip.AddrPort]bool{self: true}
	for _, tt := range []struct {
		what    string
		peers   []string
		rounds  []resolve.Resolution
		others  []netip.AddrPort
		isAlone bool
	}{
		{what: "its own address", rounds: []resolve.Resolution{found([]netip.AddrPort{self})}, isAlone: true},
		{what: "others, too", rounds: []resolve.Resolution{found([]netip.AddrPort{b, self, a, b})}, others: []netip.AddrPort{a, b}},
		{what: "a family that it cannot send to", rounds: []resolve.Resolution{found([]netip.AddrPort{v6, a})}, others: []netip.AddrPort{a}},
		{what: "only that family", rounds: []resolve.Resolution{found([]netip.AddrPort{v6})}, others: []netip.AddrPort{v6}},
		{what: "the resolver fails", rounds: []resolve.Resolution{found(nil)}},
		{what: "it fails later", rounds: []resolve.Resolution{found([]netip.AddrPort{a}), found(nil)}, others: []netip.AddrPort{a}},
		{
			what: "a peer of an earlier epoch", peers: []string{"b"}, isAlone: true,
			rounds: []resolve.Resolution{found([]netip.AddrPort{self}, []netip.AddrPort{b})}, others: []netip.AddrPort{b},
		},
	} {
		s := search(t, Config{Seeds: []string{"a"}, Peers: tt.peers, Own: own, Speaks: netip.Addr.Is4})
		var others []netip.AddrPort
		alone := false
		for _, res := range tt.rounds {
			others, _, alone = s.Resolved(res)
		}
		if !slices.Equal(others, tt.others) || alone != tt.isAlone {
			t.Errorf("%s: %v, alone %t", tt.what, others, alone)
		}
	}
	if s := search(t, Config{}); s.Next() != member.Never {
		t.Error("a node without seeds searches")
	}
}

// slowResolver answers after some time, as the system's does if its first server is silent.
type slowResolver struct {
	resolve.Resolver
	after time.Duration
}

func (r slowResolver) LookupNetIP(ctx context.Context, _, _ string) ([]netip.Addr, error) {
	select {
	case <-time.After(r.after):
		return []netip.Addr{netip.MustParseAddr("10.0.0.1")}, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func TestANameThatDoesNotExistIsNoFailedLookup(t *testing.T) {
	s := search(t, Config{Seeds: []string{"seed.example"}})
	s.Resolved(resolve.Resolution{Found: make([][]netip.AddrPort, 1), Errs: []error{resolve.ErrNoAddress}})
	if got := s.Found(); got.Lookup != catchup.NameAbsent {
		t.Errorf("%+v", got)
	}
}

func TestASilentNameServerOnlyDelaysTheSeeds(t *testing.T) {
	const silence = 5*time.Second + time.Millisecond
	for after, want := range map[time.Duration]time.Duration{silence: silence, 6 * silence: 7*time.Second + 6*silence} {
		synctest.Test(t, func(t *testing.T) {
			s, begun := search(t, Config{Seeds: []string{"a", "b", "c"}}), time.Now()
			var contacts []netip.AddrPort
			for len(contacts) == 0 && time.Since(begun) < time.Hour {
				_, contacts, _ = s.Resolved(resolve.Seeds(t.Context(), slowResolver{after: after}, s.Begin()))
			}
			if took := time.Since(begun); took != want {
				t.Errorf("lookups of %v: a contact after %v, want %v", after, took, want)
			}
		})
	}
}

func TestSilentSeedsAreAskedAlsoAfterAJoin(t *testing.T) {
	first, second := addr("10.0.0.2:7946"), addr("10.0.0.3:7946")
	var silent []netip.AddrPort
	s := search(t, Config{Seeds: []string{"a"}, Machine: members(2), Silent: func() []netip.AddrPort { return silent }})
	s.Begin()
	s.Resolved(found([]netip.AddrPort{first, second}))
	s.Asked(0, []error{nil})
	usual := s.Next()
	silent = []netip.AddrPort{second}
	next := s.Next()
	s.Begin()
	_, contacts, _ := s.Resolved(found([]netip.AddrPort{first, second}))
	if next != member.Time(silentEvery) || usual <= next || !slices.Equal(contacts, silent) {
		t.Errorf("asks %v at %v; without a silent seed at %v", contacts, next, usual)
	}
}

// failing is a resolver whose lookups of addresses fail.
type failing struct {
	resolve.Resolver
	err error
}

func (f failing) LookupNetIP(context.Context, string, string) ([]netip.Addr, error) {
	return nil, f.err
}

func TestWhatACommandPrintsCountsLikeAListOfSeeds(t *testing.T) {
	own := map[netip.AddrPort]bool{addr("127.0.0.1:7946"): true}
	for _, err := range []error{&net.DNSError{IsNotFound: true}, errSilent} {
		result := func(seeds ...string) catchup.Seeds {
			s := search(t, Config{Seeds: seeds, Own: own})
			s.Resolved(resolve.Seeds(t.Context(), failing{err: err}, s.Begin()))
			return s.Found()
		}
		for _, known := range []string{"127.0.0.1", "127.0.0.2"} {
			if got, want := result("exec:echo "+known+" other.test"), result(known, "other.test"); !reflect.DeepEqual(got, want) {
				t.Errorf("%s, %v: %+v, want %+v", known, err, got, want)
			}
		}
	}
}

func TestOnlyTheAddressesOfLocalhostAreLocalSeeds(t *testing.T) {
	own := map[netip.AddrPort]bool{addr("127.0.0.1:7946"): true, addr("[::1]:7946"): true, addr("127.0.1.1:7946"): true, addr("10.0.0.1:7946"): true}
	for seeds, want := range map[string]bool{"127.0.0.1": true, "127.0.0.1 ::1": true, "127.0.1.1": false, "10.0.0.1": false, "127.0.0.1 10.0.0.1": false} {
		s := search(t, Config{Seeds: strings.Fields(seeds), Own: own})
		s.Resolved(resolve.Seeds(t.Context(), failing{err: errSilent}, s.Begin()))
		if got := s.Found(); !got.Listed || got.Local != want {
			t.Errorf("%s: %+v, want Local to be %t", seeds, got, want)
		}
	}
}

func TestASeedWithMembersNeedsNoOtherSeedToExist(t *testing.T) {
	own, other := addr("10.0.0.1:7946"), addr("10.0.0.2:7946")
	for name, c := range map[string]struct {
		found   []netip.AddrPort
		err     error
		live    members
		problem bool
	}{
		"a seed with members":    {[]netip.AddrPort{own}, resolve.ErrNoAddress, 3, false},
		"a seed alone":           {[]netip.AddrPort{own}, resolve.ErrNoAddress, 1, true},
		"no seed":                {nil, resolve.ErrNoAddress, 3, true},
		"another seed is silent": {[]netip.AddrPort{own, other}, resolve.ErrNoAddress, 3, true},
		"DNS is silent":          {[]netip.AddrPort{own}, errSilent, 3, true},
	} {
		s := search(t, Config{Seeds: []string{"a"}, Own: map[netip.AddrPort]bool{own: true}, Machine: c.live})
		s.Resolved(resolve.Resolution{Found: [][]netip.AddrPort{c.found}, Errs: []error{c.err}})
		if got := s.Problem(); (got != "") != c.problem {
			t.Errorf("%s: the problem is %q", name, got)
		}
	}
}
