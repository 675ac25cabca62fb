package broadcast

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/dedup"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/drop"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/gap"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/reliable"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/topology"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// checkReceipts fails if a receipt counts more members than have the message.
func (w *world) checkReceipts(origin int) {
	w.t.Helper()
	for seq, e := range w.nodes[origin].receipts {
		if got := w.reached(origin, seq); e.Count > got {
			w.t.Fatalf("receipt %d of node %d counts %d members, but only %d have the message", seq, origin, e.Count, got)
		}
	}
}

// Whatever the network does, each member gets each message once, ordered messages in their order, and
// no receipt counts more members than have the message.
func TestRandomFaultsLoseNothing(t *testing.T) {
	testsize.Medium(t)
	for seed := range testsize.Pick[uint64](5, 20, 40) {
		t.Logf("seed %d", seed) // shown if it fails
		r := rand.New(rand.NewPCG(seed, 11))
		n := 2 + r.IntN(60)
		w := newWorld(t, n, seed)
		w.delay = milliseconds(1+r.IntN(40), r.IntN(60))
		w.loss, w.doubled = r.IntN(300), r.IntN(100)
		if r.IntN(2) == 0 {
			w.acquainted(time.Duration(1+r.IntN(100)) * time.Millisecond)
		}
		origins := 1 + r.IntN(min(n, 4))
		for i := origins; i < n; i++ {
			if r.IntN(10) == 0 {
				w.nodes[i].dead = true
			} else if r.IntN(10) == 0 { // this node does not know one of the members
				w.nodes[i].view = w.nodes[i].view.without(idOf(r.IntN(n)))
				w.nodes[i].cfg.Members = w.nodes[i].view
			}
		}
		last := make([]uint64, origins)
		for range 5 + r.IntN(60) {
			o := r.IntN(origins)
			size := r.IntN(200)
			if r.IntN(20) == 0 {
				size = r.IntN(200_000)
			}
			last[o] = w.publish(o, strings.Repeat("x", size), r.IntN(2) == 0)
			w.runFor(time.Duration(r.IntN(50)) * time.Millisecond)
			w.checkOrder()
		}
		w.probeFor(40)
		w.checkOrder()
		for o, top := range last {
			w.checkEverybody(o, top)
			w.checkReceipts(o)
			for seq, e := range w.nodes[o].receipts {
				if !e.Done {
					t.Fatalf("seed %d: receipt %d of %d is still open at %d of %d", seed, seq, o, e.Count, e.Total)
				}
			}
		}
		for _, n := range w.nodes {
			if n.missed > 0 {
				t.Fatalf("seed %d: node %d missed %d", seed, n.n, n.missed)
			}
			n.checkInvariants(t)
		}
		if t.Failed() {
			t.Fatalf("seed %d: %d nodes, loss %d/1000", seed, n, w.loss)
		}
	}
}

// checkInvariants recomputes a machine's counters and compares them.
func (n *node) checkInvariants(t *testing.T) {
	t.Helper()
	bytes := 0
	for _, o := range n.heard.origins {
		kept, own := 0, 0
		for b := o.oldest; b != nil; b = b.next {
			if n.window.find(o, b.seq) != b || !b.kept {
				t.Fatalf("node %d: broadcast %d is listed and not kept", n.n, b.seq)
			}
			kept++
			own += broadcastCost
			if b.parts == nil {
				own += b.size
			}
		}
		if kept != o.kept || own != o.bytes || o.Has(o.Base()+1) || o.Top() < o.Base() {
			t.Fatalf("node %d: %d kept of %d, %d bytes of %d, base %d, top %d",
				n.n, kept, o.kept, own, o.bytes, o.Base(), o.Top())
		}
		bytes += own
	}
	if bytes != n.window.bytes || bytes > n.cfg.Limits.WindowBytes {
		t.Fatalf("node %d: %d bytes in the window, counted %d", n.n, bytes, n.window.bytes)
	}
	for _, l := range n.links.all {
		for i := range l.lanes {
			if l.lanes[i].Len() > reliable.LenMax || l.lanes[i].InFlight() < 0 {
				t.Fatalf("node %d: lane %d with %d open, %d in flight", n.n, i, l.lanes[i].Len(), l.lanes[i].InFlight())
			}
		}
	}
	if n.stats.QueueBytes < 0 || n.Machine.receipts.own.count < 0 || n.Machine.receipts.own.bytes < 0 {
		t.Fatalf("node %d: %d queued, own %+v", n.n, n.stats.QueueBytes, n.Machine.receipts.own)
	}
}

