package facts

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// TestAnyExchangeEndsWithTheLatestWrites has three stores write and delete the same few
// keys while packets are lost, doubled, reordered and very late. When all have compared
// their roots for long enough, each holds the latest write of every key, and no event was
// superfluous.
func TestAnyExchangeEndsWithTheLatestWrites(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := newRig(3)
		latest := map[string]*Entry{}
		var old []parcel
		anyNode := rapid.IntRange(0, 2)
		wrote := func(t *rapid.T, i int, key string) {
			if e, ok := r.nodes[i].keys.Get(key); ok && (latest[key] == nil || later(e, latest[key])) {
				latest[key] = e
			}
			r.gather(i, anyNode.Draw(t, "to"))
		}
		t.Repeat(map[string]func(*rapid.T){
			"put": func(t *rapid.T) {
				i, key := anyNode.Draw(t, "node"), fmt.Sprint("k", rapid.IntRange(0, 4).Draw(t, "key"))
				size := rapid.SampledFrom([]int{0, 5, 700, 70_000}).Draw(t, "size")
				if _, err := r.nodes[i].Put(r.now, Change{Key: key, Value: strings.Repeat("x", size)}); err != nil {
					t.Fatal(err)
				}
				wrote(t, i, key)
			},
			"erase": func(t *rapid.T) {
				i, key := anyNode.Draw(t, "node"), fmt.Sprint("k", rapid.IntRange(0, 4).Draw(t, "key"))
				if _, err := r.nodes[i].Erase(r.now, key); err != nil {
					t.Fatal(err)
				}
				wrote(t, i, key)
			},
			"compare": func(t *rapid.T) {
				i, j := anyNode.Draw(t, "node"), anyNode.Draw(t, "to")
				if roots, any := r.nodes[i].Roots(); any && i != j {
					r.wire = append(r.wire, parcel{i, j, wire.Append(nil, &roots)})
				}
			},
			"deliver": func(t *rapid.T) {
				if len(r.wire) == 0 {
					t.Skip()
				}
				i := rapid.IntRange(0, len(r.wire)-1).Draw(t, "packet")
				p := r.wire[i]
				r.wire = slices.Delete(r.wire, i, i+1)
				old = append(old, p)
				if rapid.IntRange(0, 3).Draw(t, "lost") > 0 {
					r.deliver(p)
					r.gather(p.to, anyNode.Draw(t, "passed on to"))
				}
			},
			"repeat": func(t *rapid.T) {
				if len(old) > 0 {
					r.wire = append(r.wire, rapid.SampledFrom(old).Draw(t, "packet"))
				}
			},
			"wait": func(t *rapid.T) {
				r.now = r.now.Add(rapid.SampledFrom([]time.Duration{time.Millisecond, time.Second, time.Minute}).Draw(t, "for"))
			},
			"tick": func(t *rapid.T) {
				i := anyNode.Draw(t, "node")
				r.nodes[i].Tick(r.now)
				r.gather(i, i)
			},
		})
		r.wire = nil
		r.settle(4)
		for i, n := range r.nodes {
			for key, e := range latest {
				if got := n.Lookup(key); (got == nil) != e.Deleted() || got != nil && got.Dot() != e.Dot() {
					t.Fatalf("%d holds %v of %s, the latest write is %v", i, got, key, e.Dot())
				}
			}
			if got, want := n.Stats().Keys, n.count(); got != want {
				t.Fatalf("node %d reports %d keys with a value, want %d", i, got, want)
			}
			mine, _ := n.Roots()
			if first, _ := r.nodes[0].Roots(); mine != first {
				t.Fatalf("%d has roots %v, 0 %v; they hold %s and %s", i, mine, first, n.held(), r.nodes[0].held())
			}
		}
	})
}

// later compares entries of different stores.
func later(a, b *Entry) bool {
	if a.time != b.time {
		return a.time > b.time
	}
	return a.Dot().Origin.Compare(b.Dot().Origin) > 0
}

