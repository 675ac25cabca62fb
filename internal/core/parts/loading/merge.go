package loading

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// When two clusters meet, their sizes decide who waits. But both soon list all members. So a node
// compares a lower bound for the other cluster with an upper bound for its own, and never waits by mistake.

// forwardShare bounds the load of a merge: a node tells its members of another cluster only if
// at most this many of them would fetch from each member of that one. Otherwise anti-entropy brings its data.
const forwardShare = 4

// weigh judges the cluster of a peer that has just told its state.
func (l *Loader) weigh(now member.Time, p *peer) {
	r := reportOf(p.state)
	if !l.machine.HasSynced() {
		p.Weight = catchup.Heavy
		return
	}
	if !l.machine.IsApart(&r) {
		return
	}
	p.cluster = r.Lineage[0]
	// Members that restart tell no size, and are counted one by one.
	met, listed, isNews := 0, 0, p.state.Kind != wire.SyncForwarded
	for _, other := range l.peers.all {
		if other.cluster != p.cluster {
			continue
		}
		isNews = isNews && other.Weight == catchup.Light
		if l.isLive(other.id) {
			listed++
		}
		if other == p || l.isLive(other.id) {
			met++
		}
	}
	size, own := max(met, p.state.Size), l.swim.Live()-listed
	v, _ := l.swim.Lookup(p.id)
	mayCountThisSide := l.isLive(p.id) && now.Sub(v.Since) >= stablePeriod
	if mayCountThisSide && p.state.Kind != wire.SyncForwarded { // who forwards a size has already corrected it
		size = max(met, p.state.Size-own, min(p.state.Size, 2)) // in doubt it is a cluster, so that this node says that it is stale
	}
	p.Weight = max(p.Weight, l.machine.Weigh(size, own, r.Facts != 0 && l.factsHash() == 0))
	if isNews && p.Weight > catchup.Light && own <= forwardShare*size {
		p.state.Size = size
		l.forward(p)
	}
}

// forward tells the members of the first member of another cluster. They hear of it before they list that cluster's
// members, and so can still compare the sizes.
func (l *Loader) forward(p *peer) {
	for id := range l.swim.Others() {
		if addr, _ := l.swim.Addr(id); id != p.id && l.tells(id) {
			l.out.Open(id, addr, effect.Datagram)
			l.addForwarded(p)
		}
	}
}

// sizeBeforeJoin returns the size of this node's cluster for the other side of a join, whose view has not been read yet.
func (l *Loader) sizeBeforeJoin(other member.NodeID) int {
	switch {
	case !l.status.Settled || len(l.peers.all) > 0: // it may list members of another cluster
		return l.size.get()
	case l.isLive(other):
		return l.swim.Live() - 1
	}
	return l.swim.Live()
}

// stableSize is the least number of live members in this period and the last. When two clusters meet, it leaves out the
// members that the other one has just brought. So no node seems to be of a larger cluster than it is.
type stableSize struct {
	last, least int
	period      effect.Timer
}

// stablePeriod is enough for the news of a merge to reach the members.
const stablePeriod = time.Second

// note takes the number of live members. The size grows only if mayGrow is set.
func (s *stableSize) note(now member.Time, live int, mayGrow bool) {
	if mayGrow && !s.period.Running(now) {
		s.last, s.least = s.least, live
		s.period.Start(now, stablePeriod)
	}
	s.least = min(s.least, live)
}

func (s *stableSize) get() int { return min(s.last, s.least) }
