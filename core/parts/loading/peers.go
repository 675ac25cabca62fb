package loading

import (
	"cmp"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/core/catchup"
	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// peer is a member with which this node has exchanged states. A node that has synced keeps only those of other clusters.
type peer struct {
	id       member.NodeID
	state    *wire.SyncState // the latest; nil until it has told one
	heard    member.Time     // when it has done so, or was added
	weight   catchup.Weight
	cluster  catchup.Founding // if it was of another cluster when they met
	contact  bool             // it has answered a join of this node
	joiner   bool             // this node has answered a join of it
	wanted   bool             // see [catchup.Member.Wanted]
	optional bool             // see [catchup.Member.Optional]
	stranger bool             // see [catchup.Member.Stranger]
	hasFacts bool             // its join has said that it is ready, and has facts
	asked    bool             // for its state
	follows  bool             // it is told when the state of this node changes

	question effect.Timer // runs while its answer may be on the way
	stream   effect.Timer // runs while a stream to it is likely to be open
}

const (
	// questionWait is the least time between two questions to one member.
	questionWait = 500 * time.Millisecond
	// streamKept is less than the time after which drivers close an idle stream. A datagram is cheaper than a new
	// stream, but needs a session.
	streamKept = 2 * time.Second
)

// peers keeps them in the order in which they were added. The zero value is empty.
type peers struct {
	all  []*peer
	byID map[member.NodeID]*peer
}

// add returns a peer, which it adds if need be.
func (ps *peers) add(now member.Time, id member.NodeID) *peer {
	p := ps.byID[id]
	if p == nil {
		if ps.byID == nil {
			ps.byID = make(map[member.NodeID]*peer)
		}
		p = &peer{id: id, heard: now}
		ps.all, ps.byID[id] = append(ps.all, p), p
	}
	return p
}

func (ps *peers) remove(unwanted func(*peer) bool) {
	ps.all = slices.DeleteFunc(ps.all, func(p *peer) bool {
		isUnwanted := unwanted(p)
		if isUnwanted {
			delete(ps.byID, p.id)
		}
		return isUnwanted
	})
	if len(ps.all) == 0 {
		*ps = peers{}
	}
}

// take keeps a state, unless a later one has overtaken it.
func (p *peer) take(now member.Time, s *wire.SyncState) {
	if p.state == nil || cmp.Or(cmp.Compare(s.Epoch, p.state.Epoch), cmp.Compare(s.Seq, p.state.Seq)) >= 0 {
		p.state, p.heard = new(*s), now
	}
}

func (p *peer) member() catchup.Member {
	return catchup.Member{
		ID: p.id, Report: reportOf(p.state), Heard: p.heard, Contact: p.contact, Joiner: p.joiner,
		Wanted: p.wanted, Optional: p.optional, Stranger: p.stranger, Weight: p.weight,
	}
}

func reportOf(s *wire.SyncState) catchup.Report {
	return catchup.Report{
		Ready: s.Ready, Lone: s.Lone, Expects: s.Expects, Refused: s.Refused, Data: catchup.State(s.Data),
		Lineage: catchup.Lineage{}.Union(s.Lineage), Facts: s.Facts,
	}
}
