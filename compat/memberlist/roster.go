package memberlist

import (
	"context"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
)

// roster is the cluster as the program sees it: one node for each name. hearsay knows its
// members by their keys, so that a restarted process is a new member there, and two may have
// one name.
type roster struct {
	m *Memberlist

	turn sync.Mutex // held while a member is looked at, and its delegates asked

	mu      sync.RWMutex
	known   map[member.NodeID]*peer  // live members whose record is here, except silent ones
	doubts  map[member.NodeID]*doubt // about live members, see silence.go
	holders map[string]*peer         // those that the program hears of, by name
	changed chan struct{}            // closed at the next change
	self    *Node                    // this node, also when the program refuses it or it has left
}

// peer is a live member with a record.
type peer struct {
	id    member.NodeID
	epoch uint64 // when it was started
	node  *Node
	seen  hearsay.Member
	met   atomic.Bool // set once an exchange of states with it has begun
}

// replaces reports whether p has taken over the address of an older process, which must then have
// ended. This node replaces every other process at its address. Among the others the larger epoch
// wins. That is wrong if the clock of their host went back, and vacate corrects it when the process
// that has ended is found dead.
func (p *peer) replaces(older *peer) bool {
	return p.seen.Addr == older.seen.Addr && !older.seen.Self && (p.seen.Self || p.epoch > older.epoch)
}

func newRoster(m *Memberlist) *roster {
	return &roster{
		m: m, known: make(map[member.NodeID]*peer), doubts: make(map[member.NodeID]*doubt),
		holders: make(map[string]*peer), changed: make(chan struct{}),
	}
}

// follow keeps the roster up to date until ctx ends.
func (r *roster) follow(ctx context.Context) {
	events := r.m.node.Events(ctx)
	r.updateAll()
	for e := range events {
		switch e.Kind {
		case hearsay.Resync:
			r.updateAll()
		case hearsay.MetaSet:
			if e.Key == recordKey {
				r.update(e.Member.ID)
			}
		case hearsay.Recovered:
			r.revive(e.Member.ID)
		case hearsay.Unreachable:
			go r.verify(ctx, e.Member.ID, r.m.probePeriod)
		case hearsay.Joined, hearsay.Updated, hearsay.Suspected, hearsay.Died, hearsay.Left, hearsay.Forgotten:
			r.update(e.Member.ID)
		}
	}
}

func (r *roster) updateAll() {
	ids := make(map[member.NodeID]bool)
	for _, m := range r.m.node.Members() {
		ids[m.ID] = true
	}
	r.mu.RLock()
	for id := range r.known {
		ids[id] = true
	}
	r.mu.RUnlock()
	for id := range ids {
		r.update(id)
	}
}

// update brings the roster up to date with the node's view of one member.
func (r *roster) update(id member.NodeID) {
	r.turn.Lock()
	defer r.turn.Unlock()
	m, listed := r.m.node.LookupID(id)
	gone := !listed || !m.Live() || m.Self && r.m.left.Load()
	if gone {
		r.endDoubt(id)
	}
	if gone || r.isSilent(id) {
		r.lose(id, m.State)
		return
	}
	node, err := decodeRecord(r.m.node.MetaOf(id)[recordKey])
	if err != nil {
		return // its metadata is still on the way
	}
	node.locate(m)
	old := r.knows(id)
	if old != nil && old.epoch == m.Epoch && old.node.equal(node) {
		return
	}
	if m.Self {
		r.mu.Lock()
		r.self = node
		r.mu.Unlock()
	}
	if old != nil || m.Self { // Memberlist.admit has asked about the others
		if err := r.m.accepts(node); err != nil {
			r.m.log.Warn("change of a node refused", "node", node.Name, "addr", node.Address(), "err", err)
			return // it stays as it was
		}
	}
	r.place(&peer{id: id, epoch: m.Epoch, node: node, seen: m})
}

