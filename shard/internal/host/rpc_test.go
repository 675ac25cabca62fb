package host

import (
	"context"
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/link"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
	"github.com/hearsay-gossip/hearsay/shard/internal/replication"
	"github.com/hearsay-gossip/hearsay/shard/internal/roster"
)

// withPeer runs a test on a serving member that has one shard and one peer. The test answers the RPCs at the peer's endpoint.
func withPeer(t *testing.T, test func(t *testing.T, s *shard, p *peer, far *link.Endpoint)) {
	withIdleHost(t, 2, func(t *testing.T, c *hearsaytest.Cluster, h *Host) {
		far := roster.New(t.Context(), c.Node(1), "m", 1, 3, &place.Status{})
		status := far.Self()
		p := newPeer(h, &roster.Peer{Peer: h.roster.Endpoint.Add(status.ID, status.Run)})
		v := viewOf(h.run)
		v.Self.Phase = place.Serving
		v.add(p, status)
		h.show(v)
		test(t, h.shards[0], p, far.Endpoint)
	})
}

func TestAdviceIsIgnoredIfTheTermOrTheLayoutHasChangedSinceTheReport(t *testing.T) {
	for name, meanwhile := range map[string]func(*shard){
		"nothing":      func(*shard) {},
		"a new term":   func(s *shard) { s.Promise(message.Term{N: 9, Run: 3}) },
		"a new layout": func(s *shard) { s.reassign(s.view) },
	} {
		withPeer(t, func(t *testing.T, s *shard, p *peer, far *link.Endpoint) {
			s.view.Homes[0][0].Run = p.Run
			put(s.Copy(), "k")
			reportRPC.Handle(far, func(context.Context, place.Status, message.Report) ([]message.Advice, error) {
				s.locked(func() { meanwhile(s) })
				return []message.Advice{message.Discard}, nil
			})
			isConfirmed, want := p.sendReport(), name == "nothing"
			if isConfirmed != want || s.IsEmpty() != want {
				t.Errorf("after %s, the report is confirmed: %t, and the copy is erased: %t", name, isConfirmed, s.IsEmpty())
			}
		})
	}
}

func TestAClaimantHeedsWhatOnlyItsPeerKnowsOfTheMap(t *testing.T) {
	for name, c := range map[string]struct {
		answer message.Promises
		status place.Status
		want   replication.Verdict
	}{
		"nothing":                   {want: replication.Whole},
		"an absent holder":          {answer: message.Promises{Holders: holders.List{{Disk: 3}}}, want: replication.Waiting},
		"a loss":                    {answer: message.Promises{MayHaveHadKeys: true}, want: replication.Partial},
		"that it may lack members":  {status: place.Status{Unsure: true}, want: replication.Waiting},
		"a holder that has replied": {answer: message.Promises{Disk: 3, Holders: holders.List{{Disk: 3}}}, want: replication.Whole},
	} {
		withPeer(t, func(t *testing.T, s *shard, p *peer, far *link.Endpoint) {
			s.view.Statuses, c.answer.Shards = map[uint64]place.Status{p.Run: c.status}, []message.Promise{{Granted: true}}
			claimRPC.Handle(far, func(context.Context, place.Status, []message.Claim) (message.Promises, error) { return c.answer, nil })
			r := s.host.beginRound(s.view)
			s.host.ask(r)
			if !s.host.finishRound(r) {
				t.Fatalf("the peer knows of %s, and the claim has failed", name)
			}
			if got := verdictOf(s); got != c.want {
				t.Errorf("the peer knows of %s, and the verdict is %d, want %d", name, got, c.want)
			}
			if isAwaited := s.host.ledger.awaitsAny(); isAwaited != (name == "an absent holder") {
				t.Errorf("the peer knows of %s, and the claimant waits for a holder: %t", name, isAwaited)
			}
		})
	}
}

// The peer of these tests serves no copies.
func TestAFailedFetchLeavesTheCopyAsItWas(t *testing.T) {
	more := replica.Vector{7: 2}
	for name, succeeds := range map[string]func(*shard, *peer, *link.Endpoint) bool{
		"a follower": func(s *shard, p *peer, _ *link.Endpoint) bool {
			offer := message.Offer{Term: message.Term{N: 1, Run: p.Run}, Seen: more, Complete: true}
			_, err := s.host.onCopy(s.host.ctx, *p.status.Load(), offer)
			return err == nil
		},
		"a claimant": func(s *shard, _ *peer, far *link.Endpoint) bool {
			claimRPC.Handle(far, func(context.Context, place.Status, []message.Claim) (message.Promises, error) {
				return message.Promises{Shards: []message.Promise{{Granted: true, Complete: true, Seen: more}}}, nil
			})
			r := s.host.beginRound(s.view)
			s.host.ask(r)
			return s.host.finishRound(r)
		},
	} {
		withPeer(t, func(t *testing.T, s *shard, p *peer, far *link.Endpoint) {
			put(s.Copy(), "k")
			if succeeds(s, p, far) || s.IsFollowing() || s.IsComplete() || s.Copy().Get("k") == "" || s.Copy().Seen[7] != 1 {
				t.Errorf("%s has the keys %q, follows: %t, and is complete: %t", name, slices.Collect(s.Copy().Items), s.IsFollowing(), s.IsComplete())
			}
		})
	}
}
