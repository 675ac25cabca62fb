package link

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
)

// end is a member with a fixed list of peers, which have no sessions.
type end struct {
	*Endpoint
	self   place.Status
	peers  [3]*Peer
	silent atomic.Pointer[Peer] // announces no relays
	closed atomic.Int32         // counts the peers whose runs have ended
	stop   context.CancelFunc
	echoed atomic.Int32

	refusesDirectProbes atomic.Bool
}

func (e *end) Self() place.Status    { return e.self }
func (e *end) Learn(...place.Status) {}
func (e *end) NoteClosed(*Peer)      { e.closed.Add(1) }

func (e *end) Relays() []*Peer {
	return slices.DeleteFunc(slices.Clone(e.peers[:]), func(p *Peer) bool { return p == nil || p == e.silent.Load() })
}

type echoRequest struct {
	Delay   time.Duration
	Padding string
}

var echoRPC = RPC[echoRequest, struct{}]{Name: "echo", Limit: 1000, Timeout: 20 * time.Second}

// withEnds runs a test on three members. p is the first one's link to the second, for which the third can be the relay.
func withEnds(t *testing.T, test func(t *testing.T, c *hearsaytest.Cluster, ends [3]*end, p *Peer)) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 3})
		var ends [3]*end
		for i := range ends {
			ctx, stop := context.WithCancel(t.Context())
			e := &end{self: place.Status{ID: c.Node(i).Self().ID, Run: uint64(1 + i)}, stop: stop}
			e.Endpoint = New(ctx, c.Node(i), "m", e.self.Run, e)
			for other := range ends {
				if other != i {
					e.peers[other] = e.Add(c.Node(other).Self().ID, uint64(1+other))
				}
			}
			probeRPC.Handle(e.Endpoint, func(ctx context.Context, from place.Status, isRelayed bool) (struct{}, error) {
				if !isRelayed && e.refusesDirectProbes.Load() {
					return struct{}{}, errors.New("refused")
				}
				return e.onProbe(ctx, from, isRelayed)
			})
			echoRPC.Handle(e.Endpoint, func(_ context.Context, _ place.Status, q echoRequest) (struct{}, error) {
				e.echoed.Add(1)
				time.Sleep(q.Delay)
				return struct{}{}, nil
			})
			ends[i] = e
		}
		time.Sleep(5 * time.Second) // a node that has just started lets requests wait for a handler
		go ends[0].peers[1].keepRoute()
		test(t, c, ends, ends[0].peers[1])
	})
}

func callEcho(p *Peer, q echoRequest) error {
	_, err := echoRPC.Send(context.Background(), p, q)
	return err
}

// breakLink cuts the link of p, and waits until that has a relay.
func breakLink(t *testing.T, c *hearsaytest.Cluster, p *Peer) {
	t.Helper()
	c.CutLink(0, 1)
	if err := callEcho(p, echoRequest{}); !errors.Is(err, context.Canceled) || p.isDirect() {
		t.Fatalf("a request on a broken link gives %v, and the route is direct: %t", err, p.isDirect())
	}
}

func TestRequestsTakeARelayOnlyWhileTheLinkIsBroken(t *testing.T) {
	withEnds(t, func(t *testing.T, c *hearsaytest.Cluster, ends [3]*end, p *Peer) {
		breakLink(t, c, p)
		if err := callEcho(p, echoRequest{}); err != nil || ends[1].echoed.Load() != 1 {
			t.Errorf("a relayed request gives %v, and has run %d times", err, ends[1].echoed.Load())
		}
		if err := callEcho(p, echoRequest{Delay: 3 * routeReview}); err != nil {
			t.Errorf("a request that outlasts some reviews of its route gives %v", err)
		}
		c.Heal()
		time.Sleep(3 * routeReview)
		if !p.isDirect() {
			t.Error("the relay stays in use")
		}
	})
}

func TestNoRelayIsUsedIfThePeerOrTheNetworkIsSlow(t *testing.T) {
	for _, latency := range []time.Duration{time.Millisecond, 700 * time.Millisecond, 3 * time.Second} {
		withEnds(t, func(t *testing.T, c *hearsaytest.Cluster, ends [3]*end, p *Peer) {
			c.SetLatency(latency)
			before := p.route.Load()
			err := callEcho(p, echoRequest{Delay: 8 * time.Second})
			if isGone := errors.Is(err, hearsay.ErrGone); (err != nil && !isGone) || p.route.Load() != before || ends[1].echoed.Load() > 1 {
				t.Errorf("with a latency of %v, the request gives %v, and the route is %+v", latency, err, p.route.Load())
			}
			time.Sleep(time.Minute)
		})
	}
}

func TestNoRelayIsUsedUnlessItAndTheTargetAnnounceThat(t *testing.T) {
	for _, older := range []int{1, 2} {
		withEnds(t, func(t *testing.T, c *hearsaytest.Cluster, ends [3]*end, p *Peer) {
			ends[0].silent.Store(ends[0].peers[older])
			c.CutLink(0, 1)
			if err := callEcho(p, echoRequest{}); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("if member %d does not announce relays, a request gives %v", older, err)
			}
		})
	}
}