func TestALossOfThirtyPercentIsRepaired(t *testing.T) {
	testsize.Medium(t)
	w := newWorld(t, 50, 3)
	w.delay, w.loss = milliseconds(5, 5), 300
	w.acquainted(15 * time.Millisecond)
	var last uint64
	for range 200 {
		last = w.publish(0, "payload", true)
		w.runFor(10 * time.Millisecond)
	}
	w.runFor(10 * time.Second)
	w.checkEverybody(0, last)
	w.checkOrder()
	w.checkReceipts(0)
}

func TestAPartitionIsRepairedAfterItHeals(t *testing.T) {
	w := newWorld(t, 30, 5)
	w.acquainted(2 * time.Millisecond)
	w.cut = func(from, to *node) bool { return (from.n < 10) != (to.n < 10) }
	var last uint64
	for range 20 {
		last = w.publish(0, "payload", true)
		w.runFor(100 * time.Millisecond)
	}
	if got := w.reached(0, last); got != 10 {
		t.Fatalf("%d nodes have the message during the partition, want 10", got)
	}
	w.runFor(10 * time.Second)
	w.cut = nil
	w.probeFor(5)
	w.checkEverybody(0, last)
	w.checkOrder()
}

// A sender has died after a burst, of which one member got a scattered part. Another member gets all of
// that, though it lies behind many broadcasts that nobody has, and has more gaps than a digest lists.
func TestScatteredBroadcastsOfADeadOriginAreRepaired(t *testing.T) {
	for seed := range uint64(10) {
		w := newWorld(t, 3, seed)
		w.acquainted(2 * time.Millisecond)
		w.publish(0, "1", false)
		w.runFor(70 * time.Second) // until no node counts as a newcomer
		sender, witness, late := w.nodes[0], w.nodes[1], w.nodes[2]
		w.cut = func(from, to *node) bool { return from == sender || to != witness }
		var kept []uint64
		for i := range 1000 {
			seq := w.publish(0, "payload", false)
			if i > 2*gap.PullMax && i%5 == 0 {
				relay := wire.Relay{Repair: true, Body: sender.window.find(sender.heard.index[sender.id], seq).content}
				relay.Origin, relay.Epoch, relay.Seq = sender.id, 1, seq
				witness.onRelay(w.now, witness.links.linkTo(peerOf(0)), &relay)
				w.after(witness)
				kept = append(kept, seq)
			}
		}
		sender.dead, w.cut = true, nil
		survivors := sender.view.without(sender.id)
		witness.cfg.Members, late.cfg.Members = survivors, survivors
		w.probeFor(20)
		if i := slices.IndexFunc(kept, func(seq uint64) bool { return late.has(0, seq) != 1 }); i >= 0 {
			t.Errorf("seed %d: broadcast %d has not come", seed, kept[i])
		}
	}
}

// probeFor lets some seconds pass, in each of which every node probes another.
func (w *world) probeFor(seconds int) {
	for range seconds {
		for i := range w.nodes {
			w.ping(i, (i+1+w.rand.IntN(len(w.nodes)-1))%len(w.nodes))
		}
		w.runFor(time.Second)
	}
}

// ping carries roots both ways, as a probe does.
func (w *world) ping(a, b int) {
	for _, pair := range [][2]int{{a, b}, {b, a}} {
		to := w.nodes[pair[1]]
		if root, any := w.nodes[pair[0]].Root(); any && !to.dead && !w.nodes[pair[0]].dead {
			m := &wire.HeardRoot{Root: root}
			if err := to.Receive(w.now, effect.Peer{ID: idOf(pair[0]), Addr: peerOf(pair[0]).Addr}, m.Type(), m.AppendBody(nil)); err != nil {
				w.t.Fatal(err)
			}
			w.after(to)
		}
	}
}

