package broadcast

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/dedup"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// newCluster returns a world whose nodes have been members for a while.
func newCluster(t *testing.T, size int) *world {
	w := newWorld(t, size, 1)
	w.acquainted(2 * time.Millisecond)
	for _, n := range w.nodes {
		n.Arrived(w.now, idOf((n.n+1)%size), 1, true)
	}
	w.runFor(time.Minute)
	return w
}

// restart starts a node in a later epoch with a list of what it has heard, and lets it join through
// a contact.
func (w *world) restart(n *node, heard []byte, contact *node) {
	epoch := n.cfg.Epoch + 1
	if n.view.epochs == nil {
		n.view.epochs = map[member.NodeID]member.Epoch{}
	}
	n.view.epochs[n.id] = epoch
	n.view.version++
	n.boot(epoch, func(c *Config) { c.Heard = heard })
	n.missed = 0
	for _, other := range w.nodes {
		other.Arrived(w.now, n.id, epoch, false)
	}
	contact.out.Open(n.id, peerOf(n.n).Addr, effect.Stream)
	contact.AddBaseline()
	baseline := slices.Clone(contact.out.Payload(contact.out.Last()))
	contact.out.Reset()
	n.SetJoining(true)
	w.receive(&item{to: n, from: contact, lane: effect.Stream, payload: baseline})
	n.SetJoining(false)
	n.Joined(w.now, contact.id)
	n.Arrived(w.now, contact.id, contact.cfg.Epoch, true)
	w.after(n)
}

func (n *node) expect(t *testing.T, got, missed int) {
	t.Helper()
	if len(n.delivered) != got || n.missed != missed {
		t.Errorf("node %d got %d broadcasts and missed %d, want %d and %d", n.n, len(n.delivered), n.missed, got, missed)
	}
}

// A node that restarts gets what an ended epoch of another one has sent meanwhile, and nothing twice.
func TestARestartedNodeKnowsEndedEpochs(t *testing.T) {
	for _, c := range []struct {
		away        time.Duration
		got, missed int
	}{{time.Second, 1, 0}, {5 * time.Minute, 0, 1}} {
		w := newCluster(t, 3)
		sender, contact, n := w.nodes[0], w.nodes[1], w.nodes[2]
		sendAndRestart := func() {
			w.publish(0, "payload", false)
			w.runFor(time.Second)
			w.restart(sender, nil, contact)
		}
		sendAndRestart()
		w.runFor(5 * time.Minute)
		sendAndRestart()
		heard := n.AppendHeardBefore(nil, allRead)
		n.dead = true
		sendAndRestart()
		w.runFor(c.away)
		n.dead = false
		w.restart(n, heard, contact)
		w.runFor(2 * time.Minute)
		n.expect(t, c.got, c.missed)
	}
}

// An earlier release leaves ended epochs out of its list. Their broadcasts are not delivered again.
func TestTheListOfAnEarlierReleaseCausesNoDuplicates(t *testing.T) {
	w := newCluster(t, 3)
	sender, contact, n := w.nodes[0], w.nodes[1], w.nodes[2]
	w.publish(0, "before", false)
	w.runFor(time.Second)
	w.restart(sender, nil, contact)
	n.dead = true
	w.publish(0, "meanwhile", false)
	w.runFor(10 * time.Second)
	n.dead = false
	w.restart(n, new(wire.Heard).AppendBody(nil), contact)
	w.runFor(2 * time.Minute)
	n.expect(t, 1, 0)
	if n.has(0, 1) != 0 {
		t.Error("the broadcast of the ended epoch came again")
	}
}

// An earlier release reads only the first entry of each member, so that must be its latest epoch.
func TestTheListBeginsWithTheLatestEpochs(t *testing.T) {
	w := newCluster(t, 3)
	for _, wait := range []time.Duration{5 * time.Minute, time.Second, time.Second} {
		w.restart(w.nodes[0], nil, w.nodes[1])
		w.runFor(wait)
		w.publish(0, "payload", false)
		w.runFor(time.Second)
		if wait > time.Minute {
			w.restart(w.nodes[0], nil, w.nodes[1])
			w.runFor(wait)
		}
	}
	var list wire.Heard
	if err := list.Decode(w.nodes[2].AppendHeardBefore(nil, allRead)); err != nil {
		t.Fatal(err)
	}
	var epochs []member.Epoch
	for e := (wire.HeardEntry{}); list.Next(&e); {
		epochs = append(epochs, e.Epoch)
	}
	if got := fmt.Sprint(epochs); got != "[5 4 2]" {
		t.Errorf("epochs %s, want [5 4 2]", got)
	}
}

