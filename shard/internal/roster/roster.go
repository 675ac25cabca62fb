// Package roster knows the members of a map, and derives the layout from them.
//
// Each member describes itself on a card, which it publishes as metadata and also sends to the others directly (greet.go). The
// node's failure detector says which of them are reachable. A member that holds nothing stays in the phase Waiting, in which
// nobody learns of it.
package roster

import (
	"context"
	"encoding/json"
	"maps"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
	"github.com/hearsay-gossip/hearsay/internal/frontend/sharding"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/shard/internal/link"
	"github.com/hearsay-gossip/hearsay/shard/internal/pace"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
)

// View is the members at one moment. It never changes.
type View struct {
	// Layout is replaced whenever a peer comes or goes. Its own cards may be older than those below.
	*place.Layout
	Self  place.Card
	Cards map[uint64]place.Card // of the reachable members and this one, by run
	Peers map[uint64]*Peer      // the other reachable members, by run
	// Absent are the members that are suspected, or dead but possibly behind a partition.
	Absent []place.Card
	// Bereaved is set once some member has gone that may have had keys.
	Bereaved bool
	// Rival is a holder of the other kind that precedes all of this member's kind, or nil; see kinds.go.
	Rival *place.Card
	// Access follows from the cards of the other members.
	Access sharding.Access
}

// Roster is one run's list of the members. It is safe for concurrent use.
type Roster struct {
	Endpoint *link.Endpoint

	ctx        context.Context // ends when the map is closed
	node       *hearsay.Node
	topic      string
	holds      bool // otherwise another run on the same node may hold the map
	view       atomic.Pointer[View]
	onChange   func(*View)
	publishing chan struct{} // a lock for the card in the metadata

	keepsToExposed bool

	mu       sync.Mutex
	self     place.Card
	cards    map[member.NodeID]heardCard
	peers    map[uint64]*Peer
	doubted  map[member.NodeID]uint64 // the runs that are not reachable
	rests    map[member.NodeID]*rest
	bereaved bool
	rival    *place.Card // it stays once this member has made itself known
}

type heardCard struct {
	place.Card
	heard time.Time
}

const (
	// unlistedPatience is how long a card counts although the node does not list its member yet. Gossip needs a few seconds at most.
	unlistedPatience = 15 * time.Second
	// reviewInterval is how often the roster looks for the ends of waits, which no event marks.
	reviewInterval = 5 * time.Second
)

// Topic returns a map's key in the metadata, which is also the prefix of its topics.
func Topic(name string) string { return sharding.CardPrefix + name }

// RandomID returns a number that is not 0.
func RandomID() uint64 { return rand.Uint64() | 1 }

// New returns the roster of a new run, which lasts until ctx ends. options has what the card announces, and is nil for
// a member that holds nothing.
func New(ctx context.Context, node *hearsay.Node, name string, shards, copies int, options *place.Card) *Roster {
	r := &Roster{
		ctx: ctx, node: node, topic: Topic(name), publishing: make(chan struct{}, 1), onChange: func(*View) {},
		cards: map[member.NodeID]heardCard{}, peers: map[uint64]*Peer{}, doubted: map[member.NodeID]uint64{}, rests: map[member.NodeID]*rest{},
	}
	var self place.Card
	if r.holds = options != nil; r.holds {
		self = *options
	}
	var last place.Card // of the previous run, if there was one
	if text, found := node.Meta().Get(r.topic); found {
		_ = json.Unmarshal(text, &last) // anything else is overwritten
	}
	m := node.Self()
	self.ID, self.Epoch, self.Zone = m.ID, m.Epoch, m.Zone
	self.Opening, self.Run, self.Revision, self.Protocol = last.Opening+1, RandomID(), 1, place.Protocol
	self.Since = time.Now().UnixMicro()
	r.self, r.Endpoint = self, link.New(ctx, node, r.topic, self.Run, r)
	r.view.Store(&View{Layout: place.New(shards, copies), Self: self})
	return r
}

// Follow keeps the roster up to date, and calls ended when the node stops or has left. onChange, unless it is nil, gets each new view.
// Its calls come one at a time, and it must not call the roster other than for the view.
func (r *Roster) Follow(onChange func(*View), ended func()) {
	events := r.node.SelectedEvents(r.ctx, nil)
	r.change(func() {
		if onChange != nil {
			r.onChange = onChange
		}
	})
	r.ReadMetadata()
	go sleep.Every(r.ctx, reviewInterval, func() { r.change(func() {}) })
	go func() {
		defer ended()
		for e := range events {
			switch {
			case e.Kind == hearsay.Left && e.Member.Self:
				return
			case e.Kind == hearsay.MetaSet && e.Key == r.topic:
				if c, isCard := cardIn(e.Value, e.Member.ID); isCard {
					r.Learn(c)
				}
			case e.Kind == hearsay.Resync:
				r.ReadMetadata()
				fallthrough
			case e.Kind != hearsay.MetaSet:
				r.change(func() {})
			}
		}
	}()
}

// View returns the present view. It takes no lock.
func (r *Roster) View() *View { return r.view.Load() }

// Self returns this member's card.
func (r *Roster) Self() place.Card { return r.View().Self }

// CardOf returns the last card of a member, even if that is not reachable.
func (r *Roster) CardOf(id member.NodeID) (place.Card, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c, known := r.cards[id]
	return c.Card, known
}

