package api

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/node/seeding"
	"github.com/hearsay-gossip/hearsay/member"
)

func (r fakeResolver) LookupSRV(_ context.Context, _, _, name string) (string, []*net.SRV, error) {
	var records []*net.SRV
	for _, text := range r[name] {
		host, digits, _ := net.SplitHostPort(text)
		port, err := strconv.ParseUint(digits, 10, 16)
		if err != nil {
			return "", nil, err
		}
		records = append(records, &net.SRV{Target: host + ".", Port: uint16(port)})
	}
	return name, records, nil
}

func TestASeedThatComesUpLaterIsJoined(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		late := v.start(2)
		synctest.Sleep(time.Hour)
		if got := len(late.Members()); got != 1 {
			t.Fatalf("%d members before there is a seed", got)
		}
		v.start(1)
		// The back-off grows to 5 s, to which jitter adds up to a half.
		synctest.Sleep(seeding.RetryMax*3/2 + time.Second)
		if got := len(late.Members()); got != 2 {
			t.Errorf("%d members, want 2", got)
		}
	})
}

// A seed that a thousand nodes want to join through may not answer the last of them. By then
// other members can.
func TestANodeAlsoJoinsThroughMembersThatItKnows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		n := v.start(2) // its seed never answers
		other := v.start(3, func(c *Config) { c.Seeds = nil })
		if _, err := other.Join(t.Context(), addrOf(2).String()); err != nil {
			t.Fatal(err)
		}
		synctest.Sleep(time.Minute)
		if got := n.Stats().Joins; got != 1 {
			t.Errorf("%d joins, want 1", got)
		}
	})
}

// changingResolver is a fakeResolver whose answers change.
type changingResolver struct {
	mu      sync.Mutex
	answers fakeResolver
	asked   int
}

func (r *changingResolver) set(answers fakeResolver) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.answers = answers
}

func (r *changingResolver) LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.asked++
	return r.answers.LookupNetIP(ctx, network, host)
}

func (r *changingResolver) LookupSRV(ctx context.Context, service, proto, name string) (string, []*net.SRV, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.answers.LookupSRV(ctx, service, proto, name)
}

func TestSeedsAreResolvedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		v.start(1)
		resolver := &changingResolver{answers: fakeResolver{}}
		logs := &recorder{}
		n := v.start(2, func(c *Config) {
			c.Seeds, c.Resolver, c.Logger = []string{"seed.example"}, resolver, logs.logger()
		})
		synctest.Sleep(time.Minute)
		if got := logs.count("seeds not resolved, retrying"); got != 1 {
			t.Errorf("%d warnings of one problem, want 1", got)
		}
		resolver.set(fakeResolver{"seed.example": {addrOf(1).Addr().String()}})
		v.awaitState(n, identity(1).ID(), member.Alive)
		resolver.mu.Lock()
		before := resolver.asked
		resolver.mu.Unlock()
		synctest.Sleep(10 * seeding.Interval)
		resolver.mu.Lock()
		defer resolver.mu.Unlock()
		if got := resolver.asked - before; got != 60 {
			t.Errorf("resolved %d times in five minutes, want once in 5 s", got)
		}
	})
}

func TestANodeDoesNotJoinItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		// Only a handshake shows that the alias is this node's own address.
		n := v.start(1, func(c *Config) {
			c.Advertise = "10.7.7.7"
			c.Seeds = []string{"10.7.7.7", addrOf(1).String()}
		})
		synctest.Sleep(time.Minute)
		s := n.Stats()
		if len(n.Members()) != 1 || s.JoinFailures > 1 {
			t.Errorf("%d members, %d failed joins, want 1 and at most 1", len(n.Members()), s.JoinFailures)
		}
		if _, err := n.Join(t.Context(), "10.7.7.7"); !errors.Is(err, ErrSelf) {
			t.Errorf("Join of itself = %v, want ErrSelf", err)
		}
	})
}

func TestSeedsAreCalledWhenEverybodyIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		nodes := v.cluster(2)
		closeNode(t, nodes[0])
		v.awaitState(nodes[1], nodes[0].Self().ID, member.Dead)
		// Another node has the seed's address now, and knows no members.
		other := v.start(1, func(c *Config) { c.Identity, c.Name, c.Seeds = identity(9), "other", nil })
		v.awaitState(other, nodes[1].Self().ID, member.Alive)
		if !slices.ContainsFunc(nodes[1].Members(), func(m Member) bool { return m.ID == other.Self().ID }) {
			t.Error("the node that contacted the seed address does not list the new node there")
		}
	})
}

