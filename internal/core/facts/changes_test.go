package facts

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

func collect(records iter.Seq[[]byte]) (all [][]byte) {
	for b := range records {
		all = append(all, slices.Clone(b))
	}
	return all
}

func (n *node) records() [][]byte {
	st := n.State()
	return collect(st.Records())
}

// track returns the state of a node, on which its later changes build.
func (n *node) track() [][]byte {
	n.Changes()
	return n.records()
}

// restart starts a node in its next epoch, and returns the damage of the records.
func (n *node) restart(r *rig, records iter.Seq[[]byte]) error {
	cfg := n.cfg
	cfg.Epoch, cfg.State = n.own.epoch+1, records
	n.Store = New(r.now, cfg)
	return n.Damage()
}

func TestChangesAreSmallAmongManyFacts(t *testing.T) {
	r := newRig(1)
	n := r.nodes[0]
	for i := range 20_000 {
		n.put(r.now, Change{Key: fmt.Sprint("k", i%10_000), Value: "v"})
	}
	if n.Changes() != nil {
		t.Error("the first call knows the changes")
	}
	if none := collect(n.Changes()); len(none) > 0 {
		t.Errorf("nothing has changed, but there is %q", none)
	}
	n.put(r.now, Change{Key: "k7", Value: "w"})
	if size := len(slices.Concat(collect(n.Changes())...)); size == 0 || size > 200 {
		t.Errorf("one write changes %d bytes", size)
	}
}

// The runs of internal/sim/stores check the same after each kind of fault.
func TestAStateWithItsChangesIsTheLastState(t *testing.T) {
	r := newRig(3)
	n := r.nodes[0]
	disk := n.track()
	for i := range 200 {
		writer := r.nodes[i%3]
		writer.put(r.now, Change{Key: fmt.Sprint("k", i%11), Value: fmt.Sprint(i), TTL: time.Duration(i%5) * time.Second, Lease: i%7 == 0})
		writer.erase(r.now, fmt.Sprint("k", i%13))
		if i%40 == 20 {
			_ = r.nodes[1].restart(r, slices.Values(r.nodes[1].records()))
		}
		r.settle(1)
		disk = append(disk, collect(n.Changes())...)
		got, err := Recover(disk)
		if err != nil || !slices.EqualFunc(collect(got), n.records(), bytes.Equal) {
			t.Fatalf("step %d: the recovered state differs, error %v", i, err)
		}
	}
}

func TestConsumeSalvagesDamagedRecords(t *testing.T) {
	r := newRig(1)
	n := r.nodes[0]
	for i := range 80 {
		n.put(r.now, Change{Key: fmt.Sprint("k", i), Value: strings.Repeat("v", 2000)})
	}
	disk := n.track()
	for i := range 3 {
		for cut := range disk {
			broken := slices.Clone(disk)
			broken[cut] = broken[cut][:len(broken[cut])-1]
			want := collect(Salvage(broken))
			got, err := Consume(broken)
			if err == nil || !slices.EqualFunc(collect(got), want, bytes.Equal) {
				t.Errorf("record %d of %d is cut: the state is not the salvaged one, error %v", cut, len(disk), err)
			}
		}
		n.put(r.now, Change{Key: "k70", Value: fmt.Sprint(i)})
		n.erase(r.now, fmt.Sprint("k", i))
		disk = append(disk, collect(n.Changes())...)
	}
}

func TestTooManyChangesAskForTheWholeState(t *testing.T) {
	r := newRig(1)
	n := r.nodes[0]
	n.put(r.now, Change{Key: "k"})
	n.track()
	n.own.saved.records = make([]uint64, unsavedMax)
	if n.Changes() != nil || n.Changes() == nil {
		t.Error("want unknown changes once")
	}
}

// A write that is known but missing counts as deleted, so a lost record could delete facts everywhere.
func TestALostRecordDeletesNothingElsewhere(t *testing.T) {
	for lost := 0; ; lost++ {
		r := newRig(2)
		n := r.nodes[0]
		for i := range 80 {
			r.nodes[i%2].put(r.now, Change{Key: fmt.Sprint("k", i), Value: strings.Repeat("v", 2000)})
		}
		r.settle(2)
		disk := n.track()
		for i := range 4 {
			r.nodes[i%2].put(r.now, Change{Key: fmt.Sprint("k", i), Value: "new"})
			r.nodes[i%2].erase(r.now, fmt.Sprint("k", 10+i))
			r.settle(10)
			disk = append(disk, collect(n.Changes())...)
		}
		if lost == len(disk) {
			return
		}
		want := n.held()
		if err := n.restart(r, Salvage(slices.Delete(disk, lost, lost+1))); err != nil {
			t.Fatal(err)
		}
		r.settle(60)
		for i, n := range r.nodes {
			if n.held() != want {
				t.Errorf("without record %d node %d has %d facts, want 76", lost, i, n.count())
			}
		}
	}
}