func TestABroadcastThatNobodyKeepsIsReportedAsMissed(t *testing.T) {
	w := newWorld(t, 4, 1)
	w.acquainted(2 * time.Millisecond)
	w.publish(0, "1", true)
	w.runFor(70 * time.Second) // until no node counts as a newcomer
	away := true
	w.cut = func(from, to *node) bool { return away && (from.n == 3) != (to.n == 3) }
	for range 5 {
		w.publish(0, "while it is away", true)
		w.runFor(time.Second)
	}
	w.runFor(70 * time.Second) // longer than the window
	away = false
	last := w.publish(0, "when it is back", true)
	w.runFor(time.Second)
	n := w.nodes[3]
	if n.missed != 5 || n.has(0, last) != 1 || len(n.ordered[idOf(0)]) != 2 {
		t.Errorf("%d missed, ordered %v; want 5 missed, and the first and the last", n.missed, n.ordered[idOf(0)])
	}
	if i := slices.IndexFunc(n.events, func(e effect.Event) bool { return e.Kind == effect.MessageMissed }); i < 0 ||
		n.events[i+1].Seq != last {
		t.Error("the missed messages were not reported just before the next message")
	}
}

// An origin that is listed as dead may only be cut off. Its broadcasts that no other member has are
// not given up as long as the origin keeps them.
func TestAnOriginListedAsDeadIsPulledFromWhenItIsBack(t *testing.T) {
	for _, returns := range []bool{true, false} {
		w := newWorld(t, 4, 1)
		w.acquainted(2 * time.Millisecond)
		w.publish(0, "1", true)
		w.runFor(70 * time.Second) // until no node counts as a newcomer
		w.cut = func(from, to *node) bool { return from.n == 0 || to.n == 0 }
		w.publish(0, "nobody gets it", true)
		last := w.publish(0, "one gets it", true)
		w.receive(&item{to: w.nodes[1], from: w.nodes[0], payload: wire.Append(nil, &wire.Relay{
			Dot: wire.Dot{Origin: idOf(0), Epoch: 1, Seq: last}, Hops: 1, Body: []byte{1, 1, 't'},
		})})
		all := w.nodes[0].view
		survivors := all.without(idOf(0))
		see := func(v *view) {
			for _, n := range w.nodes[1:] {
				n.view, n.cfg.Members = v, v
			}
		}
		see(survivors)
		w.runFor(40 * time.Second)
		for _, n := range w.nodes[1:] {
			if s := n.Stats(); n.missed != 0 || n.has(0, last) != 0 || s.Pulls > 25 {
				t.Errorf("node %d has missed %d, and pulled %d times", n.n, n.missed, s.Pulls)
			}
		}
		if !returns {
			w.runFor(30 * time.Second)
			for _, n := range w.nodes[1:] {
				if n.missed != 1 || n.has(0, last) != 1 {
					t.Errorf("node %d: after the window %d missed, the last delivered %d times", n.n, n.missed, n.has(0, last))
				}
			}
			continue
		}
		w.cut = nil
		back := *all
		back.version = survivors.version + 1
		see(&back)
		w.probeFor(4)
		w.checkEverybody(0, last)
		w.checkOrder()
	}
}

func TestAPublisherIsHeldBackUntilReceiptsAreDone(t *testing.T) {
	w := newWorld(t, 3, 1)
	w.acquainted(2 * time.Millisecond)
	count := 0
	var err error
	for ; err == nil; count++ {
		_, _, err = w.nodes[0].Publish(w.now, &Message{Topic: "topic", Payload: []byte("x")})
	}
	if count-1 != 1024 || !errors.Is(err, ErrBackpressure) {
		t.Fatalf("%d messages taken, then %v", count-1, err)
	}
	w.after(w.nodes[0])
	w.runFor(100 * time.Millisecond)
	w.checkEverybody(0, 1024)
	if w.nodes[0].Stats().InFlight != 0 {
		t.Errorf("%d in flight", w.nodes[0].Stats().InFlight)
	}
	w.publish(0, "again", false)

	large := make([]byte, 3<<20)
	for range 2 {
		if _, _, err := w.nodes[1].Publish(w.now, &Message{Topic: "topic", Payload: large}); err != nil {
			t.Fatal(err)
		}
	}
	if _, _, err := w.nodes[1].Publish(w.now, &Message{Topic: "topic", Payload: large}); !errors.Is(err, ErrBackpressure) {
		t.Errorf("9 MiB in flight: %v", err)
	}
}