func TestRefusedWrites(t *testing.T) {
	s := newRig(1).nodes[0]
	long := strings.Repeat("k", wire.SharedKeyMax+1)
	for _, tt := range []struct {
		change Change
		want   error
	}{
		{Change{Key: ""}, ErrKey},
		{Change{Key: long}, ErrKey},
		{Change{Key: "k", Value: strings.Repeat("x", wire.SharedValueMax+1)}, ErrValue},
		{Change{Key: "k", TTL: -1}, ErrTTL},
		{Change{Key: long[1:], Value: strings.Repeat("x", wire.SharedValueMax)}, nil},
	} {
		if _, err := s.Put(1, tt.change); !errors.Is(err, tt.want) {
			t.Errorf("put %.9q: %v, want %v", tt.change.Key, err, tt.want)
		}
	}
}

// A write is taken whatever the clock of its writer shows. A later write of the key
// replaces it, and a deletion remains one when the time of the write has come.
func TestWritesFromTheFutureAreTaken(t *testing.T) {
	for _, ahead := range []time.Duration{1830 * time.Second, 24 * time.Hour, 100 * 365 * 24 * time.Hour} {
		r := newRig(2)
		fast, right := r.nodes[0], r.nodes[1]
		fast.SetWall(r.now, wall+int64(ahead))
		fast.put(r.now, Change{Key: "late", Value: "x"})
		r.settle(2)
		if e := right.Lookup("late"); e == nil || e.Value() != "x" {
			t.Fatalf("%v ahead: the node with the correct clock holds %s", ahead, right.held())
		}
		right.put(r.now, Change{Key: "late", Value: "y"})
		right.put(r.now, Change{Key: "now"})
		if e := right.Lookup("now"); e.Time().Millis() > right.clock.wall(r.now).Millis()+1000 {
			t.Errorf("%v ahead: another key is dated %d ms ahead as well", ahead, e.Time().Millis()-right.clock.wall(r.now).Millis())
		}
		r.settle(2)
		right.erase(r.now, "late")
		for range 3 {
			r.settle(60)
			r.now = r.now.Add(min(ahead, 48*time.Hour))
		}
		for i, n := range r.nodes {
			if n.Lookup("late") != nil || n.Lookup("now") == nil {
				t.Errorf("%v ahead: node %d holds %s", ahead, i, n.held())
			}
		}
	}
}

// Deletions, and records of replaced writes, are forgotten by all members once all have
// seen them. After that no messages about them are sent.
func TestDeletionsThatAllHaveSeenAreForgotten(t *testing.T) {
	r := newRig(4)
	for i, n := range r.nodes {
		n.put(r.now, Change{Key: "k"})
		n.put(r.now, Change{Key: fmt.Sprint("k", i)})
		n.erase(r.now, "k")
	}
	r.settle(60)
	for i, n := range r.nodes {
		if n.keys.Len() != 4 || n.keys.garbage != 0 || n.Deadline() != member.Never {
			t.Errorf("%d keeps %d keys and %d records, and waits until %v", i, n.keys.Len(), n.keys.garbage, n.Deadline())
		}
		for _, o := range n.context.origins {
			if kept := slices.DeleteFunc(slices.Collect(o.log.from(0)), (*Entry).forgotten); len(kept) != 1 {
				t.Errorf("%d has %d records of %v", i, len(kept), o.id)
			}
		}
	}
}

// A rumor may be so late that the deletion after it is forgotten, and no member has the
// write that it brings.
func TestAWriteOlderThanWhatWasForgottenDoesNotComeBackAsARumor(t *testing.T) {
	r := newRig(3)
	for _, n := range r.nodes {
		n.cfg.Limits.Forgotten = 0 // the rule must hold without remembered deletions
	}
	late := r.nodes[0].entry("k", "late", r.now)
	r.now = r.now.Add(time.Second)
	r.nodes[1].put(r.now, Change{Key: "k", Value: "later"})
	r.nodes[1].erase(r.now, "k")
	r.settle(100)
	if r.nodes[2].Forgetting() {
		t.Fatal("the deletion is not forgotten")
	}
	if r.nodes[2].onWrite(r.now, &late); r.nodes[2].count() != 0 {
		t.Errorf("a late rumor restored a deleted value: %s", r.nodes[2].held())
	}
	fresh := r.nodes[0].entry("k", "fresh", r.now)
	r.nodes[2].onWrite(r.now, &fresh)
	r.nodes[2].Tick(r.now.Add(stallMax)) // the writes before it do not come
	if r.nodes[2].count() != 1 {
		t.Error("a write that is later than the deletion was refused")
	}
}

