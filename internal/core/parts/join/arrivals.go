package join

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// This file makes a new or restarted node known at once. Its rumor would reach the last members only after several
// gossip intervals, so the member that has met it tells the others itself. Those that arrived just before it
// hear of it on the streams of their joins, and the rest in a datagram. The rumor makes up for lost ones.
//
// A restarting node does not announce its contacts. It has five of them, so the same members would be announced several
// times, which would delay a mass restart on slow links.

// arrivals is the nodes that this one has met in joins, without a pause of RushPause. There are at most RushMin.
type arrivals struct {
	all       []arrival
	announced int          // how many of them were dealt with
	first     member.Time  // when the first came
	rest      effect.Timer // before the next announcement
	end       effect.Timer
}

type arrival struct {
	peer   effect.Peer
	stream effect.Timer // runs while it is told on its stream
	isNews bool         // see [Contact.isNews]; otherwise it is only told of others
}

const (
	// announceMax is the size of the largest cluster in which one member tells all others.
	announceMax = 2 * RushMin
	// metadataMax is the most metadata that it sends them on streams. More spreads with the rumor, so that all share the work.
	metadataMax = 4 << 10
	// fewMax is up to how many arrivals are announced one by one. That costs the square of their number.
	fewMax = 3
	// streamMax is how long announcements keep the stream of a join open.
	streamMax = 5 * time.Second
	// restMin is the least pause between two announcements after those.
	restMin = 5 * time.Millisecond
)

// OnJoined notes a node that has answered a join of this one. Only the first that has met it announces it, and
// only if that is ready. When all restart together, each has several contacts, and those are announced by their own.
func (c *Contact) OnJoined(now member.Time, p effect.Peer, isReady bool) {
	c.advertising.onJoined(c.swim.Live())
	isFirst := c.joiner.knowsOthers != p.ID
	c.arrive(now, arrival{peer: p, isNews: isReady && isFirst && c.isNews(p.ID)})
}

// arrive notes an arrival, which the next Tick announces.
func (c *Contact) arrive(now member.Time, one arrival) {
	a := &c.arrivals
	most := RushMin
	if c.swim.Live() > announceMax {
		most = fewMax
	}
	isRepeat := !one.isNews && a.index(one.peer.ID) >= 0
	if c.rushed || len(a.all) >= most || isRepeat {
		return
	}
	if len(a.all) == 0 {
		a.first = now
	}
	one.stream.Start(now, streamMax)
	a.all = append(a.all, one)
	a.end.Start(now, RushPause)
	if len(a.all) <= fewMax || !a.rest.Running(now) {
		a.rest.Set(now)
	}
}

// isNews reports whether this step has begun the rumor of a member, and this node can afford to tell all others.
func (c *Contact) isNews(id member.NodeID) bool {
	room := metadataMax
	if c.swim.Live()-1 <= fewMax {
		room = wire.FrameTarget
	}
	isRumor := slices.ContainsFunc(c.out.Rumors, func(r effect.Rumor) bool { return r.Key.Subject == id })
	return isRumor && c.node.MetadataFits(id, room)
}

// tickArrivals announces the nodes that wait for that. The pauses grow, so that a crowd shares a few frames.
func (c *Contact) tickArrivals(now member.Time) {
	a := &c.arrivals
	if c.rushed { // its rounds take over
		a.all = a.all[:a.announced]
	}
	if now < a.deadline() {
		return
	}
	for i, to := range a.all {
		if to.stream.Running(now) {
			c.tellArrival(now, to.peer, a.news(max(i+1, a.announced), len(a.all)))
		}
	}
	c.tellOthers(now, a.news(a.announced, len(a.all)))
	a.announced = len(a.all)
	a.rest.Start(now, min(max(now.Sub(a.first), restMin), RoundMin))
	if a.end.Due(now) {
		*a = arrivals{}
	}
}

func (c *Contact) tellArrival(now member.Time, to effect.Peer, news []member.NodeID) {
	_, state, known := c.swim.Reach(to.ID)
	if len(news) == 0 || !known || state.Gone() {
		return
	}
	c.reply.Begin(to)
	for _, id := range news {
		c.reply.AddMember(now, id)
	}
	c.reply.End(now)
}

// tellOthers leaves out the members that are new here. They still compare views with their own contacts, and if
// all start together, each node would send to each.
func (c *Contact) tellOthers(now member.Time, news []member.NodeID) {
	if len(news) == 0 || len(news) > fewMax || c.swim.Live() > announceMax {
		return
	}
	// An advert in place of the metadata would make all ask this node at once.
	news = slices.DeleteFunc(news, func(id member.NodeID) bool { return !c.fitsDatagram(id) })
	for _, to := range c.swim.AppendLive(nil) {
		v, _ := c.swim.Lookup(to.ID)
		hasStream := func(one arrival) bool { return one.peer.ID == to.ID && one.stream.Running(now) }
		if now.Sub(v.Since) < RushPause || slices.ContainsFunc(c.arrivals.all, hasStream) {
			continue
		}
		for _, id := range news {
			c.out.Open(to.ID, to.Addr, effect.Datagram)
			c.out.Last().Use = effect.Fixed // or the rumor would use up all its sends at once
			c.swim.Introduce(now, id)
		}
	}
}

// fitsDatagram reports whether one datagram holds the record and all metadata of a member.
func (c *Contact) fitsDatagram(id member.NodeID) bool {
	return c.node.MetadataFits(id, c.payloadMax-c.swim.RecordSize(id))
}

func (a *arrivals) index(id member.NodeID) int {
	return slices.IndexFunc(a.all, func(one arrival) bool { return one.peer.ID == id })
}

// news returns the nodes to announce among a range of the arrivals.
func (a *arrivals) news(from, to int) (ids []member.NodeID) {
	for i := from; i < to; i++ {
		if a.all[i].isNews {
			ids = append(ids, a.all[i].peer.ID)
		}
	}
	return ids
}

// toldTo returns the nodes that were announced to one of the arrivals, if all were on its stream.
func (a *arrivals) toldTo(now member.Time, id member.NodeID) []member.NodeID {
	if i := a.index(id); i >= 0 && a.all[i].stream.Running(now) {
		return a.news(i+1, a.announced)
	}
	return nil
}

func (a *arrivals) deadline() member.Time {
	if a.announced < len(a.all) {
		return a.rest.End()
	}
	return a.end.Deadline()
}
