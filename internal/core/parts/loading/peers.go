package loading

import (
	"cmp"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// peer is a member with which this node has exchanged states. A node that has synced keeps only those of other clusters.
type peer struct {
	id      member.NodeID
	state   *wire.SyncState  // the latest; nil until it has told one
	heard   member.Time      // when it has done so, or was added
	cluster catchup.Founding // if it was of another cluster when they met

	catchup.Relation
	hasFacts bool // its join has said that it is ready, and has facts
	asked    bool // for its state
	follows  bool // it is told when the state of this node changes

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

// isContact reports whether a member has answered a join of this node.
func (ps *peers) isContact(id member.NodeID) bool {
	p := ps.byID[id]
	return p != nil && p.Contact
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
	return catchup.Member{ID: p.id, Report: reportOf(p.state), Heard: p.heard, Relation: p.Relation}
}

// isReady reports whether the peer has said that it is ready.
func (p *peer) isReady() bool { return p.state != nil && p.state.Ready }

func reportOf(s *wire.SyncState) catchup.Report {
	return catchup.Report{
		Readiness: readinessOf(s), Lone: s.Lone, Data: catchup.State(s.Data),
		Lineage: catchup.Lineage{}.Union(s.Lineage), Facts: s.Facts,
	}
}

// readinessOf reads three flags of a message, of which every release sets at most one.
func readinessOf(s *wire.SyncState) catchup.Readiness {
	switch {
	case s.Ready:
		return catchup.Ready
	case s.Refused:
		return catchup.Refused
	case s.Expects:
		return catchup.Expecting
	}
	return catchup.Starting
}
