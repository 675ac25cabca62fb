// Package roster knows the members of a map, and derives the layout from them.
//
// Each member describes itself on a status, which it publishes as metadata and also sends to the others directly (greet.go). The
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
	// Layout is replaced whenever a peer comes or goes. Its own statuses may be older than those below.
	*place.Layout
	Self     place.Status
	Statuses map[uint64]place.Status // of the reachable members and this one, by run
	Peers    map[uint64]*Peer        // the other reachable members, by run
	// Absent are the members that are suspected, or dead but possibly behind a partition.
	Absent []place.Status
	// Refusing are the members that are not reachable, and whose hosts had refused the last connection before that.
	Refusing []member.NodeID
	// MayHaveHadKeys is set once some member has gone that may have had keys.
	MayHaveHadKeys bool
	// Rival is a holder of the other kind that precedes all of this member's kind, or nil; see kinds.go.
	Rival *place.Status
	// Access follows from the statuses of the other members.
	Access sharding.Access
	// IsCache is set unless some holder has opened the map as a store.
	IsCache bool
	// IsOutnumbered is set in a cache while at least half of its holders are silent, and not proven to have crashed.
	IsOutnumbered bool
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
	publishing chan struct{} // a lock for the status in the metadata

	keepsToExposed bool

	mu         sync.Mutex
	self       place.Status
	statuses   map[member.NodeID]heardStatus
	peers      map[uint64]*Peer
	doubted    map[member.NodeID]uint64 // the runs that are not reachable
	rests      map[member.NodeID]*rest
	formerKeys bool
	rival      *place.Status // it stays once this member has made itself known
}

type heardStatus struct {
	place.Status
	heard      time.Time
	hasRefused bool // see [View.Refusing]
}

const (
	// unlistedPatience is how long a status counts although the node does not list its member yet. Gossip needs a few seconds at most.
	unlistedPatience = 15 * time.Second
	// reviewInterval is how often the roster looks for the ends of waits, which no event marks.
	reviewInterval = 5 * time.Second
)

// Topic returns a map's key in the metadata, which is also the prefix of its topics.
func Topic(name string) string { return sharding.KeyPrefix + name }

// RandomID returns a number that is not 0.
func RandomID() uint64 { return rand.Uint64() | 1 }