// A node that is cut off sends and stops. After its restart it tells the others what they have missed.
func TestASenderRemembersWhatNobodyGot(t *testing.T) {
	w := newCluster(t, 3)
	sender := w.nodes[0]
	w.cut = func(from, _ *node) bool { return from == sender }
	w.publish(0, "payload", false)
	w.publish(0, "payload", false)
	heard := sender.AppendHeardBefore(nil, allRead)
	w.cut = nil
	w.restart(sender, heard, w.nodes[1])
	w.runFor(2 * time.Minute)
	w.nodes[1].expect(t, 0, 2)
}

// A node stops while every second broadcast is missing. Ordered ones that waited are delivered after
// the restart. The list has room for more gaps than a digest.
func TestGapsAtAStopAreNotLostSilently(t *testing.T) {
	for _, c := range []struct {
		pairs       int
		ordered     bool
		got, missed int
	}{
		{3, false, 3, 0},
		{3, true, 6, 0},
		{dedup.RunsMax + 4, true, 2 * (dedup.RunsMax + 4), 0},
		{dedup.RunsMax + 4, false, dedup.RunsMax + 4, 0},
	} {
		w := newCluster(t, 2)
		sender, n := w.nodes[0], w.nodes[1]
		w.cut = func(_, _ *node) bool { return true }
		for range c.pairs {
			w.publish(0, "lost", c.ordered)
			seq := w.publish(0, "arrives", c.ordered)
			b := sender.window.find(sender.heard.index[sender.id], seq)
			relay := wire.Relay{Repair: true, Body: b.content}
			relay.Origin, relay.Epoch, relay.Seq = sender.id, 1, seq
			n.onRelay(w.now, n.links.linkTo(peerOf(0)), &relay)
		}
		n.out.Reset()
		w.cut = nil
		w.restart(n, n.AppendHeardBefore(nil, allRead), sender)
		w.runFor(2 * time.Minute)
		n.expect(t, c.got, c.missed)
	}
}

// Other traffic has pushed a broadcast out of every window. A node that lacks it is still told.
func TestABroadcastThatWasEvictedEarlyIsReported(t *testing.T) {
	w := newCluster(t, 3)
	late := w.nodes[2]
	w.cut = func(_, to *node) bool { return to == late }
	w.publish(0, "payload", false)
	w.runFor(20 * time.Second)
	witness := w.nodes[1]
	witness.cfg.Limits.WindowBytes = 2 * broadcastCost
	w.nodes[0].dead = true
	for _, n := range w.nodes {
		n.cfg.Members = n.view.without(idOf(0))
	}
	w.publish(1, "other traffic", false)
	w.cut = nil
	w.receive(&item{to: late, from: witness, payload: witness.AppendHeard(nil, false)})
	w.runFor(10 * time.Second)
	late.expect(t, 1, 1)
}

func allRead(member.NodeID, member.Epoch) Unread { return Unread{} }

func TestUnreadBroadcastsAreFetchedOrReported(t *testing.T) {
	const count = 3 * wire.RunsMax // every second one is unread, so that one entry cannot list the rest
	for _, c := range []struct {
		name        string
		away        time.Duration
		covered     uint64
		originGone  bool
		got, missed int
	}{
		{name: "retained", away: time.Second, got: count / 2},
		{name: "retained and covered", away: time.Second, covered: count, got: count / 2},
		{name: "expired", away: 5 * time.Minute, missed: count / 2},
		{name: "expired and partly covered", away: 5 * time.Minute, covered: count - 10, missed: 5},
		{name: "known to nobody else", away: time.Second, originGone: true, missed: count / 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newCluster(t, 2)
			n, u := w.nodes[1], Unread{Covered: c.covered}
			for i := range count {
				if seq := w.publish(0, "payload", false); i%2 == 1 {
					u.Seqs = append(u.Seqs, seq)
				}
			}
			w.runFor(time.Second)
			heard := n.AppendHeardBefore(nil, func(member.NodeID, member.Epoch) Unread { return u })
			n.dead = true
			w.runFor(c.away)
			if c.originGone {
				w.restart(w.nodes[0], nil, w.add(2, n.view))
			}
			n.dead = false
			w.restart(n, heard, w.nodes[0])
			w.runFor(2 * time.Minute)
			n.expect(t, c.got, c.missed)
		})
	}
}