// entry returns a rumor of a write that the store has not made, in the epoch of its node.
func (n *node) entry(key, value string, at member.Time) wire.FactWrite {
	return wire.FactWrite{Item: wire.Item{
		Dot: wire.Dot{Origin: n.peer.ID, Epoch: 1, Seq: 1 + uint64(at)}, Time: uint64(n.clock.wall(at)), Key: []byte(key), Value: []byte(value),
	}}
}

// A replica that was offline while a deletion was forgotten learns that its value was
// deleted.
func TestForgottenDeletionsReachThoseWhoWereAway(t *testing.T) {
	r := newRig(4)
	r.nodes[0].put(r.now, Change{Key: "old", Value: "x"})
	r.nodes[0].put(r.now, Change{Key: "kept", Value: "y"})
	r.settle(3)
	away, all := r.nodes[3], r.nodes
	r.nodes = all[:3]
	r.nodes[1].erase(r.now, "old")
	r.settle(60)
	if r.nodes[0].keys.garbage != 0 {
		t.Fatal("the deletion was not forgotten")
	}
	r.nodes = all
	r.settle(5)
	if away.Lookup("old") != nil || away.Lookup("kept") == nil {
		t.Errorf("the node that was offline holds %s", away.held())
	}
}

// A node that is alone and looks for its seeds may not have met the holders of earlier
// values. It keeps deletions meanwhile.
func TestANodeThatLooksForItsSeedsKeepsDeletions(t *testing.T) {
	r := newRig(2)
	alone, other := r.nodes[0], r.nodes[1]
	other.put(r.now, Change{Key: "k", Value: "early"})
	other.out.Reset()
	r.now = r.now.Add(time.Minute)
	alone.put(r.now, Change{Key: "k", Value: "late"})
	alone.erase(r.now, "k")
	alone.out.Reset()
	members := alone.cfg.Members.(*club)
	members.fixed, members.seeks = []Member{{alone.peer.ID, 1}}, true
	all := r.nodes
	r.nodes = all[:1]
	r.settle(300)
	if alone.keys.garbage == 0 {
		t.Fatal("the deletion was forgotten")
	}
	members.fixed, members.seeks = nil, false
	r.nodes = all
	r.settle(60)
	if alone.Lookup("k") != nil || other.Lookup("k") != nil || alone.keys.garbage != 0 {
		t.Errorf("they hold %s and %s, and %d records", alone.held(), other.held(), alone.keys.garbage)
	}
}

// A node that no member knew when a deletion was forgotten, and that holds an older value,
// does not bring it back. This is also so if the members have restarted.
func TestAStrangerBringsNoDeletedKeyBack(t *testing.T) {
	for _, restart := range []bool{false, true} {
		r := newRig(3)
		stranger, all := r.nodes[2], r.nodes
		stranger.put(r.now, Change{Key: "k", Value: "early"})
		stranger.put(r.now, Change{Key: "own", Value: "x"})
		stranger.out.Reset()
		r.now = r.now.Add(time.Minute)
		r.nodes = all[:2]
		r.nodes[0].put(r.now, Change{Key: "k", Value: "late"})
		r.nodes[0].erase(r.now, "k")
		r.settle(60)
		if r.nodes[0].keys.garbage+r.nodes[1].keys.garbage > 0 {
			t.Fatal("the deletion was not forgotten")
		}
		if restart {
			for _, n := range r.nodes {
				st, cfg := n.State(), n.cfg
				cfg.Epoch, cfg.State = 2, st.Records()
				n.Store = New(r.now, cfg)
			}
		}
		r.nodes = all
		r.settle(5)
		for i, n := range r.nodes {
			if n.Lookup("k") != nil || n.Lookup("own") == nil {
				t.Errorf("restart %t: %d holds %s", restart, i, n.held())
			}
		}
	}
}

// The number of remembered deletions is bounded. A key that is written again counts as new,
// even if the clock was set back.
func TestRememberedDeletionsAreBoundedAndYieldToNewWrites(t *testing.T) {
	r := newRig(2)
	s := r.nodes[0]
	s.cfg.Limits.Forgotten = 3
	for i := range 5 {
		s.put(r.now, Change{Key: fmt.Sprint("k", i)})
		s.erase(r.now, fmt.Sprint("k", i))
	}
	r.settle(60)
	if len(s.keys.forgotten.byKey) != 3 || len(s.keys.forgotten.order) != 3 || s.keys.Len() != 0 {
		t.Errorf("the store remembers %d keys and %d deletions, and holds %d keys", len(s.keys.forgotten.byKey), len(s.keys.forgotten.order), s.keys.Len())
	}
	s.clock.last, s.clock.offset = 0, wall-int64(time.Hour)
	s.put(r.now, Change{Key: "k4", Value: "again"})
	r.settle(3)
	if other := r.nodes[1]; s.Lookup("k4") == nil || other.Lookup("k4") == nil {
		t.Errorf("they hold %s and %s", s.held(), other.held())
	}
}