// New returns the roster of a new run, which lasts until ctx ends. options has what the status announces, and is nil for
// a member that holds nothing.
func New(ctx context.Context, node *hearsay.Node, name string, shards, copies int, options *place.Status) *Roster {
	r := &Roster{
		ctx: ctx, node: node, topic: Topic(name), publishing: make(chan struct{}, 1), onChange: func(*View) {},
		statuses: map[member.NodeID]heardStatus{}, peers: map[uint64]*Peer{}, doubted: map[member.NodeID]uint64{}, rests: map[member.NodeID]*rest{},
	}
	var self place.Status
	if r.holds = options != nil; r.holds {
		self = *options
	}
	if r.holds { // over all maps, so that a run also follows one whose status has been deleted
		for _, last := range ownStatuses(node) {
			self.Opening = max(self.Opening, last.Opening)
		}
	}
	m := node.Self()
	self.ID, self.Epoch, self.Zone = m.ID, m.Epoch, m.Zone
	self.Opening, self.Run, self.Revision, self.Protocol = self.Opening+1, RandomID(), 1, place.Protocol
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
				if c, isStatus := statusIn(e.Value, e.Member.ID); isStatus {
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

// Self returns this member's status.
func (r *Roster) Self() place.Status { return r.View().Self }

// StatusOf returns the last status of a member, even if that is not reachable.
func (r *Roster) StatusOf(id member.NodeID) (place.Status, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c, known := r.statuses[id]
	return c.Status, known
}

// AllStatuses returns the last statuses of all other members.
func (r *Roster) AllStatuses() (all []place.Status) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.statuses {
		all = append(all, c.Status)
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

// Amend changes this member's status if f returns true. The peers get the new status with the next greeting.
func (r *Roster) Amend(f func(*place.Status) bool) (changed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if changed = f(&r.self); changed {
		r.self.Revision++
		r.refresh()
	}
	return changed
}

// Publish puts this member's status into the node's metadata.
func (r *Roster) Publish() {
	r.publishing <- struct{}{} // so that an older status cannot overwrite a newer one
	defer func() { <-r.publishing }()
	self := r.Self()
	if self.Phase == place.Waiting || (r.ctx.Err() != nil && self.Phase != place.Gone) { // the key may belong to a later run
		return
	}
	text, _ := json.Marshal(self) // a status always encodes
	err := r.node.SetMeta(context.Background(), r.topic, text)
	if err != nil && !link.IsAny(err, hearsay.ErrClosed, hearsay.ErrLeft) {
		r.node.Logger().Error("cannot publish the map in the node's metadata", "key", r.topic, "err", err)
	}
}

// ReadMetadata learns the statuses of all members that the node lists.
func (r *Roster) ReadMetadata() {
	var statuses []place.Status
	for _, m := range r.node.Members() {
		if c, isStatus := statusIn(r.node.LastMetaOf(m.ID)[r.topic], m.ID); isStatus {
			statuses = append(statuses, c)
		}
	}
	r.Learn(statuses...)
}

// statusIn reads the status in a member's metadata. A status speaks only for its own member, whoever has written it.
func statusIn(text []byte, of member.NodeID) (c place.Status, isStatus bool) {
	err := json.Unmarshal(text, &c)
	return c, err == nil && c.ID == of
}

// Learn adds statuses, unless the roster has newer ones.
func (r *Roster) Learn(statuses ...place.Status) {
	r.mu.Lock()
	defer r.mu.Unlock()
	isNews := false
	for _, c := range statuses {
		isOwn := c.ID == r.self.ID && r.holds
		if !isOwn && c.Phase != place.Waiting && c.Replaces(r.statuses[c.ID].Status) {
			r.statuses[c.ID], isNews = heardStatus{Status: c, heard: time.Now()}, true
		}
	}
	if isNews {
		r.refresh()
	}
}

// NoteClosed implements [link.Roster].
func (r *Roster) NoteClosed(p *link.Peer) {
	r.change(func() {
		if c := r.statuses[p.ID]; c.Run == p.Run {
			c.Phase = place.Gone
			r.statuses[p.ID] = c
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

func (r *Roster) presenceOf(c heardStatus) presence {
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

// refresh derives the view from the statuses and the node's member list. The caller holds mu.
func (r *Roster) refresh() {
	v := &View{Layout: r.View().Layout, Statuses: map[uint64]place.Status{}}
	for id, c := range r.statuses {
		switch r.presenceOf(c) {
		case reachable:
			v.Statuses[c.Run] = c.Status
		case absent:
			v.Absent = append(v.Absent, c.Status)
			r.doubted[id] = c.Run
		case forgotten:
			delete(r.statuses, id)
			delete(r.doubted, id)
		case dropped:
			r.doubted[id] = c.Run
			r.formerKeys = r.formerKeys || (c.Agent == r.self.Agent && place.Between(place.Copying, place.Leaving)(c.Phase))
		}
	}
	r.sift(v)
	havePeersChanged := r.updatePeers(v.Statuses)
	for id, c := range r.statuses {
		if c.hasRefused && r.peers[c.Run] == nil {
			v.Refusing = append(v.Refusing, id)
		}
	}
	epoch := r.node.Self().Epoch // it rises if the node has had to outrank an earlier run
	if r.updateAwaits(v.Statuses) || epoch != r.self.Epoch {
		r.self.Epoch = epoch
		r.self.Revision++
		go r.Publish()
	}
	v.Statuses[r.self.Run] = r.self
	v.Self, v.Peers, v.MayHaveHadKeys = r.self, maps.Clone(r.peers), r.formerKeys
	v.IsCache = v.isCache(r.holds)
	v.IsOutnumbered = v.IsCache && r.isOutnumbered(v)

	members := place.Members{Statuses: v.Statuses, Missing: len(v.Absent), Overdue: r.overdue()}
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

// updatePeers makes the peers those of some statuses, and reports whether any has come or gone. The caller holds mu.
func (r *Roster) updatePeers(present map[uint64]place.Status) (changed bool) {
	for run, p := range r.peers {
		if _, stays := present[run]; !stays {
			if c := r.statuses[p.ID]; c.Run == run {
				c.hasRefused = p.HasRefused()
				r.statuses[p.ID] = c
			}
			p.Drop()
			delete(r.peers, run)
			r.formerKeys, changed = true, true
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
