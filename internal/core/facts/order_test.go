package facts

import (
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// rumorsOf lets node 0 write some keys, and returns the rumors for node 1.
func rumorsOf(r *rig, keys ...string) (rumors []parcel) {
	for _, key := range keys {
		r.nodes[0].put(r.now, Change{Key: key})
		rumors = append(rumors, parcel{0, 1, r.nodes[0].Lookup(key).AppendWrite(nil)})
	}
	r.nodes[0].out.Reset()
	return rumors
}

func (n *node) shownKeys() (keys string) {
	for e := range n.Shown().From("") {
		if e.Visible() {
			keys += e.Key()
		}
	}
	return keys
}

func TestWritesAreShownInTheirOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := newRig(2)
		n, rumors := r.nodes[1], rumorsOf(r, "a", "b", "c", "d", "e")
		for _, p := range rapid.Permutation(slices.Concat(rumors, rumors)).Draw(t, "arrivals") {
			r.deliver(p)
			if !strings.HasPrefix("abcde", n.shownKeys()) || n.Disordered() {
				t.Fatalf("it shows %q; disordered: %t", n.shownKeys(), n.Disordered())
			}
		}
		if n.shownKeys() != "abcde" || len(n.order.open) > 0 || n.order.bytes != 0 {
			t.Errorf("in the end it shows %q, and %d bytes wait", n.shownKeys(), n.order.bytes)
		}
	})
}

func TestAGapCountsUntilItIsFilledOrLost(t *testing.T) {
	r := newRig(2)
	n, alive := r.nodes[1], true
	n.cfg.Start = func(member.NodeID, member.Epoch) (uint64, bool) { return 0, alive }
	expect := func(when, keys string, disordered bool) {
		t.Helper()
		if n.shownKeys() != keys || n.Disordered() != disordered {
			t.Errorf("%s: it shows %q; disordered: %t", when, n.shownKeys(), n.Disordered())
		}
	}
	wait := func() {
		r.now = n.order.deadline()
		n.Tick(r.now)
	}
	rumors := rumorsOf(r, "a", "b", "c", "d")
	r.deliver(rumors[0])
	r.deliver(rumors[2])
	expect("b is missing", "a", false)
	wait()
	expect("b may be slow", "a", false)
	wait()
	expect("c has waited", "ac", true)
	r.deliver(rumors[3])
	wait()
	expect("the writer is alive", "acd", true)
	alive = false
	wait()
	expect("the writer is gone", "acd", false)
	alive = true
	n.OnMember(r.nodes[0].peer.ID)
	expect("the writer is back", "acd", true)
	r.deliver(rumors[1])
	expect("b has come", "abcd", false)
}

func TestOnlyPlainValuesWaitForASlowWriter(t *testing.T) {
	for name, test := range map[string]struct {
		Change
		lagging, shown bool
	}{
		"plain":         {Change: Change{Key: "k"}},
		"slow reader":   {Change: Change{Key: "k"}, lagging: true, shown: true},
		"TTL":           {Change: Change{Key: "k", TTL: time.Hour}, shown: true},
		"lease":         {Change: Change{Key: "k", Lease: true}, shown: true},
		"ACL record":    {Change: Change{Key: InternalPrefix + "k"}, shown: true},
		"external node": {Change: Change{Key: externalPrefix + "k"}, shown: true},
	} {
		r := newRig(2)
		writer, n := r.nodes[0], r.nodes[1]
		n.cfg.Lagging = func() bool { return test.lagging }
		r.deliver(rumorsOf(r, "missing", "early")[1])
		writer.put(r.now, test.Change)
		e := writer.Lookup(test.Key)
		r.deliver(parcel{0, 1, e.AppendWrite(nil)})
		n.Tick(r.now.Add(earlyMax))
		if n.Has(e.Dot()) != test.shown || n.Disordered() != test.shown {
			t.Errorf("%s: shown: %t; disordered: %t", name, n.Has(e.Dot()), n.Disordered())
		}
	}
}

func TestAValueWaitsWhileEarlierOnesArrive(t *testing.T) {
	r := newRig(2)
	n, rumors := r.nodes[1], rumorsOf(r, "a", "b", "c", "d")
	r.deliver(rumors[3])
	for i, want := range []string{"a", "ab", "abcd"} {
		r.now = r.now.Add(stallMax - time.Second)
		n.Tick(r.now)
		r.deliver(rumors[i])
		if n.shownKeys() != want || n.Disordered() {
			t.Fatalf("it shows %q, want %q; disordered: %t", n.shownKeys(), want, n.Disordered())
		}
	}
}