// A node that starts again has what it had. If its last records are lost, it has the rest,
// and gets the lost ones again.
func TestStateOutlivesARestart(t *testing.T) {
	for _, lost := range []int{0, 1, 2} {
		r := newRig(2)
		for i := range 100 {
			r.nodes[i%2].put(r.now, Change{Key: fmt.Sprint("k", i/2), Value: strings.Repeat("v", 2000), TTL: time.Duration(i%7) * time.Minute})
		}
		r.nodes[0].erase(r.now, "k7")
		r.settle(3)
		before, st := r.nodes[1].held(), r.nodes[1].State()
		var records [][]byte
		for b := range st.Records() {
			records = append(records, slices.Clone(b))
		}
		if len(records) < 3 {
			t.Fatalf("%d records", len(records))
		}
		cfg := r.nodes[1].cfg
		cfg.Epoch, cfg.State = 2, slices.Values(records[:len(records)-lost])
		r.nodes[1].Store = New(r.now, cfg)
		roots, _ := r.nodes[1].Roots()
		if others, _ := r.nodes[0].Roots(); (roots == others) != (lost == 0) {
			t.Errorf("without %d records its roots are %v, want %v", lost, roots, others)
		}
		r.settle(3)
		if after := r.nodes[1].held(); after != before {
			t.Errorf("the node held %s; after losing %d records it holds %s", before, lost, after)
		}
	}
}

// Of a thousand writers, a vector names only those about which there is news.
func TestManyOriginsAreComparedInSlices(t *testing.T) {
	r := newRig(2)
	for _, n := range r.nodes {
		fill(n.Store, 5000, 1000)
	}
	fill(r.nodes[0].Store, 5010, 1000) // ten of them have written once more
	r.nodes[0].out.Reset()
	r.nodes[1].out.Reset()
	r.settle(1)
	mine, _ := r.nodes[0].Roots()
	if others, _ := r.nodes[1].Roots(); mine != others {
		t.Fatal("the roots still differ")
	}
	const values = 10 * 120
	if beyond := r.sent - values; beyond > 2900 {
		t.Errorf("%d bytes beyond the values", beyond)
	}
}

// A node that writes faster than others can follow is slowed down, and later released.
func TestAWriterIsHeldBack(t *testing.T) {
	r := newRig(2)
	s, value := r.nodes[0], strings.Repeat("v", 100_000)
	flood := func() (written int) {
		for ; ; written++ {
			if _, err := s.Put(r.now, Change{Key: fmt.Sprint("k", written%50), Value: value}); err != nil {
				if !errors.Is(err, ErrBackpressure) {
					t.Fatal(err)
				}
				return written
			}
		}
	}
	first := flood()
	s.writer.pace.slowDown(r.now.Add(time.Second))
	r.now = r.now.Add(2 * time.Second)
	second := flood()
	r.now = r.now.Add(time.Minute)
	if third := flood(); second >= first*3/4 || third < first-1 {
		t.Errorf("%d writes, then %d, then %d", first, second, third)
	}
}

// The numbers of ended epochs do not count as missing writes.
func TestEpochsAreNotMissing(t *testing.T) {
	s := newRig(1).nodes[0]
	id := member.NodeID{9}
	s.context.learn(s.context.originOf(id, wire.PastEpoch), wire.Run{After: 6, To: 7})
	if missing := s.Missing(id, 8, 0); missing != 0 {
		t.Errorf("%d writes are missing", missing)
	}
}