func TestPublishRefusesWhatIsOutOfRange(t *testing.T) {
	w := newWorld(t, 1, 1)
	n := w.nodes[0]
	for _, tt := range []struct {
		topic string
		size  int
		want  error
	}{
		{"", 1, ErrTopic},
		{strings.Repeat("t", 129), 1, ErrTopic},
		{strings.Repeat("t", 128), 1, nil},
		{"t", 4<<20 + 1, ErrSize},
		{"t", 0, nil},
	} {
		if _, _, err := n.Publish(w.now, &Message{Topic: tt.topic, Payload: make([]byte, tt.size)}); !errors.Is(err, tt.want) {
			t.Errorf("topic of %d, %d bytes: %v, want %v", len(tt.topic), tt.size, err, tt.want)
		}
	}
	w.after(n)
	w.runFor(time.Second)
	if e := n.receipts[1]; !e.Done || e.Count != 1 || e.Total != 1 {
		t.Errorf("the receipt of a node that is alone: %+v", e)
	}
}

func TestDuplicatesAreKnownAfterThePayloadIsGone(t *testing.T) {
	w := newWorld(t, 2, 1, func(c *Config) { c.Limits.WindowBytes = 4000 })
	var relays [][]byte
	for range 100 {
		w.publish(0, "payload", false)
		w.runFor(10 * time.Millisecond)
	}
	o := w.nodes[1].heard.index[idOf(0)]
	if o.Base() != 100 || o.BitmapBytes() > 16 || w.nodes[1].window.count > 15 {
		t.Fatalf("base %d, %d bytes, %d kept", o.Base(), o.BitmapBytes(), w.nodes[1].window.count)
	}
	for seq := range uint64(100) {
		relays = append(relays, wire.Append(nil, &wire.Relay{
			Dot: wire.Dot{Origin: idOf(0), Epoch: 1, Seq: seq + 1}, Hops: 1, Number: wire.Number(seq), Body: []byte{0, 1, 't'},
		}))
	}
	for _, b := range relays {
		w.receive(&item{to: w.nodes[1], from: w.nodes[0], payload: b})
	}
	w.checkEverybody(0, 100)
}

func TestEventsCountInTheEpochOfTheRecordAlone(t *testing.T) {
	w := newWorld(t, 3, 1)
	relay := func(origin int, epoch member.Epoch) {
		w.receive(&item{to: w.nodes[1], from: w.nodes[0], payload: wire.Append(nil, &wire.Relay{
			Dot: wire.Dot{Origin: idOf(origin), Epoch: epoch, Seq: 1}, Hops: 1, Body: []byte{0, 1, 't'},
		})})
	}
	v := w.nodes[1].view
	v.known = map[member.NodeID]bool{idOf(0): true, idOf(1): true}
	relay(2, 1)
	if d := w.nodes[1].drops; d[drop.UnknownOrigin] != 1 || w.nodes[1].Deadline() != member.Never {
		t.Errorf("drops %v, deadline %v: want it dropped without an ack", d, w.nodes[1].Deadline())
	}
	v.epochs = map[member.NodeID]member.Epoch{idOf(0): 2}
	v.version++
	relay(0, 1)
	relay(0, 3)
	if d := w.nodes[1].drops; d[drop.OtherEpoch] != 2 {
		t.Errorf("drops %v", d)
	}
	relay(0, 2)
	first := func(epoch member.Epoch) wire.Dot { return wire.Dot{Origin: idOf(0), Epoch: epoch, Seq: 1} }
	if w.nodes[1].delivered[first(2)] != 1 {
		t.Error("the broadcast of the right epoch was not delivered")
	}
	v.epochs[idOf(0)] = 5
	v.version++
	relay(0, 5)
	if w.nodes[1].delivered[first(5)] != 1 {
		t.Error("message 1 of the new epoch was not delivered exactly once")
	}
}

