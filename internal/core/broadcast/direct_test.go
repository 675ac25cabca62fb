package broadcast

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/direct"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// send sends a message from one node to another.
func (w *world) send(from, to int, payload string) uint64 {
	w.t.Helper()
	seq, _, err := w.nodes[from].Send(w.now, idOf(to), "topic", []byte(payload))
	if err != nil {
		w.t.Fatal(err)
	}
	w.after(w.nodes[from])
	return seq
}

// got returns the payloads of the messages that a node has received.
func (n *node) got() (payloads []string) {
	for _, e := range n.events {
		if e.Kind == effect.MessageReceived {
			payloads = append(payloads, string(e.Value))
		}
	}
	return payloads
}

// outcomes returns the reported outcomes of a node's direct messages, by sequence number.
func (n *node) outcomes() map[uint64]string {
	told := map[uint64]string{}
	for _, e := range n.events {
		if e.Kind != effect.SendEnded {
			continue
		}
		if _, twice := told[e.Seq]; twice {
			n.w.t.Fatalf("the outcome of message %d was reported twice", e.Seq)
		}
		if told[e.Seq] = e.Reason; e.Done != (e.Reason == "") {
			n.w.t.Fatalf("%s", e.Describe())
		}
	}
	return told
}

func TestAMessageToOneMemberReachesNobodyElse(t *testing.T) {
	w := newWorld(t, 30, 1)
	seq := w.send(3, 7, "hello")
	w.runFor(time.Second)
	for i, n := range w.nodes {
		if want := i == 7; (len(n.got()) > 0) != want {
			t.Errorf("node %d got %q", i, n.got())
		}
	}
	if told := w.nodes[3].outcomes(); len(told) != 1 || told[seq] != "" {
		t.Errorf("the sender got outcomes %v for message %d", told, seq)
	}
	if w.packets != 2 {
		t.Errorf("%d packets, want a message and an ack", w.packets)
	}
}

// A message is delivered once, however often a lossy network makes the sender repeat
// it, and the sender learns that it has arrived.
func TestMessagesToOneMemberSurviveLoss(t *testing.T) {
	for seed := range uint64(20) {
		w := newWorld(t, 3, seed)
		w.loss, w.doubled = 300, 200
		w.delay = func(r *rand.Rand) time.Duration { return time.Duration(1+r.IntN(20)) * time.Millisecond }
		var want []string
		for i := range 200 {
			payload := fmt.Sprint(i)
			if i%20 == 0 {
				payload += strings.Repeat("x", 3*wire.ChunkSize)
			}
			want = append(want, payload)
			w.send(0, 1, payload)
			w.runFor(time.Duration(i%7) * time.Millisecond)
		}
		w.runFor(time.Minute)
		got := w.nodes[1].got()
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Fatalf("seed %d: %d messages came of %d", seed, len(got), len(want))
		}
		if told := w.nodes[0].outcomes(); len(told) != len(want) {
			t.Fatalf("seed %d: outcomes were reported for %d messages", seed, len(told))
		}
		checkEmpty(t, w.nodes[0])
	}
}

// checkEmpty fails if a node still holds something for messages to single members.
func checkEmpty(t *testing.T, n *node) {
	t.Helper()
	if n.directs.sender.Bytes() != 0 {
		t.Errorf("%d bytes are under way", n.directs.sender.Bytes())
	}
	for _, l := range n.links.all {
		if !l.out.Empty() {
			t.Errorf("message %d is under way", l.out.Oldest().Seq())
		}
		for i := range l.lanes {
			if lane := &l.lanes[i]; lane.Len() != 0 || lane.InFlight() != 0 {
				t.Errorf("lane %d has %d pieces, %d bytes in flight", i, lane.Len(), lane.InFlight())
			}
		}
	}
}

func TestAMessageToOneMemberMayBeAsLargeAsABroadcast(t *testing.T) {
	w := newWorld(t, 2, 1)
	payload := bytes.Repeat([]byte("0123456789abcdef"), 4<<20/16)
	w.send(0, 1, string(payload))
	w.runFor(time.Second)
	if got := w.nodes[1].got(); len(got) != 1 || got[0] != string(payload) {
		t.Fatalf("%d messages came", len(got))
	}
	if _, _, err := w.nodes[0].Send(w.now, idOf(1), "topic", append(payload, 0)); !errors.Is(err, ErrSize) {
		t.Errorf("message over the size limit: %v", err)
	}
}

