package facts

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// rig is a few stores, and the packets between them that are not delivered yet.
type rig struct {
	now   member.Time
	nodes []*node
	wire  []parcel
	sent  int // bytes that settle has delivered
	heard map[wire.Type]int
	// loses says which ranges do not arrive; nil if all do.
	loses func(to int, m *wire.Range) bool
}

type node struct {
	*Store
	peer effect.Peer
	out  effect.Out
}

// club is the set of members, as one node of a rig sees it.
type club struct {
	r       *rig
	self    int
	turn    int
	fixed   []Member
	seeks   bool
	dead    []member.NodeID
	died    member.Time     // when those did
	crashed []member.NodeID // some of those
}

func (c *club) Set() (hash uint64, members, present []Member) {
	members = c.fixed
	if members == nil {
		for _, n := range c.r.nodes {
			members = append(members, Member{n.peer.ID, n.own.epoch})
		}
	}
	for _, l := range members {
		hash = hash*31 + uint64(l.ID[0]) + uint64(l.Epoch)<<8
	}
	return hash, members, slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return slices.Contains(c.dead, m.ID) })
}

func (c *club) Apart(member.Time) member.Time {
	_, members, present := c.Set()
	if c.seeks || 2*len(present) <= len(members) {
		return c.died
	}
	return member.Never
}

func (c *club) Lost(id member.NodeID, at member.Time) bool {
	return slices.Contains(c.crashed, id) || c.died <= at
}

func (c *club) Random() (effect.Contact, bool) {
	c.turn++
	other := (c.self + 1 + c.turn%max(len(c.r.nodes)-1, 1)) % len(c.r.nodes)
	peer := c.r.nodes[other].peer
	return effect.Contact{ID: peer.ID, Addr: peer.Addr}, other != c.self
}

type parcel struct {
	from, to int
	payload  []byte
}

// wall is the correct time at which a rig begins.
const wall = int64(1_700_000_000_000) * int64(time.Millisecond)

func newRig(n int) *rig {
	r := &rig{now: 1, heard: make(map[wire.Type]int)}
	for i := range n {
		p := &node{peer: effect.Peer{
			ID: member.NodeID{0: byte(i + 1)}, Addr: netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}), 1),
		}}
		p.Store = New(1, Config{ID: p.peer.ID, Epoch: 1, Out: &p.out, Wall: wall, Members: &club{r: r, self: i}})
		r.nodes = append(r.nodes, p)
	}
	return r
}

// gather puts a node's messages on the wire: to their receivers and, for a rumor, to one
// other node.
func (r *rig) gather(i, rumorTo int) {
	n := r.nodes[i]
	for k := range n.out.Sends {
		s := &n.out.Sends[k]
		to := slices.IndexFunc(r.nodes, func(other *node) bool { return other.peer.ID == s.To })
		r.wire = append(r.wire, parcel{i, to, slices.Clone(n.out.Payload(s))})
	}
	for k := range n.out.Rumors {
		if rumorTo != i {
			r.wire = append(r.wire, parcel{i, rumorTo, slices.Clone(n.out.Body(&n.out.Rumors[k]))})
		}
	}
	n.out.Reset()
}

func (r *rig) deliver(p parcel) {
	r.now++ // no two packets come at one moment
	n := r.nodes[p.to]
	for rest := p.payload; len(rest) > 0; {
		t, body, after, err := wire.Next(rest)
		r.heard[t]++
		var m wire.Range
		lost := r.loses != nil && t == wire.TypeRange && m.Decode(body) == nil && r.loses(p.to, &m)
		if err == nil && !lost {
			err = n.Receive(r.now, r.nodes[p.from].peer, t, body)
		}
		if err != nil {
			panic(err)
		}
		rest = after
	}
}

// settle lets all nodes do what is due and exchange their roots, without loss, for some
// rounds.
func (r *rig) settle(rounds int) {
	for range rounds {
		for i, n := range r.nodes {
			r.now = r.now.Add(time.Second)
			n.Tick(r.now)
			r.gather(i, i)
			for j := range r.nodes {
				if roots, any := n.Roots(); any && i != j {
					r.wire = append(r.wire, parcel{i, j, wire.Append(nil, &roots)})
				}
			}
			for len(r.wire) > 0 {
				p := r.wire[0]
				r.wire = r.wire[1:]
				r.sent += len(p.payload)
				r.deliver(p)
				r.gather(p.to, p.to)
			}
		}
	}
}

// held lists what a store holds.
func (n *node) held() string {
	var all []string
	n.Each("", func(e *Entry) bool {
		all = append(all, fmt.Sprintf("%s=%.9s by %s", e.Key(), e.Value(), e.Dot()))
		return true
	})
	return strings.Join(all, ", ")
}

// count returns how many keys have a value, counted one by one.
func (n *node) count() (count int) {
	n.Each("", func(*Entry) bool {
		count++
		return true
	})
	return count
}

// put is Put for writes that are not expected to fail.
func (n *node) put(now member.Time, c Change) {
	if _, err := n.Put(now, c); err != nil {
		panic(err)
	}
}

func (n *node) erase(now member.Time, key string) {
	if _, err := n.Erase(now, key); err != nil {
		panic(err)
	}
}