func TestAJoinerDoesNotPullThePast(t *testing.T) {
	w := newWorld(t, 5, 1)
	w.acquainted(2 * time.Millisecond)
	for range 10 {
		w.publish(0, "old", true)
		w.runFor(10 * time.Millisecond)
	}
	w.runFor(time.Second)
	wider := viewOf(6)
	wider.version++
	joiner := w.add(5, wider)
	contact := w.nodes[1]
	contact.out.Open(joiner.id, peerOf(5).Addr, effect.Stream)
	contact.AddBaseline()
	b := slices.Clone(contact.out.Payload(contact.out.Last()))
	contact.out.Reset()
	w.receive(&item{to: joiner, from: contact, lane: effect.Stream, payload: b})
	if joiner.drops[drop.Baseline] != 1 {
		t.Error("a node that is not joining did not drop the baseline")
	}
	joiner.SetJoining(true)
	w.receive(&item{to: joiner, from: contact, lane: effect.Stream, payload: b})
	joiner.Joined(0, member.NodeID{})
	joiner.SetJoining(false)
	for _, n := range w.nodes[:5] {
		n.view = joiner.view
		n.cfg.Members = n.view
	}
	last := w.publish(0, "new", true)
	w.ping(1, 5)
	w.runFor(10 * time.Second)
	if joiner.has(0, last) != 1 || len(joiner.delivered) != 1 || joiner.missed != 0 || joiner.Stats().Pulls != 0 {
		t.Errorf("the joiner got %v, missed %d, pulled %d", joiner.delivered, joiner.missed, joiner.Stats().Pulls)
	}
}

// A node that joins for the first time does not pull what its contact has heard before. A member
// that joins again, as after a partition, does.
func TestAMemberThatJoinsAgainPullsWhatItLacks(t *testing.T) {
	w := newWorld(t, 3, 1)
	w.acquainted(2 * time.Millisecond)
	contact, n := w.nodes[1], w.nodes[2]
	n.Joined(0, member.NodeID{})
	w.cut = func(from, to *node) bool { return from.n+to.n == 2 }
	seq := w.publish(0, "payload", false)
	w.runFor(5 * time.Millisecond)
	contact.out.Open(n.id, peerOf(2).Addr, effect.Stream)
	contact.AddBaseline()
	b := slices.Clone(contact.out.Payload(contact.out.Last()))
	contact.out.Reset()
	n.SetJoining(true)
	w.receive(&item{to: n, from: contact, lane: effect.Stream, payload: b})
	n.SetJoining(false)
	w.runFor(time.Second)
	if n.has(0, seq) != 1 {
		t.Error("the member that joined again did not get the missed message exactly once")
	}
}

// A node that has just started keeps none of the broadcasts that others keep, so it differs from all
// of them and asks for digests all the time. Its questions must not stop the others from comparing
// theirs with each other.
func TestANewcomerDoesNotKeepOthersFromAsking(t *testing.T) {
	w := newWorld(t, 3, 1)
	w.acquainted(2 * time.Millisecond)
	w.publish(0, "all get it", false)
	w.runFor(5 * time.Second)
	w.cut = func(from, to *node) bool { return from.n == 1 || to.n == 1 }
	seq := w.publish(0, "one does not", false)
	w.runFor(5 * time.Second)
	w.cut = nil
	newcomer := w.nodes[2]
	newcomer.boot(1)
	for _, o := range []int{0, 1} {
		newcomer.heard.originOf(w.now, idOf(o), 1).StartAt(seq)
	}
	for range 10 {
		w.ping(2, 0)
		w.ping(2, 1)
		w.runFor(250 * time.Millisecond)
		w.ping(0, 1)
		w.runFor(250 * time.Millisecond)
	}
	if w.nodes[1].has(0, seq) != 1 {
		t.Error("node 1 does not have the message exactly once after five seconds")
	}
}