// A node that writes while it catches up shows what has arrived so far.
func TestAPartOfASyncIsShownOnlyAsDisordered(t *testing.T) {
	r := newRig(2)
	n := r.nodes[1]
	r.say(0, 1, partOf(r, 2, "b"))
	if n.shownKeys() != "" || n.Disordered() {
		t.Errorf("during the hold it shows %q; disordered: %t", n.shownKeys(), n.Disordered())
	}
	n.put(r.now, Change{Key: "own"})
	r.say(0, 1, partOf(r, 1, "a"))
	if n.shownKeys() != "bown" || !n.Disordered() {
		t.Errorf("after its write it shows %q; disordered: %t", n.shownKeys(), n.Disordered())
	}
	n.CaughtUp()
	if n.Disordered() {
		t.Error("it is disordered after the sync")
	}
}

// A node has missed a deletion whose record is forgotten. It shows the value beside later writes until its audit ends.
func TestAForgottenWriteIsAGapUntilTheAudit(t *testing.T) {
	r := newRig(2)
	n := r.nodes[1]
	r.deliver(rumorsOf(r, "a")[0])
	m := &wire.Range{Origin: r.nodes[0].peer.ID, Epoch: 1}
	m.SetItems(runs{{After: 1, To: 2}}.encode(0), 1, nil)
	r.say(0, 1, m)
	n.OnLevel(r.now)
	if !n.Disordered() {
		t.Error("it is not disordered before the audit")
	}
	r.say(0, 1, &wire.Sketch{})
	if n.Disordered() {
		t.Error("it is disordered after the audit")
	}
}

// A write that a range skips was replaced by one of another origin, which the rest of the transfer may bring.
func TestASkippedWriteIsAGapUntilTheTransferEnds(t *testing.T) {
	r := newRig(2)
	n, source := r.nodes[1], r.nodes[0].peer
	r.skipWrite()
	r.now = n.readers.deadline()
	n.Tick(r.now)
	if n.shownKeys() != "b" || !n.Disordered() {
		t.Errorf("while the transfer stalls it shows %q; disordered: %t", n.shownKeys(), n.Disordered())
	}
	n.OnFlow(r.now, source, &wire.Flow{Stage: wire.FlowSent, Batch: 1})
	if n.Disordered() {
		t.Error("it is disordered after the transfer")
	}
}

// The source dies in mid-transfer. Only evidence ends the gap, or the death of the writer, as for any gap.
func TestSilenceDoesNotEndATransferThatSkippedAWrite(t *testing.T) {
	for name, end := range map[string]func(r *rig, writerAlive *bool){
		"the last batch of another peer": func(r *rig, _ *bool) {
			r.nodes[1].OnFlow(r.now, r.nodes[2].peer, &wire.Flow{Stage: wire.FlowSent, Batch: 1})
		},
		"equal roots": func(r *rig, _ *bool) {
			roots, _ := r.nodes[1].Roots()
			r.nodes[1].OnRoots(r.now, r.nodes[2].peer, &roots)
		},
		"a peer that has no more": func(r *rig, _ *bool) { r.nodes[1].OnLevel(r.now) },
		"no survivor": func(r *rig, writerAlive *bool) {
			*writerAlive = false
			r.now = r.nodes[1].order.deadline()
			r.nodes[1].Tick(r.now)
		},
	} {
		t.Run(name, func(t *testing.T) {
			r, writerAlive := newRig(3), true
			n := r.nodes[1]
			n.order.cfg.Start = func(member.NodeID, member.Epoch) (uint64, bool) { return 0, writerAlive }
			r.skipWrite()
			for range 60 {
				r.now = r.now.Add(time.Second)
				n.Tick(r.now)
			}
			if n.shownKeys() != "b" || !n.Disordered() {
				t.Fatalf("after the silence it shows %q; disordered: %t", n.shownKeys(), n.Disordered())
			}
			end(r, &writerAlive)
			if n.Disordered() {
				t.Error("it is still disordered")
			}
		})
	}
}

// An old cluster has had thousands of writers, and most of their writes were replaced. Each look for a gap calls
// Start: once for each of a writer's two ranges, and once at the end.
func TestATransferLooksAtEachWriterAFewTimes(t *testing.T) {
	const writers = 1000
	for _, gapStays := range []bool{false, true} {
		r, looks := newRig(2), 0
		n := r.nodes[1]
		n.order.cfg.Start = func(member.NodeID, member.Epoch) (uint64, bool) { looks++; return 0, false }
		r.skipWrite()
		for i := range 2 * writers {
			writer, known := i%writers, runs{{To: uint64(1 + i/writers)}}
			if gapStays && i == writers/2 {
				known = append(known, wire.Run{After: 3, To: 4})
			}
			m := &wire.Range{Origin: member.NodeID{9, byte(writer), byte(writer >> 8)}, Epoch: 1}
			m.SetItems(known.encode(0), len(known), nil)
			r.say(0, 1, m)
		}
		lost := r.now.Add(waitMax)
		if !n.order.broken || n.order.deadline() != lost || len(n.order.open) != writers+1 {
			t.Errorf("broken: %t until %v, want %v; %d are open", n.order.broken, n.order.deadline(), lost, len(n.order.open))
		}
		r.now = r.now.Add(time.Second)
		n.OnFlow(r.now, r.nodes[0].peer, &wire.Flow{Stage: wire.FlowSent, Batch: 1})
		if n.Disordered() != gapStays || looks > 4*writers {
			t.Errorf("a gap stays: %t; disordered: %t after %d looks at %d writers", gapStays, n.Disordered(), looks, writers)
		}
		if n.Tick(lost); n.Disordered() {
			t.Error("the gap of a former writer counts for too long")
		}
	}
}