func TestALargeMessageReachesAMemberThatRestartsDuringTheTransfer(t *testing.T) {
	w := newWorld(t, 2, 1)
	payload := strings.Repeat("abcdefg", 100_000)
	seq := w.send(0, 1, payload)
	w.runFor(2 * time.Millisecond) // the first chunks are acknowledged
	w.nodes[1].boot(2)
	w.runFor(time.Second)
	if got := w.nodes[1].got(); !slices.Equal(got, []string{payload}) {
		t.Errorf("%d messages came", len(got))
	}
	if reason, ended := w.nodes[0].outcomes()[seq]; !ended || reason != "" {
		t.Errorf("ended is %t, with reason %q", ended, reason)
	}
	checkEmpty(t, w.nodes[0])
}

func TestASenderLearnsWhyAMessageCannotArrive(t *testing.T) {
	w := newWorld(t, 4, 1)
	n := w.nodes[0]
	known := n.view.without(idOf(2))
	known.known = map[member.NodeID]bool{idOf(1): true, idOf(2): true, idOf(3): true}
	n.cfg.Members = known
	for to, want := range map[member.NodeID]error{idOf(2): ErrGone, idOf(9): ErrUnknown} {
		if _, _, err := n.Send(w.now, to, "topic", nil); !errors.Is(err, want) {
			t.Errorf("%v, want %v", err, want)
		}
	}
	if _, _, err := n.Send(w.now, idOf(1), "", nil); !errors.Is(err, ErrTopic) {
		t.Errorf("without a topic: %v", err)
	}
}

func TestAMemberRefusesWhatIsLargerThanItTakes(t *testing.T) {
	w := newWorld(t, 1, 1)
	w.add(1, viewOf(2), func(c *Config) { c.Limits.MessageSize = 1000 })
	w.nodes[0].view, w.nodes[0].cfg.Members = w.nodes[1].view, w.nodes[1].view
	seq := w.send(0, 1, strings.Repeat("x", 1<<20))
	w.runFor(time.Second)
	if told := w.nodes[0].outcomes(); told[seq] != "refused" {
		t.Errorf("outcomes %v, want refused", told)
	}
	checkEmpty(t, w.nodes[0])
}

func TestMessagesToADeadMemberFail(t *testing.T) {
	w := newWorld(t, 2, 1)
	w.nodes[1].dead = true
	small, large := w.send(0, 1, "small"), w.send(0, 1, strings.Repeat("x", 1<<20))
	w.runFor(5 * time.Second)
	if told := w.nodes[0].outcomes(); len(told) != 0 {
		t.Fatalf("outcomes %v were reported before the member was declared dead", told)
	}
	w.nodes[0].cfg.Members = w.nodes[0].view.without(idOf(1))
	w.nodes[0].Gone(w.now, idOf(1))
	w.after(w.nodes[0])
	if told := w.nodes[0].outcomes(); told[small] != "gone" || told[large] != "gone" {
		t.Errorf("outcomes %v, want gone for both", told)
	}
	checkEmpty(t, w.nodes[0])
}

// A silent member does not delay messages to other members.
func TestASilentMemberHoldsUpItsOwnMessagesAlone(t *testing.T) {
	w := newWorld(t, 3, 1)
	w.nodes[1].dead = true
	sent := 0
	for ; ; sent++ {
		_, _, err := w.nodes[0].Send(w.now, idOf(1), "topic", make([]byte, 1<<20))
		if errors.Is(err, ErrBackpressure) {
			break
		}
		if err != nil || sent > 100 {
			t.Fatal(sent, err)
		}
	}
	if sent != 8 {
		t.Errorf("%d messages of 1 MiB are under way, want 8", sent)
	}
	w.send(0, 2, "hello")
	w.runFor(time.Second)
	if got := w.nodes[2].got(); len(got) != 1 {
		t.Errorf("the other member got %q", got)
	}
}