func TestLargeEventsReachEverybodyWhole(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	for _, size := range []int{1000, 2000, wire.ChunkSize, 300_000, 4 << 20} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			w := newWorld(t, 25, 1)
			w.acquainted(2 * time.Millisecond)
			payload := make([]byte, size)
			for i := range payload {
				payload[i] = byte(i * 7 / 3)
			}
			seq := w.publish(3, string(payload), true)
			w.runFor(30 * time.Second)
			w.checkEverybody(3, seq)
			for _, n := range w.nodes {
				for _, e := range n.events {
					if e.Kind == effect.MessageReceived && string(e.Value) != string(payload) {
						t.Fatal("the payload changed in transit")
					}
				}
			}
			if e := w.nodes[3].receipts[seq]; !e.Done || e.Count != 25 {
				t.Errorf("receipt %d of %d, done %v", e.Count, e.Total, e.Done)
			}
			s := w.totals()
			most := 0
			for _, n := range w.nodes {
				most = max(most, n.sent)
			}
			chunks := max(wire.Chunks(size+100), 1)
			if s.Copies != uint64(24*chunks) || size > 100_000 && most > 5*size {
				t.Errorf("%d copies of %d chunks; one node sent %.1f times the payload", s.Copies, chunks, float64(most)/float64(size))
			}
		})
	}
}

func TestALargeEventSurvivesItsDelegates(t *testing.T) {
	w := newWorld(t, 25, 2)
	w.delay = milliseconds(10, 0)
	w.acquainted(20 * time.Millisecond)
	payload := strings.Repeat("0123456789abcdef", 40_000)
	seq := w.publish(0, payload, false)
	w.runFor(15 * time.Millisecond)
	for _, i := range []int{3, 7, 11, 15} {
		w.nodes[i].dead = true
	}
	w.runFor(55 * time.Second)
	w.checkEverybody(0, seq)
	w.checkReceipts(0)
	if s := w.totals(); float64(s.Copies) > 1.6*float64(24*wire.Chunks(len(payload))) {
		t.Errorf("%d copies", s.Copies)
	}
}

// If a delegate acknowledges a broadcast and does not pass it on, the members of its span learn of the
// broadcast from digests, and pull it.
func TestASilentDelegateIsRepairedAround(t *testing.T) {
	w := newWorld(t, 200, 4)
	w.delay = milliseconds(10, 0)
	w.acquainted(20 * time.Millisecond)
	origin := w.nodes[0]
	delegates := map[int]bool{}
	for _, p := range origin.layout().Plan(topology.Message{Chunk: small, Bytes: 20}, topology.Whole(origin.id, 0)) {
		if len(delegates) < 7 {
			delegates[w.byID[p.To.peer.ID].n] = true
		}
	}
	w.cut = func(from, to *node) bool { return delegates[from.n] && to != origin } // delegates ack but do not relay
	seq := w.publish(0, "payload", false)
	w.runFor(30 * time.Millisecond)
	if got := w.reached(0, seq); got > 120 {
		t.Fatalf("%d nodes have the message: the delegates were not silent", got)
	}
	w.probeFor(2)
	w.checkEverybody(0, seq)
	w.runFor(10 * time.Second)
	w.checkReceipts(0)
	if e := origin.receipts[seq]; !e.Done || e.Count < 100 {
		t.Errorf("the receipt says %d, done %v", e.Count, e.Done)
	}
}

// While a member is silent and not yet declared dead, its delegate sends no reports. The lane to the
// delegate then fills with relays that were acknowledged long ago.
func TestAFullLaneShedsReportsFirst(t *testing.T) {
	w := newWorld(t, 2, 2)
	n := w.nodes[0]
	l := n.links.linkTo(peerOf(1))
	lane := &l.lanes[wire.LaneSmall]
	w.publish(0, "payload", false)
	w.runFor(time.Second)
	p := push{broadcast: n.window.find(n.heard.index[n.id], 1), chunk: small, tally: &tally{open: 1, prompt: 1}}
	for range reliable.LenMax {
		if !n.tree.push(w.now, l, p, true, wire.Span{After: 1, To: 2}) {
			t.Fatal("the lane was full too early")
		}
	}
	if n.tree.push(w.now, l, p, true, wire.Span{}) || n.Stats().Lazy != 1 || !l.busy(w.now, small) {
		t.Fatal("a lane full of queued relays accepted another one")
	}
	lane.Send(lane.Waiting(), smallWindow, func(_ wire.Number, p *piece) { lane.Entrust(p) })
	if l.busy(w.now, small) || !n.tree.push(w.now, l, p, false, wire.Span{}) || n.Stats().Lazy != 1 {
		t.Error("a relay was refused because the lane is waiting for late reports")
	}
	if lane.Len() != reliable.LenMax || p.tally.open != 1+reliable.LenMax {
		t.Errorf("%d open, %d in the tally", lane.Len(), p.tally.open)
	}
}

