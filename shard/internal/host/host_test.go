package host

import (
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/frontend/sharding"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
	"github.com/hearsay-gossip/hearsay/shard/internal/replication"
	"github.com/hearsay-gossip/hearsay/shard/internal/roster"
)

// The rules of replication are tested in that package, and whole maps in package shard.

// idleHost returns a member with one shard, none of whose goroutines run.
func idleHost(t *testing.T, node *hearsay.Node) *Host {
	h := &Host{run: 1, ctx: t.Context(), node: node, log: slog.New(slog.DiscardHandler), cfg: Config{Name: "m", Shards: 1, MaxBytes: 1 << 20}}
	h.cfg.OnViolation = func(bug error) { t.Error(bug) }
	h.joinAllowance(t.Context())
	h.site = sharding.Site{ForgetAfter: time.Hour, IsRetired: func(member.NodeID, uint64) bool { return false }}
	h.ledger, h.doubts, h.roster = newLedger(h), newDoubts(h), roster.New(t.Context(), node, "m", 1, 3, &place.Status{})
	h.shards = []*shard{newShard(h, 0)}
	h.show(viewOf(h.run))
	return h
}

func withIdleHost(t *testing.T, nodes int, test func(*testing.T, *hearsaytest.Cluster, *Host)) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: nodes})
		test(t, c, idleHost(t, c.Node(0)))
	})
}

// viewOf returns a view of the run 1 without peers, in which some run is the only home of the only shard.
func viewOf(owner uint64) *view {
	return &view{peers: map[uint64]*peer{}, View: &roster.View{
		Layout: &place.Layout{Homes: [][]place.Home{{{Run: owner}}}}, Self: place.Status{Run: 1},
		Peers: map[uint64]*roster.Peer{}, Statuses: map[uint64]place.Status{},
	}}
}

func (v *view) add(p *peer, status place.Status) {
	p.status.Store(&status)
	v.peers[status.Run], v.Peers[status.Run], v.Statuses[status.Run] = p, p.Peer, status
}

// show gives an idle member a view.
func (h *Host) show(v *view) {
	v.derive(nil)
	h.view.Store(v)
	h.eachShard(func(s *shard) { s.reassign(v) })
}

// put makes the next change of the writer 7.
func put(r *replica.Replica, key string) {
	d := replica.Dot{Writer: 7, N: r.Seen[7] + 1}
	r.Apply(replica.Change{Dedup: replica.Dedup{Dot: d}, Item: replica.NewItem(key, replica.Version{Dot: d}, []byte("v"))})
}

// verdictOf returns what a claimant that has taken a shard over has made of it.
func verdictOf(s *shard) replication.Verdict {
	switch {
	case s.Primary().IsWaiting():
		return replication.Waiting
	case s.host.lost.Load() > 0:
		return replication.Partial
	}
	return replication.Whole
}

func TestAShardThatDoesNotExistIsRefused(t *testing.T) {
	withIdleHost(t, 1, func(t *testing.T, _ *hearsaytest.Cluster, h *Host) {
		none := message.Claim{Shard: 1}
		_, errClaim := h.onClaims(t.Context(), place.Status{}, []message.Claim{none})
		_, errCopy := h.onCopy(t.Context(), place.Status{}, message.Offer{Claim: none})
		_, errReport := h.onReport(t.Context(), place.Status{}, message.Report{Holdings: []message.Holding{{Claim: none}}})
		_, errExport := h.Export(message.Fetch{Claim: none})
		if errs := []error{errClaim, errCopy, errReport, errExport}; slices.Contains(errs, nil) {
			t.Errorf("the errors are %v", errs)
		}
	})
}

func TestAnHeirStaysAndHasADiskIfTheMemberHasOne(t *testing.T) {
	for heir, want := range map[*place.Status]bool{
		{Phase: place.Serving, Disk: 2}: true, {Phase: place.Serving}: false, {Phase: place.Draining, Disk: 2}: false,
	} {
		h, v := &Host{disk: &disk{id: 1}}, viewOf(2)
		v.add(&peer{}, *heir)
		h.show(v)
		if h.HasHeir() != want {
			t.Errorf("%+v is an heir: %t", *heir, !want)
		}
	}
}