// A join costs a few looks for each writer, whatever has made the gaps, and also without flow control.
func TestLooksGrowWithTheWritersOfAJoin(t *testing.T) {
	for name, rangeOf := range map[string]func(writer member.NodeID) *wire.Range{
		"a write is missing": func(writer member.NodeID) *wire.Range {
			m := &wire.Range{Origin: writer, Epoch: 1}
			m.SetItems(runs{{To: 1}, {After: 2, To: 3}}.encode(0), 2, nil)
			return m
		},
		"writes come with the range of another writer": func(writer member.NodeID) *wire.Range {
			m := &wire.Range{Origin: member.NodeID{8}, Epoch: 1}
			var items []byte
			for _, seq := range []uint64{1, 3} {
				items = m.AppendItem(items, &wire.Item{Dot: wire.Dot{Origin: writer, Epoch: 1, Seq: seq}, Time: 1, Key: append(writer[:], byte(seq))})
			}
			m.SetItems(runsOfAll(1), 1, items)
			return m
		},
	} {
		for _, writers := range []int{100, 1000} {
			r, looks := newRig(2), 0
			n := r.nodes[1]
			n.cfg.Start = func(member.NodeID, member.Epoch) (uint64, bool) { looks++; return 0, false }
			for i := range writers {
				r.now = r.now.Add(100 * time.Microsecond)
				r.say(0, 1, rangeOf(member.NodeID{9, byte(i), byte(i >> 8)}))
			}
			t.Logf("%s: %d looks at %d writers", name, looks, writers)
			if !n.Disordered() || looks > 4*writers {
				t.Errorf("%s: disordered: %t after %d looks at %d writers", name, n.Disordered(), looks, writers)
			}
		}
	}
}

// While the gap of one writer decides, that of another one ends neither earlier nor later.
func TestAGapBehindAnotherOneKeepsItsTime(t *testing.T) {
	for _, filledAfter := range []time.Duration{waitMax / 2, 2 * waitMax} {
		r, mortal, alive := newRig(2), member.NodeID{8}, true
		n := r.nodes[1]
		n.cfg.Start = func(id member.NodeID, _ member.Epoch) (uint64, bool) { return 0, alive || id != mortal }
		send := func(writer member.NodeID, known runs) {
			m := &wire.Range{Origin: writer, Epoch: 1}
			m.SetItems(known.encode(0), len(known), nil)
			r.say(0, 1, m)
		}
		pass := func(d time.Duration) {
			for range d / time.Second {
				r.now = r.now.Add(time.Second)
				n.Tick(r.now)
			}
		}
		for _, writer := range []member.NodeID{mortal, {9}} {
			send(writer, runs{{To: 1}, {After: 2, To: 3}})
		}
		pass(time.Minute)
		alive = false
		pass(filledAfter)
		send(member.NodeID{9}, runs{{To: 3}})
		n.OnLevel(r.now)
		if got := len(n.order.open) > 0; got != (filledAfter < waitMax) {
			t.Errorf("%v after the death of its writer the gap counts: %t", filledAfter, got)
		}
	}
}

// skipWrite begins a transfer from node 0 to node 1, which has the second write of node 0 and skips the first.
func (r *rig) skipWrite() {
	n, source := r.nodes[1], r.nodes[0].peer
	n.OnRoots(r.now, source, &wire.Roots{Context: 1}) // it is new, so it waits for no audit
	n.OnFlow(r.now, source, &wire.Flow{Stage: wire.FlowComing, Batch: 1, Left: 1})
	m := &wire.Range{Origin: source.ID, Epoch: 1}
	it := wire.Item{Dot: wire.Dot{Origin: source.ID, Epoch: 1, Seq: 2}, Time: 1, Key: []byte("b"), Value: []byte("v")}
	m.SetItems(runsOfAll(2), 1, m.AppendItem(nil, &it))
	r.say(0, 1, m)
}