func TestANewEpochCountsAnew(t *testing.T) {
	w := newWorld(t, 3, 1)
	w.acquainted(2 * time.Millisecond)
	for range 3 {
		w.publish(0, "payload", true)
	}
	w.runFor(time.Second)
	n := w.nodes[0]
	n.SetEpoch(w.now, 2)
	n.view.epochs = map[member.NodeID]member.Epoch{n.id: 2}
	n.view.version++
	if seq := w.publish(0, "payload", true); seq != 1 {
		t.Errorf("number %d in the new epoch", seq)
	}
	w.runFor(time.Second)
	for _, other := range w.nodes[1:] {
		if got := other.ordered[n.id]; fmt.Sprint(got) != "[1 2 3 1]" {
			t.Errorf("node %d got %v", other.n, got)
		}
		other.checkInvariants(t)
		other.Forget(w.now, n.id)
		w.after(other)
	}
	w.runFor(3 * time.Minute)
	for _, other := range w.nodes[1:] {
		if s := other.Stats(); s.Window != 0 || s.Origins != 0 {
			t.Errorf("node %d keeps %d broadcasts and %d origins of a forgotten member", other.n, s.Window, s.Origins)
		}
	}
}

// A node remembers which broadcasts it received in up to dedup.EndingsMax ended epochs: those that began last.
func TestTheForgottenAreBounded(t *testing.T) {
	const members = dedup.EndingsMax + 10
	w := newWorld(t, 1, 1)
	n := w.nodes[0]
	n.view.epochs = map[member.NodeID]member.Epoch{}
	for i := members; i > 0; i-- {
		n.view.epochs[idOf(i)] = member.Epoch(i)
		n.heard.originOf(w.now, idOf(i), member.Epoch(i)).StartAt(7)
		n.Forget(w.now, idOf(i))
	}
	if len(n.heard.pasts) != pastsMax || len(n.heard.origins) != pastsMax || len(n.heard.index) != 0 {
		t.Errorf("%d pasts, %d origins, %d in the index", len(n.heard.pasts), len(n.heard.origins), len(n.heard.index))
	}
	w.after(n)
	w.runFor(3 * time.Minute)
	if n.heard.ended.Len() != dedup.EndingsMax || len(n.heard.origins) != 0 {
		t.Errorf("%d endings and %d origins", n.heard.ended.Len(), len(n.heard.origins))
	}
	if o := n.heard.listed(w.now, &wire.HeardEntry{Origin: idOf(members + 1), Epoch: 10, Floor: 7, Base: 7}); o != nil {
		t.Error("an epoch that may have been dropped is taken for news")
	}
	if o := n.heard.originOf(w.now, idOf(11), 11); o.Base() != 7 {
		t.Errorf("a member that is back begins at %d", o.Base())
	}
	if o := n.heard.originOf(w.now, idOf(10), 10); o.Base() != 0 {
		t.Errorf("the epoch that was dropped is known up to %d", o.Base())
	}
}

// A full member table may forget a member that is away for a moment. The member comes back in the same
// epoch, and others still keep its earlier broadcasts.
func TestBroadcastsOfAForgottenMemberAreNotDeliveredAgain(t *testing.T) {
	w := newWorld(t, 3, 1)
	w.acquainted(2 * time.Millisecond)
	n, other := w.nodes[0], w.nodes[1]
	w.publish(0, "payload", true)
	w.publish(0, "payload", true)
	w.runFor(time.Second)
	other.Forget(w.now, n.id)
	w.runFor(10 * time.Second)
	w.publish(0, "payload", true)
	w.runFor(time.Minute)
	if got := other.ordered[n.id]; fmt.Sprint(got) != "[1 2 3]" {
		t.Errorf("the other node got %v, want [1 2 3]", got)
	}
	other.checkInvariants(t)
	if len(other.heard.pasts) != 0 || len(other.heard.origins) != 1 {
		t.Errorf("%d of %d origins are pasts after the member came back", len(other.heard.pasts), len(other.heard.origins))
	}
}