func TestAWithdrawnMessageLeavesNothingBehind(t *testing.T) {
	w := newWorld(t, 2, 1)
	w.nodes[1].dead = true
	for _, size := range []int{10, 1 << 20} {
		seq := w.send(0, 1, strings.Repeat("x", size))
		w.runFor(time.Second)
		w.nodes[0].Withdraw(w.now, idOf(1), seq)
		w.after(w.nodes[0])
	}
	w.nodes[0].Withdraw(w.now, idOf(1), 99)
	w.nodes[1].dead = false
	w.send(0, 1, "hello")
	w.runFor(10 * time.Second)
	if got := w.nodes[1].got(); !slices.Equal(got, []string{"hello"}) {
		t.Errorf("got %q", got)
	}
	checkEmpty(t, w.nodes[0])
}

func TestAnUnreliableMessageIsOneDatagram(t *testing.T) {
	w := newWorld(t, 2, 1)
	if err := w.nodes[0].SendOnce(w.now, idOf(1), "topic", []byte("tick")); err != nil {
		t.Fatal(err)
	}
	w.after(w.nodes[0])
	w.runFor(time.Second)
	if got := w.nodes[1].got(); len(got) != 1 || w.packets != 1 {
		t.Errorf("got %q in %d packets", got, w.packets)
	}
	fits := w.nodes[0].cfg.PayloadMax - direct.Overhead - len("topic") - 2
	if err := w.nodes[0].SendOnce(w.now, idOf(1), "topic", make([]byte, fits)); err != nil {
		t.Error(err)
	}
	if err := w.nodes[0].SendOnce(w.now, idOf(1), "topic", make([]byte, fits+1)); !errors.Is(err, ErrSize) {
		t.Errorf("%d bytes: %v", fits+1, err)
	}
	w.after(w.nodes[0])
}

func TestAMessageToOneselfArrives(t *testing.T) {
	w := newWorld(t, 2, 1)
	seq, arrived, err := w.nodes[0].Send(w.now, idOf(0), "topic", []byte("note"))
	w.after(w.nodes[0])
	if got := w.nodes[0].got(); err != nil || !arrived || seq <= wire.DirectSeq || !slices.Equal(got, []string{"note"}) {
		t.Errorf("%d, %t, %v; got %q", seq, arrived, err, got)
	}
}

// named makes machines find members by the names that the rig gives them.
func named() func(*Config) {
	return func(c *Config) {
		c.Named = func(names []string) (peers []effect.Contact, all bool) {
			for _, name := range names {
				var i int
				if n, _ := fmt.Sscanf(name, "node%d", &i); n != 1 {
					return nil, false
				}
				if idOf(i) != c.ID {
					peers = append(peers, peerOf(i))
				}
			}
			return peers, true
		}
	}
}

func TestABroadcastForNamedMembersGoesToTheseAlone(t *testing.T) {
	w := newWorld(t, 30, 1, named())
	m := Message{Topic: "topic", Payload: make([]byte, 1<<20), Filter: Filter{Names: []string{"node4", "node9", "node0"}}}
	seq, live, err := w.nodes[0].Publish(w.now, &m)
	if err != nil || live != 3 || seq <= wire.DirectSeq {
		t.Fatal(seq, live, err)
	}
	w.after(w.nodes[0])
	w.runFor(time.Second)
	for i, n := range w.nodes {
		if want := i == 4 || i == 9; (len(n.got()) == 1) != want || i > 0 && n.sent > 1000 {
			t.Errorf("node %d got %d messages and sent %d bytes", i, len(n.got()), n.sent)
		}
	}
	if r := w.nodes[0].receipts[seq]; r.Count != 3 || r.Total != 3 || !r.Done {
		t.Errorf("receipt %s", r.Describe())
	}
	if sent := w.nodes[0].sent; sent > 2<<20+100_000 {
		t.Errorf("%d bytes were sent for two members", sent)
	}
}

// A message with a pattern in its filter, or an ordered one, is sent to all members.
func TestOtherBroadcastsGoToEverybody(t *testing.T) {
	w := newWorld(t, 10, 1, named())
	for _, m := range []Message{
		{Filter: Filter{Names: []string{"node*"}}},
		{Filter: Filter{Names: []string{"node3"}}, Ordered: true},
		{Filter: Filter{Zone: "a"}},
	} {
		m.Topic = "topic"
		if seq, live, err := w.nodes[0].Publish(w.now, &m); err != nil || live != 10 || seq > wire.DirectSeq {
			t.Error(seq, live, err)
		}
	}
}