// place puts a member into the roster and tells the program what that changes.
func (r *roster) place(p *peer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.known[p.id] = p
	held := r.holders[p.node.Name]
	switch {
	case held == nil:
		r.holders[p.node.Name] = p
		r.tell(EventDelegate.NotifyJoin, p.node)
	case held.id != p.id && held.replaces(p): // the program knows the newer one
	case held.id == p.id, p.replaces(held):
		r.holders[p.node.Name] = p
		if !held.node.equal(p.node) {
			r.tell(EventDelegate.NotifyUpdate, p.node)
		}
	default:
		go r.contest(held, p)
	}
	r.announce()
}

// lose takes a member that is gone out of the roster.
func (r *roster) lose(id member.NodeID, as member.State) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.known[id]
	if p == nil {
		return
	}
	delete(r.known, id)
	if r.holders[p.node.Name] == p {
		state := StateDead
		if as == member.Left {
			state = StateLeft
		}
		r.vacate(p, state)
	}
	r.announce()
}

// vacate tells that the holder of a name is gone, and gives the name to another member that
// claims it, if there is one. A process that the holder has replaced gets the name only when it
// answers a ping, since it has probably ended. The lock is held.
func (r *roster) vacate(p *peer, state NodeStateType) {
	delete(r.holders, p.node.Name)
	gone := *p.node
	gone.State = state
	r.tell(EventDelegate.NotifyLeave, &gone)
	var heir *peer
	for _, other := range r.known {
		switch {
		case other.node.Name != p.node.Name:
		case p.replaces(other):
			delete(r.known, other.id)
			r.doubtAbout(other.id).silent = true
		case heir == nil || other.epoch < heir.epoch:
			heir = other
		}
	}
	if heir != nil {
		r.holders[heir.node.Name] = heir
		r.tell(EventDelegate.NotifyJoin, heir.node)
	}
}

func (r *roster) tell(what func(EventDelegate, *Node), n *Node) {
	r.m.notifier.tell(func() {
		if events := r.m.config.Events; events != nil {
			what(events, n)
		}
		r.m.listing.put(n)
	})
}

func (r *roster) conflict(existing, other *Node) {
	r.m.log.Warn("two nodes have one name", "node", other.Name, "existing", existing.Address(), "other", other.Address())
	if c := r.m.config.Conflict; c != nil {
		r.m.notifier.tell(func() { c.NotifyConflict(existing, other) })
	}
}

// announce wakes those who wait for a change. The lock is held.
func (r *roster) announce() {
	close(r.changed)
	r.changed = make(chan struct{})
}

// size returns the number of members that the program hears of.
func (r *roster) size() int {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return len(r.holders)
}

// others returns the same members, without this node, in any order.
func (r *roster) others() []*peer {
	r.mu.RLock()
	defer r.mu.RUnlock()
	others := make([]*peer, 0, len(r.holders))
	for _, p := range r.holders {
		if p.id != r.m.id {
			others = append(others, p)
		}
	}
	return others
}

// find returns the member at an address. If several processes have had the address, it returns the
// one that replaces the others.
func (r *roster) find(addr netip.AddrPort) *peer {
	r.mu.RLock()
	defer r.mu.RUnlock()
	var found *peer
	for _, p := range r.known {
		if p.seen.Addr == addr && (found == nil || p.replaces(found)) {
			found = p
		}
	}
	return found
}

// settleMax bounds the wait for the metadata of a cluster that this node has joined.
const settleMax = 2 * time.Second

// settle waits until the metadata of all live members is here.
func (r *roster) settle(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, settleMax)
	defer cancel()
	r.updateAll()
	for _, m := range r.m.node.Members() {
		if m.Live() && !m.Unreachable && !m.Self && !r.isSilent(m.ID) {
			if _, err := r.await(ctx, m.ID); ctx.Err() != nil && err != nil {
				return
			}
		}
	}
}

// knows returns a live member, nil if it is none.
func (r *roster) knows(id member.NodeID) *peer {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.known[id]
}

// await returns a member when its metadata is here.
func (r *roster) await(ctx context.Context, id member.NodeID) (*peer, error) {
	for {
		r.mu.RLock()
		p, changed := r.known[id], r.changed
		r.mu.RUnlock()
		if p != nil {
			return p, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}