func TestNoRelayIsUsedByAMemberThatTheTargetDoesNotList(t *testing.T) {
	withEnds(t, func(t *testing.T, c *hearsaytest.Cluster, ends [3]*end, p *Peer) {
		ends[0].self.ID = member.NodeID{9}
		c.CutLink(0, 1)
		if err := callEcho(p, echoRequest{}); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a request gives %v", err)
		}
	})
}

func TestNoRelayIsUsedByAMemberThatTheTargetListsAsGone(t *testing.T) {
	withEnds(t, func(t *testing.T, c *hearsaytest.Cluster, ends [3]*end, _ *Peer) {
		c.Crash(2)
		time.Sleep(time.Minute)
		if _, isListed := c.Node(1).LookupID(ends[2].self.ID); !isListed {
			t.Fatal("the target has forgotten the member")
		}
		if _, err := ends[1].onProbe(t.Context(), ends[2].self, true); !errors.Is(err, errNoMember) {
			t.Errorf("a relayed probe gives %v", err)
		}
	})
}

func TestNoRelayGetsAroundARefusal(t *testing.T) {
	withEnds(t, func(t *testing.T, _ *hearsaytest.Cluster, ends [3]*end, p *Peer) {
		ends[1].refusesDirectProbes.Store(true)
		if p.race(p.candidates()) != nil {
			t.Error("a relay wins the race")
		}
	})
}

func TestReunionEndsTheRequestsInFlight(t *testing.T) {
	withEnds(t, func(t *testing.T, _ *hearsaytest.Cluster, _ [3]*end, p *Peer) {
		time.AfterFunc(headStart/4, p.Reunite)
		if err := callEcho(p, echoRequest{Delay: headStart / 2}); !errors.Is(err, context.Canceled) {
			t.Errorf("the request gives %v", err)
		}
		if err := callEcho(p, echoRequest{Delay: headStart / 2}); err != nil {
			t.Errorf("the next request gives %v", err)
		}
	})
}

func TestOnlyTheEndOfTheTargetCountsAsThat(t *testing.T) {
	for stopped, wantClosed := range map[int]int32{1: 1, 2: 0} {
		withEnds(t, func(t *testing.T, c *hearsaytest.Cluster, ends [3]*end, p *Peer) {
			breakLink(t, c, p)
			ends[stopped].stop()
			err := callEcho(p, echoRequest{})
			if !hasDoneNothing(err) || ends[0].closed.Load() != wantClosed {
				t.Errorf("after the end of member %d, a request gives %v, and %d peers count as closed", stopped, err, ends[0].closed.Load())
			}
		})
	}
}

// A caller would otherwise take its write for undone.
func TestRequestWhoseRelayEndsMeanwhileMayHaveRun(t *testing.T) {
	withEnds(t, func(t *testing.T, c *hearsaytest.Cluster, ends [3]*end, p *Peer) {
		breakLink(t, c, p)
		time.AfterFunc(time.Second/2, ends[2].stop)
		if err := callEcho(p, echoRequest{Delay: time.Second}); err == nil || hasDoneNothing(err) {
			t.Errorf("the request gives %v", err)
		}
		time.Sleep(time.Second)
	})
}

func TestRelayRefusesWhatExceedsItsBuffer(t *testing.T) {
	withEnds(t, func(t *testing.T, c *hearsaytest.Cluster, ends [3]*end, p *Peer) {
		breakLink(t, c, p)
		const size = MessageMax - 1000
		const fitting = relayBytesMax / size
		padding := strings.Repeat("x", size)
		var refused atomic.Int32
		var asking sync.WaitGroup
		for range fitting + 2 {
			asking.Go(func() {
				if errors.Is(callEcho(p, echoRequest{10 * time.Second, padding}), errNotRelayed) {
					refused.Add(1)
				}
			})
		}
		asking.Wait()
		if refused.Load() != 2 || ends[1].echoed.Load() != fitting {
			t.Errorf("%d requests were refused, and %d have run", refused.Load(), ends[1].echoed.Load())
		}
		if err := callEcho(p, echoRequest{Padding: padding}); err != nil {
			t.Errorf("the buffer stays full: %v", err)
		}
	})
}

func TestSessionThatAnswersNothingPutsTheRouteInDoubt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, far := withSession(t, newCounting(1))
		go io.Copy(io.Discard, far) //nolint:errcheck // it ends with the session
		synctest.Sleep(pingAfter)
		if len(p.doubts) == 0 {
			t.Error("an unanswered batch has raised no doubt")
		}
	})
}

func TestOnlyAPollThatMayNotWaitPutsTheRouteInDoubt(t *testing.T) {
	for poll, want := range map[message.Poll]int{message.PollWait: 0, message.PollNow: 1} {
		synctest.Test(t, func(t *testing.T) {
			p, far := withSession(t, newCounting(0))
			go io.Copy(io.Discard, far) //nolint:errcheck // it ends with the session
			p.Call(&message.Request{Op: message.Changes, Token: uint64(poll)}, true, func(message.Response) {})
			synctest.Sleep(pingAfter)
			if len(p.doubts) != want {
				t.Errorf("poll %d has raised %d doubts", poll, len(p.doubts))
			}
		})
	}
}