func TestSalvagedFactsReachNewMembers(t *testing.T) {
	r := newRig(2)
	n := r.nodes[0]
	n.put(r.now, Change{Key: "only here", Value: "v"})
	n.out.Reset()
	if err := n.restart(r, Salvage(n.records()[:1])); err != nil {
		t.Fatal(err)
	}
	if r.settle(3); r.nodes[1].Lookup("only here") == nil {
		t.Error("the fact stays on the damaged node")
	}
}

func TestEveryDamageOfAStateIsAnError(t *testing.T) {
	r := newRig(2)
	n := r.nodes[0]
	for i := range 6 {
		n.put(r.now, Change{Key: fmt.Sprint("k", i%4), Value: "value"})
	}
	r.settle(2)
	want, file := n.held(), slices.Concat(n.records()...)
	if err := n.restart(r, slices.Values([][]byte{file})); err != nil || n.held() != want {
		t.Fatalf("concatenated records: %v, %s", err, n.held())
	}
	refused := func(what string, at int, records ...[]byte) {
		t.Helper()
		if err := n.restart(r, slices.Values(records)); !errors.Is(err, ErrDamaged) {
			t.Errorf("%s at %d: %v", what, at, err)
		}
	}
	for bit := range 8 * len(file) {
		flipped := slices.Clone(file)
		flipped[bit/8] ^= 1 << (bit % 8)
		refused("flipped bit", bit, flipped)
	}
	for size := 1; size < len(file); size++ {
		refused("end", size, file[:size])
		refused("beginning", size, file[size:])
	}
	refused("second state", len(file), file, file)
}

// All records of one origin once were one range, which the decoder refused above a MiB.
func TestALargeContextIsRestored(t *testing.T) {
	r := newRig(1)
	n := r.nodes[0]
	for i := range 3000 {
		n.put(r.now, Change{Key: fmt.Sprintf("%01000d", i/2)})
	}
	gaps := n.context.originOf(r.nodes[0].peer.ID, 99)
	for i := range uint64(2 * wire.RunsMax) {
		gaps.known.add(wire.Run{After: 2 * i, To: 2*i + 1})
	}
	before := n.records()
	for _, b := range before {
		if len(b) > 3*wire.FrameTarget {
			t.Errorf("a record has %d bytes", len(b))
		}
	}
	if err := n.restart(r, slices.Values(before)); err != nil || n.keys.garbage != 1500 {
		t.Errorf("%d records of replaced writes, error %v", n.keys.garbage, err)
	}
	if o := n.context.byRef[gaps.ref]; !slices.Equal(o.known, gaps.known) {
		t.Errorf("%d known runs, want %d", len(o.known), len(gaps.known))
	}
}

// FuzzSalvage checks that whatever is salvaged can be restored.
func FuzzSalvage(f *testing.F) {
	r := newRig(1)
	n := r.nodes[0]
	n.put(r.now, Change{Key: "a", Value: "1"})
	state := slices.Concat(n.track()...)
	n.put(r.now, Change{Key: "a", Value: "2"})
	n.erase(r.now, "a")
	f.Add(state, slices.Concat(collect(n.Changes())...))
	f.Fuzz(func(t *testing.T, state, changes []byte) {
		r := newRig(1)
		_, _ = Recover([][]byte{state, changes}) // must not panic
		if err := r.nodes[0].restart(r, Salvage([][]byte{state, changes})); err != nil {
			t.Error(err)
		}
	})
}

func TestAMemberThatGoesIsNoChangeToSave(t *testing.T) {
	r := newRig(3)
	n := r.nodes[0]
	n.put(r.now, Change{Key: "k"})
	n.Changes()
	r.nodes = r.nodes[:2]
	for record := range n.Changes() {
		t.Errorf("it saves %x", record)
	}
}