// AllCards returns the last cards of all other members.
func (r *Roster) AllCards() (all []place.Card) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.cards {
		all = append(all, c.Card)
	}
	return all
}

// change runs a function under the lock, and then derives a new view.
func (r *Roster) change(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
	r.refresh()
}

// Amend changes this member's card if f returns true. The peers get the new card with the next greeting.
func (r *Roster) Amend(f func(*place.Card) bool) (changed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if changed = f(&r.self); changed {
		r.self.Revision++
		r.refresh()
	}
	return changed
}

// Publish puts this member's card into the node's metadata.
func (r *Roster) Publish() {
	r.publishing <- struct{}{} // so that an older card cannot overwrite a newer one
	defer func() { <-r.publishing }()
	self := r.Self()
	if self.Phase == place.Waiting || (r.ctx.Err() != nil && self.Phase != place.Gone) { // the key may belong to a later run
		return
	}
	text, _ := json.Marshal(self) // a card always encodes
	err := r.node.SetMeta(context.Background(), r.topic, text)
	if err != nil && !link.IsAny(err, hearsay.ErrClosed, hearsay.ErrLeft) {
		r.node.Logger().Error("cannot publish the map in the node's metadata", "key", r.topic, "err", err)
	}
}

// ReadMetadata learns the cards of all members that the node lists.
func (r *Roster) ReadMetadata() {
	var cards []place.Card
	for _, m := range r.node.Members() {
		if c, isCard := cardIn(r.node.LastMetaOf(m.ID)[r.topic], m.ID); isCard {
			cards = append(cards, c)
		}
	}
	r.Learn(cards...)
}

// cardIn reads the card in a member's metadata. A card speaks only for its own member, whoever has written it.
func cardIn(text []byte, of member.NodeID) (c place.Card, isCard bool) {
	err := json.Unmarshal(text, &c)
	return c, err == nil && c.ID == of
}

// Learn adds cards, unless the roster has newer ones.
func (r *Roster) Learn(cards ...place.Card) {
	r.mu.Lock()
	defer r.mu.Unlock()
	isNews := false
	for _, c := range cards {
		isOwn := c.ID == r.self.ID && r.holds
		if !isOwn && c.Phase != place.Waiting && c.Compare(r.cards[c.ID].Card) > 0 {
			r.cards[c.ID], isNews = heardCard{c, time.Now()}, true
		}
	}
	if isNews {
		r.refresh()
	}
}

// NoteClosed implements [link.Roster].
func (r *Roster) NoteClosed(p *link.Peer) {
	r.change(func() {
		if c := r.cards[p.ID]; c.Run == p.Run {
			c.Phase = place.Gone
			r.cards[p.ID] = c
		}
	})
}

// presence is what the failure detector says about a run.
type presence uint8

const (
	reachable presence = iota
	absent             // suspected, or dead but possibly behind a partition
	dropped
	forgotten
)

func (r *Roster) presenceOf(c heardCard) presence {
	m, listed := r.node.LookupID(c.ID)
	unlisted := !listed || m.Epoch < c.Epoch
	switch {
	case unlisted && time.Since(c.heard) > unlistedPatience:
		return forgotten
	case c.Phase == place.Gone, listed && m.Epoch > c.Epoch:
		return dropped
	case unlisted, m.State == member.Alive:
		return reachable
	case m.Held, m.State == member.Suspect && !m.Abandoned:
		return absent
	}
	return dropped
}

// refresh derives the view from the cards and the node's member list. The caller holds mu.
func (r *Roster) refresh() {
	v := &View{Layout: r.View().Layout, Cards: map[uint64]place.Card{}}
	for id, c := range r.cards {
		switch r.presenceOf(c) {
		case reachable:
			v.Cards[c.Run] = c.Card
		case absent:
			v.Absent = append(v.Absent, c.Card)
			r.doubted[id] = c.Run
		case forgotten:
			delete(r.cards, id)
			delete(r.doubted, id)
		case dropped:
			r.doubted[id] = c.Run
			r.bereaved = r.bereaved || (c.Agent == r.self.Agent && place.Between(place.Copying, place.Leaving)(c.Phase))
		}
	}
	r.sift(v)
	havePeersChanged := r.updatePeers(v.Cards)
	epoch := r.node.Self().Epoch // it rises if the node has had to outrank an earlier run
	if r.updateAwaits(v.Cards) || epoch != r.self.Epoch {
		r.self.Epoch = epoch
		r.self.Revision++
		go r.Publish()
	}
	v.Cards[r.self.Run] = r.self
	v.Self, v.Peers, v.Bereaved = r.self, maps.Clone(r.peers), r.bereaved

	members := place.Members{Cards: v.Cards, Missing: len(v.Absent), Overdue: r.overdue()}
	if havePeersChanged || !v.IsFor(members) {
		v.Layout = v.With(members)
		r.updateRests(v.Resting)
	}
	r.view.Store(v)
	r.onChange(v)
	for _, p := range r.peers {
		pace.Wake(p.wake)
	}
}

// updatePeers makes the peers those of some cards, and reports whether any has come or gone. The caller holds mu.
func (r *Roster) updatePeers(present map[uint64]place.Card) (changed bool) {
	for run, p := range r.peers {
		if _, stays := present[run]; !stays {
			p.Drop()
			delete(r.peers, run)
			r.bereaved, changed = true, true
		}
	}
	for run, c := range present {
		if r.peers[run] == nil {
			r.peers[run] = r.newPeer(c)
			changed = true
		}
	}
	return changed
}