// Ordered messages that wait for earlier ones are delivered when the epoch of their origin ends, since
// the earlier ones will not come any more.
func TestWaitingMessagesAreDeliveredWhenTheirOriginRestarts(t *testing.T) {
	w := newWorld(t, 3, 1)
	n := w.nodes[1]
	for _, seq := range []uint64{3, 2, 5} {
		w.receive(&item{to: n, from: w.nodes[0], payload: wire.Append(nil, &wire.Relay{
			Dot: wire.Dot{Origin: idOf(0), Epoch: 1, Seq: seq}, Hops: 1, Number: wire.Number(seq), Body: []byte{1, 1, 't'},
		})})
	}
	if got := n.ordered[idOf(0)]; len(got) != 0 {
		t.Fatalf("%v were delivered before 1", got)
	}
	n.view.epochs = map[member.NodeID]member.Epoch{idOf(0): 2}
	n.view.version++
	w.receive(&item{to: n, from: w.nodes[0], payload: wire.Append(nil, &wire.Relay{
		Dot: wire.Dot{Origin: idOf(0), Epoch: 2, Seq: 1}, Hops: 1, Number: 9, Body: []byte{1, 1, 't'},
	})})
	if got := n.ordered[idOf(0)]; fmt.Sprint(got) != "[2 3 5 1]" {
		t.Errorf("delivered %v", got)
	}
}

// In a tree of three hops and more, no delegate gets a broadcast back from a member further down,
// since the spans that it passes on leave its own place out.
func TestDeepTreesSendNothingTwice(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	for _, n := range []int{26, 64, 200} {
		w := newWorld(t, n, 1)
		w.acquainted(2 * time.Millisecond)
		const size = 600_000
		seq := w.publish(3, strings.Repeat("x", size), false)
		w.runFor(30 * time.Second)
		w.checkEverybody(3, seq)
		s, chunks := w.totals(), wire.Chunks(size+100)
		if want := uint64((n - 1) * chunks); s.Copies != want {
			t.Errorf("n=%d: %d chunks arrived, want %d: %d sent again, %d pulls", n, s.Copies, want, s.Retransmits, s.Pulls)
		}
	}
}

// The link to a member passes four datagrams at a time, and drops the rest of a burst without delaying any.
func TestPullsFollowWhatTheLinkCarries(t *testing.T) {
	const count, size = 500, 700
	w := newWorld(t, 3, 1)
	w.acquainted(2 * time.Millisecond)
	w.cut = func(from, to *node) bool { return from.n == 2 || to.n == 2 }
	for range count {
		w.publish(0, string(make([]byte, size)), false)
		w.runFor(2 * time.Millisecond)
	}
	w.runFor(30 * time.Second) // the origin gives up sending them
	at, passed := w.now, 0
	w.cut = func(_, to *node) bool {
		if w.now != at {
			at, passed = w.now, 0
		}
		if to.n == 2 {
			passed++
		}
		return to.n == 2 && passed > 4
	}
	last := w.publish(0, "shows the gap", false)
	w.runFor(20 * time.Second)
	w.checkEverybody(0, last)
	if sent := w.nodes[0].Stats().BytesRepair + w.nodes[1].Stats().BytesRepair; sent > 4*count*size {
		t.Errorf("the answers to pulls took %d bytes, for messages of %d", sent, count*size)
	}
}

// With 30 % loss each way, half of the pulls bring nothing or only a part.
func TestLossDoesNotShrinkPulls(t *testing.T) {
	const count, rtt = 1000, 100 * time.Millisecond
	for seed := range uint64(5) {
		w := newWorld(t, 3, seed)
		w.delay = func(*rand.Rand) time.Duration { return rtt / 2 }
		w.acquainted(rtt)
		w.cut = func(from, to *node) bool { return from.n == 2 || to.n == 2 }
		for range count {
			w.publish(0, string(make([]byte, 100)), false)
			w.runFor(time.Millisecond)
		}
		w.runFor(30 * time.Second)
		w.cut, w.loss = nil, 300
		last := w.publish(0, "shows the gap", false)
		w.runFor(50 * rtt)
		w.checkEverybody(0, last)
	}
}