func TestNobodyTakesMoreThanThereIsRoomFor(t *testing.T) {
	r := newRig(2)
	for _, n := range r.nodes {
		n.cfg.Limits.Bytes, n.cfg.Limits.OriginBytes = 5_000, 14_000
	}
	r.nodes[0].cfg.Limits.Bytes = 20_000
	var err error
	for i := 0; err == nil; i++ {
		_, err = r.nodes[0].Put(r.now, Change{Key: fmt.Sprint("k", i), Value: strings.Repeat("v", 1000)})
	}
	r.settle(5)
	if small := r.nodes[1]; !errors.Is(err, ErrFull) || small.keys.bytes > 11_250 || small.keys.bytes < 10_000 {
		t.Errorf("%v; the other holds %d bytes", err, small.keys.bytes)
	}
	for i := range 15 {
		r.nodes[0].erase(r.now, fmt.Sprint("k", i))
	}
	r.settle(5)
	if r.nodes[0].held() != r.nodes[1].held() {
		t.Errorf("one holds %s, the other %s", r.nodes[0].held(), r.nodes[1].held())
	}
}

// After a fast clock is corrected, only the keys written before keep times in the future.
func TestAClockPutRightHarmsItsOwnKeysAlone(t *testing.T) {
	r := newRig(2)
	wrong, right := r.nodes[0], r.nodes[1]
	wrong.SetWall(r.now, wall+int64(365*24*time.Hour))
	wrong.put(r.now, Change{Key: "late"})
	wrong.SetWall(r.now, wall)
	wrong.put(r.now, Change{Key: "late"})
	wrong.put(r.now, Change{Key: "other"})
	r.settle(2)
	late, other := right.Lookup("late"), right.Lookup("other")
	if late == nil || other == nil || late.Time().Millis() < other.Time().Millis()+int64(364*24*time.Hour/time.Millisecond) {
		t.Errorf("the other holds %s", right.held())
	}
}

// A small clock adjustment must not make a node forget the later times it has seen from
// others. Otherwise its next write would be dated before a deletion that is already forgotten.
func TestAClockThatIsSetStaysAfterWhatWasHeard(t *testing.T) {
	r := newRig(2)
	set := func(i int, off time.Duration) { r.nodes[i].SetWall(r.now, wall+int64(r.now)+int64(off)) }
	set(0, 10*time.Minute)
	set(1, -9*time.Minute)
	r.nodes[0].put(r.now, Change{Key: "k"})
	deleted, err := r.nodes[0].Erase(r.now, "k")
	if err != nil {
		t.Fatal(err)
	}
	last := r.nodes[0].clock.last
	r.settle(60)
	if r.nodes[1].keys.Len() > 0 || !r.nodes[1].Has(deleted) {
		t.Fatalf("the deletion %v is not forgotten", deleted)
	}
	set(1, -9*time.Minute+time.Millisecond)
	r.nodes[1].put(r.now, Change{Key: "k"})
	if e := r.nodes[1].Lookup("k"); e.Time() <= last {
		t.Errorf("the write is dated %d, not after the deletion at %d", e.Time().Millis(), last.Millis())
	}
}

// However often a node has restarted, one number describes all but the last of its earlier epochs. Its
// writes remain, also for nodes that join later.
func TestThePastOfANodeIsOneNumber(t *testing.T) {
	r := newRig(3)
	for epoch := range member.Epoch(8) {
		n := r.nodes[1]
		n.put(r.now, Change{Key: fmt.Sprint("k", epoch)})
		n.put(r.now, Change{Key: "last", Value: fmt.Sprint(epoch)})
		r.settle(2)
		st := n.State()
		cfg := n.cfg
		cfg.Epoch, cfg.State, cfg.Limits.Epochs = epoch+2, st.Records(), 2
		n.Store = New(r.now, cfg)
	}
	r.settle(60)
	joiner := newRig(1).nodes[0]
	joiner.peer.ID[0] = 9
	joiner.Store = New(r.now, Config{ID: joiner.peer.ID, Epoch: 1, Out: &joiner.out, Wall: wall, Members: &club{r: r, self: 3}})
	r.nodes = append(r.nodes, joiner)
	r.settle(3)
	for i, n := range r.nodes {
		told := 0
		for _, o := range n.context.origins {
			if o.hash != 0 {
				told++
			}
		}
		if told != 1+2 || n.held() != r.nodes[0].held() || n.keys.Len() != 9 {
			t.Errorf("node %d lists %d origins, and holds %s", i, told, n.held())
		}
	}
}

