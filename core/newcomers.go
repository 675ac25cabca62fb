package core

import (
	"net/netip"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/core/internal/flow"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// newcomers keeps nodes up to date that have just joined through this one, when hundreds join at
// once. Each of them lacks those that came later. Rumors and exchanges among themselves would repair
// that, but each costs a new session or stream, and is out of date when it ends. On a shared host
// that load delays the joins that are still to come, and so feeds on itself.
//
// So this node sends each newcomer the later members, on the stream that is open anyway, and tells it
// to ask nobody meanwhile. It does that for rushMin of them, and refers further ones to those, which pass
// on to them what they get. So the newcomers form a tree, and no node sends more than rushMin views.
type newcomers struct {
	reply    *reply
	gossip   *gossip
	incoming *flow.Receiver

	rush
}

// rush is the joins that have come since the last pause.
type rush struct {
	all       []newcomer
	referrals int  // how many more were sent to other members
	first     Time // when the first of both kinds joined
	last      Time // when the last did, or came from the contact of this node
	heard     Time // when the last round of that contact ended
	next      Time // of the next round
	rushed    bool // there were rushMin of them, or this node is a newcomer in a rush itself
	held      bool // the last word of its own contact was that more will follow
}

type newcomer struct {
	peer Peer
	has  int // how many members of the table it was sent
}

const (
	// rushMin is how many joins make a rush. Fewer are spread quickly by rumors and exchanges. With twice as
	// many, the contact would send an eighth of all views when a thousand nodes join.
	rushMin = 64
	// transfersMax is how many answers of several batches keep a contact busy. More would only share its link.
	transfersMax = 4
	// candidatesMax is how many random members a busy contact considers for a referral.
	candidatesMax = 8
	// A rush ends after rushPause and three rounds without a join, or rushMax after its first join. That
	// is shorter than a starting agent waits for its first exchange.
	rushPause = 500 * time.Millisecond
	rushMax   = 20 * time.Second
	// roundShare is the pause between two rounds for each newcomer, between roundMin and roundMax.
	// Streams that are idle for longer are closed.
	roundShare = time.Millisecond
	roundMin   = 100 * time.Millisecond
	roundMax   = time.Second
)

// joins returns how many nodes have joined through this one lately.
func (n *newcomers) joins() int { return len(n.all) + n.referrals }

// isFed reports whether this node is a newcomer that its own contact keeps up to date.
func (n *newcomers) isFed(now Time) bool { return n.held && n.incoming.Busy(now) }

// add notes a node whose join is being answered.
func (n *newcomers) add(now Time, p Peer) {
	n.noteJoin(now, p)
	n.all = append(n.all, newcomer{p, n.reply.swim.Len()})
	if !n.rushed && len(n.all) >= rushMin {
		n.rushed, n.next = true, now
	}
	n.rushed = n.rushed || n.isFed(now)
	n.reply.setHold(n.rushed)
}

// noteJoin notes the time of a join. In a rush of mostly new members, no rumor is spread about it.
func (n *newcomers) noteJoin(now Time, p Peer) {
	r := n.reply
	if n.joins() == 0 {
		n.first, n.next = now, now.Add(rushPause)
	}
	n.last = now
	mostlyNew := n.rushed && 2*n.joins() > r.swim.Live()
	if mostlyNew || n.isFed(now) {
		r.out.Rumors = slices.DeleteFunc(r.out.Rumors, func(r effect.Rumor) bool { return r.Key.Subject == p.ID })
		n.gossip.forgetJoins()
	}
}

// refer returns the address of a member that should answer a join in place of this node. lacksView says that
// this node waits for its own view.
func (n *newcomers) refer(now Time, p Peer, j *wire.Join, lacksView bool) (addr netip.AddrPort, ok bool) {
	if j.Seq&wire.Insisting != 0 || !n.reply.swim.Supports(p.ID, wire.FeatureReferral) {
		return addr, false
	}
	id, ok := n.substitute(now, p.ID, lacksView)
	if !ok {
		return addr, false
	}
	n.noteJoin(now, p)
	n.referrals++
	return n.reply.swim.Addr(id)
}

// substitute returns a member that has a whole view, if this node is busy or has only a part of one.
func (n *newcomers) substitute(now Time, joiner member.NodeID, lacksView bool) (id member.NodeID, ok bool) {
	if source, _, arriving := n.incoming.Source(now); lacksView && arriving && source != joiner {
		return source, true
	}
	if len(n.all) < rushMin && len(n.reply.debts) < transfersMax {
		return id, false
	}
	id, ok = n.established(now, joiner)
	if !ok && n.rushed {
		return n.served(joiner)
	}
	return id, ok
}

// established returns a random member that has been alive for longer than a rush lasts, and is loaded.
func (n *newcomers) established(now Time, joiner member.NodeID) (member.NodeID, bool) {
	r := n.reply
	for _, c := range r.swim.Contacts(nil, candidatesMax) {
		v, _ := r.swim.Lookup(c.ID)
		_, loading := r.metadata.Lookup(c.ID, wire.LoadingKey)
		if c.ID != joiner && v.Claim.State == member.Alive && now.Sub(v.Since) > rushMax && !loading {
			return c.ID, true
		}
	}
	return member.NodeID{}, false
}

// served returns the next newcomer in turn that was sent a whole view.
func (n *newcomers) served(joiner member.NodeID) (member.NodeID, bool) {
	r := n.reply
	for i := range n.all {
		id := n.all[(n.referrals+i)%len(n.all)].peer.ID
		_, state, _ := r.swim.Reach(id)
		if id != joiner && state == member.Alive && !r.isJoining(id) && r.swim.Supports(id, wire.FeatureReferral) {
			return id, true
		}
	}
	return member.NodeID{}, false
}

// onFlow makes a round due when a round of this node's own contact has brought members, or was the last.
// Other rounds neither cause one nor prolong the rush, since nodes with several contacts may feed each other.
func (n *newcomers) onFlow(now Time, stage wire.FlowStage) {
	ends := stage == wire.FlowHold || (stage == wire.FlowSent && n.held)
	if !ends {
		return
	}
	n.held = stage == wire.FlowHold || n.incoming.Busy(now)
	n.heard = now
	if len(n.all) == 0 {
		return
	}
	brought := n.all[0].has < n.reply.swim.Len()
	if brought {
		n.last = now
	}
	if brought || !n.held || !n.rushed {
		n.rushed, n.next = true, now
	}
}

// pause returns the time between two rounds. A node that is fed expects that of its contact.
func (n *newcomers) pause(now Time) time.Duration {
	count := n.joins()
	if n.isFed(now) {
		count = n.reply.swim.Live()
	}
	return min(max(time.Duration(count)*roundShare, roundMin), roundMax)
}

func (n *newcomers) deadline() Time {
	if n.joins() == 0 {
		return member.Never
	}
	return n.next
}

// quiet returns for how long nobody is known to have joined. That counts up to the time at which the round was due,
// since joins may be waiting unread if this node is late. Its contact may be late as well, so a node that is fed
// counts up to the last round of that contact.
func (n *newcomers) quiet(now Time) time.Duration {
	if n.isFed(now) {
		return n.heard.Sub(n.last)
	}
	return n.next.Sub(n.last)
}

// tick makes a round, if one is due.
func (n *newcomers) tick(now Time) {
	if now < n.deadline() {
		return
	}
	over := n.quiet(now) >= max(rushPause, 3*n.pause(now)) || now.Sub(n.first) >= rushMax
	for i := 0; n.rushed && i < len(n.all); i++ {
		n.update(now, &n.all[i], over)
	}
	n.next = now.Add(n.pause(now))
	if over {
		n.rush = rush{}
	}
}

// update sends a newcomer the members that were added since the last round. Members that were removed
// meanwhile may make it miss some, which anti-entropy repairs.
func (n *newcomers) update(now Time, c *newcomer, last bool) {
	r := n.reply
	if r.swim.IsGone(c.peer.ID) {
		c.has = r.swim.Len()
		return
	}
	r.begin(c.peer)
	for ; c.has < r.swim.Len(); c.has++ {
		r.add(now, item{id: r.swim.IDOf(c.has), standing: true, metadata: true})
	}
	r.setHold(!last)
	r.end(now)
	if last {
		r.flow.Release(c.peer)
	}
}