// failingResolver answers like a DNS server that cannot reach its upstream server.
type failingResolver struct{ err *net.DNSError }

func (r failingResolver) LookupNetIP(context.Context, string, string) ([]netip.Addr, error) {
	return nil, r.err
}

func (r failingResolver) LookupSRV(context.Context, string, string, string) (string, []*net.SRV, error) {
	return "", nil, r.err
}

// switchedResolver asks one of two resolvers.
type switchedResolver struct{ now atomic.Pointer[Resolver] }

func (r *switchedResolver) use(to Resolver) { r.now.Store(&to) }

func (r *switchedResolver) LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error) {
	return (*r.now.Load()).LookupNetIP(ctx, network, host)
}

func (r *switchedResolver) LookupSRV(ctx context.Context, service, proto, name string) (string, []*net.SRV, error) {
	return (*r.now.Load()).LookupSRV(ctx, service, proto, name)
}

// A node does not forget the addresses of its cluster when the DNS server fails.
func TestSeedsOutliveAFailureOfDNS(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		resolver := new(switchedResolver)
		resolver.use(fakeResolver{"seed.example": {addrOf(1).Addr().String()}})
		n := v.start(2, func(c *Config) { c.Seeds, c.Resolver = []string{"seed.example"}, resolver })
		time.Sleep(time.Minute) // no node runs at the seed address yet
		resolver.use(failingResolver{&net.DNSError{Err: "server misbehaving", IsTemporary: true}})
		time.Sleep(time.Minute)
		if err := n.Ready(); !errors.Is(err, ErrAlone) {
			t.Errorf("Ready = %v while the seed is silent, want ErrAlone", err)
		}
		v.start(1)
		v.awaitState(n, identity(1).ID(), member.Alive)
	})
}

// The first pod of a Kubernetes service has no other pod to wait for. The next pod is started only
// when the first one is ready.
func TestReadyMeansThatTheClusterIsFound(t *testing.T) {
	self, other := addrOf(1).Addr().String(), addrOf(2).Addr().String()
	for _, tt := range []struct {
		what     string
		resolver Resolver
		change   func(*Config)
		ready    bool
	}{
		{what: "no seeds", change: func(c *Config) { c.Seeds = nil }, ready: true},
		{what: "the name stands for this node", resolver: fakeResolver{"seed.example": {self}}, ready: true},
		{what: "a listed seed is silent", resolver: fakeResolver{"seed.example": {self, other}}},
		{what: "the server of names fails", resolver: failingResolver{&net.DNSError{IsTemporary: true}}},
		{what: "one of two seeds is silent", resolver: fakeResolver{"seed.example": {self}}, change: func(c *Config) {
			c.Seeds = append(c.Seeds, other)
		}},
		{
			what: "peers of an earlier run have moved", resolver: fakeResolver{"seed.example": {self}}, ready: true,
			change: func(c *Config) { c.Peers = []string{other} },
		},
		{what: "peers of an earlier run are all there is", ready: true, change: func(c *Config) { c.Seeds, c.Peers = nil, []string{other} }},
	} {
		synctest.Test(t, func(t *testing.T) {
			v := newVirtual(t)
			n := v.start(1, func(c *Config) {
				c.Seeds, c.Resolver = []string{"seed.example"}, tt.resolver
				if tt.change != nil {
					tt.change(c)
				}
			})
			time.Sleep(time.Minute)
			if err := n.Ready(); (err == nil) != tt.ready || err != nil && !errors.Is(err, ErrAlone) {
				t.Errorf("%s: %v, want it to be ready: %t", tt.what, err, tt.ready)
			}
			v.start(2, func(c *Config) { c.Seeds = []string{addrOf(1).String()} })
			v.await("a member", func() bool { return n.Ready() == nil })
		})
	}
}

func TestANodeIsReadyAfterItsOnlySeedHasAnsweredAndLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		nodes := v.cluster(2)
		mustSucceed(t, nodes[1].WaitReady(t.Context()))
		if _, err := nodes[0].Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		v.awaitState(nodes[1], nodes[0].Self().ID, member.Left)
		if err := nodes[1].Ready(); err != nil {
			t.Error(err)
		}
	})
}