// A node restarts without its disk while an answer to its former process is on the way.
// The new one must not conclude from it that it has those writes.
func TestAnAnswerToAFormerProcessClaimsNothing(t *testing.T) {
	r := newRig(3)
	writer, asker := r.nodes[0], r.nodes[2]
	writer.put(r.now, Change{Key: "kept", Value: "v"})
	writer.put(r.now, Change{Key: "kept", Value: "w"}) // something to forget
	r.restart(0)
	writer.closeEpoch(writer, 1)
	r.settle(60)
	start := func(epoch member.Epoch) {
		asker.cfg.Epoch = epoch
		asker.Store = New(r.now, asker.cfg)
	}
	ask := func() parcel {
		asker.Compare(r.now, writer.peer)
		r.gather(2, 2)
		question := r.wire[0]
		r.wire = nil
		return question
	}
	answer := func(question parcel) {
		r.deliver(question)
		r.gather(0, 0)
		for _, p := range r.wire {
			r.deliver(p)
		}
		r.wire = nil
		asker.out.Reset()
	}
	start(2)
	answer(ask())
	late := ask()
	start(3)
	answer(late)
	r.settle(3)
	for i, n := range r.nodes {
		if held := n.held(); !strings.HasPrefix(held, "kept=w by") {
			t.Errorf("%d holds %q", i, held)
		}
	}
}

func TestRunsAreASet(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		draw := func(name string) (s runs, has [40]bool) {
			for range rapid.IntRange(0, 8).Draw(t, name) {
				r := wire.Run{After: rapid.Uint64Range(0, 30).Draw(t, "after")}
				r.To = r.After + rapid.Uint64Range(1, 8).Draw(t, "length")
				s.add(r)
				for seq := r.After + 1; seq <= r.To; seq++ {
					has[seq] = true
				}
			}
			return s, has
		}
		a, inA := draw("a")
		b, inB := draw("b")
		less := a.without(nil, b)
		for seq := range uint64(40) {
			if a.has(seq) != inA[seq] || less.has(seq) != (inA[seq] && !inB[seq]) {
				t.Fatalf("%v has %d: %t, without %v: %t", a, seq, a.has(seq), b, less.has(seq))
			}
		}
		for _, s := range []runs{a, less} {
			for i := 1; i < len(s); i++ {
				if s[i].After <= s[i-1].To && len(b) == 0 {
					t.Fatalf("runs touch: %v", s)
				}
			}
		}
	})
}

// A member is dead for days, and holds back all that it has not seen. What the others write meanwhile must
// take no more memory with each write. When the member is back, it has what they have.
func TestReplacedWritesTakeNoMoreMemoryForADeadMember(t *testing.T) {
	r := newRig(3)
	for _, n := range r.nodes {
		n.cfg.Limits.Records = 100
	}
	const keys = 10
	write := func(turn int) {
		for i := range keys {
			r.nodes[turn%2].put(r.now, Change{Key: fmt.Sprint("k", i), Value: fmt.Sprint(turn)})
		}
	}
	write(0)
	r.nodes[0].put(r.now, Change{Key: "gone", Value: "x"})
	r.settle(3)
	away, all := r.nodes[2], r.nodes
	r.nodes = all[:2]
	for _, n := range r.nodes {
		n.cfg.Members.(*club).fixed = []Member{{all[0].peer.ID, all[0].own.epoch}, {all[1].peer.ID, all[1].own.epoch}, {away.peer.ID, away.own.epoch}}
		n.cfg.Members.(*club).dead = []member.NodeID{away.peer.ID}
	}
	r.nodes[1].erase(r.now, "gone")
	for turn := range 200 {
		write(turn)
		r.settle(1)
		for i, n := range r.nodes {
			if kept := n.keys.garbage; kept > 100+keys {
				t.Fatalf("node %d keeps %d records after %d writes of %d keys", i, kept, (turn+1)*keys, keys)
			}
		}
	}
	r.nodes = all
	for _, n := range r.nodes {
		n.cfg.Members.(*club).dead = nil
	}
	r.settle(5)
	if want := all[0].held(); away.held() != want || strings.Contains(want, "gone") {
		t.Errorf("the member that was away holds\n%s\nwant\n%s", away.held(), want)
	}
	r.settle(60)
	for i, n := range r.nodes {
		if n.keys.garbage != 0 || n.round.enough != 0 || n.Stats().Divergences != 0 {
			t.Errorf("node %d keeps %d records and allows twice %d, and has diverged %d times", i, n.keys.garbage, n.round.enough, n.Stats().Divergences)
		}
	}
}
