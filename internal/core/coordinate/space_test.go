package coordinate

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/draw"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// world is a network with known round-trip times, and the spaces of its members.
type world struct {
	spaces []*Space
	rtt    func(a, b int) time.Duration
	rand   *rand.Rand
}

func newWorld(n int, rtt func(a, b int) time.Duration) *world {
	w := &world{rtt: rtt, rand: rand.New(rand.NewPCG(1, 2))}
	for range n {
		var id member.NodeID
		for i := range id {
			id[i] = byte(draw.Below(w.rand, 256))
		}
		w.spaces = append(w.spaces, New(id))
	}
	return w
}

// probe lets every member measure that many others, as one a period; a part of
// noise is added to each round trip.
func (w *world) probe(rounds int, noise time.Duration) {
	for range rounds {
		for a, s := range w.spaces {
			b := draw.Below(w.rand, len(w.spaces)-1)
			if b >= a {
				b++
			}
			at, _ := w.spaces[b].Of(w.spaces[b].id)
			s.Place(w.spaces[b].id, &at)
			s.Observe(w.spaces[b].id, w.rtt(a, b)+draw.Within(w.rand, noise))
		}
	}
}

// errors returns how far the estimates of all pairs are off, in thousandths,
// lowest first.
func (w *world) errors() []int {
	var all []int
	for a := range w.spaces {
		for b := range a {
			p, _ := w.spaces[a].Of(w.spaces[a].id)
			q, _ := w.spaces[b].Of(w.spaces[b].id)
			want := w.rtt(a, b)
			all = append(all, int((Estimate(&p, &q)-want).Abs()*1000/want))
		}
	}
	slices.Sort(all)
	return all
}

// regions are three places, 20, 80 and 90 ms apart. Members of one region are 0.4 ms apart.
func regions(a, b int) time.Duration {
	switch a%3 + b%3 {
	case 1:
		return 20 * time.Millisecond
	case 2:
		if a%3 != b%3 {
			return 80 * time.Millisecond
		}
	case 3:
		return 90 * time.Millisecond
	}
	return 400 * time.Microsecond
}

// After four minutes half of the estimates are within 1 %. The worst are those between members of
// one region, whose round trips of 0.4 ms are half noise.
func TestEstimatesFindThreeRegions(t *testing.T) {
	w := newWorld(60, regions)
	w.probe(240, 200*time.Microsecond)
	e := w.errors()
	if median, most := e[len(e)/2], e[len(e)-1]; median > 10 || most > 1000 {
		t.Errorf("off by %d thousandths in the median, %d at most; want 10 and 1,000", median, most)
	}
}

// A slow last link makes the round trips to all members longer. That is what heights are for.
func TestSlowLinksBecomeHeights(t *testing.T) {
	last := func(i int) time.Duration { return time.Duration(1+i%5*5) * time.Millisecond }
	w := newWorld(40, func(a, b int) time.Duration { return 4*time.Millisecond + last(a) + last(b) })
	w.probe(1000, 0)
	if e := w.errors(); e[len(e)*9/10] > 200 {
		t.Errorf("nine of ten are off by up to %d thousandths, want 200", e[len(e)*9/10])
	}
	near, _ := w.spaces[0].Of(w.spaces[0].id)
	far, _ := w.spaces[4].Of(w.spaces[4].id)
	if far.Height < near.Height+10_000 {
		t.Errorf("heights of %d and %d µs, want half of the 20 ms between their links", near.Height, far.Height)
	}
}

// These numbers must be the same on every processor, and in every release of Go.
func TestPlacesAreGolden(t *testing.T) {
	w := newWorld(9, regions)
	w.probe(100, time.Millisecond)
	got, _ := w.spaces[4].Of(w.spaces[4].id)
	const want = "coordinate (11648 14607 12013 -4891 15879 3806 8174 -7145) height=11 adjustment=1640 error=450"
	if got.Describe() != want {
		t.Errorf("%s, want\n%s", got.Describe(), want)
	}
}

func TestOneLatePacketMovesNobody(t *testing.T) {
	s, peer := New(member.NodeID{1}), member.NodeID{2}
	s.Place(peer, &wire.Coordinate{Axes: [wire.CoordinateAxes]int32{900}, Height: 50, Error: 10})
	for range 100 {
		s.Observe(peer, time.Millisecond)
	}
	before, _ := s.RTT(peer)
	s.Observe(peer, time.Second)
	if after, _ := s.RTT(peer); (after - before).Abs() > 50*time.Microsecond {
		t.Errorf("estimate was %v and is %v after one packet that took a second", before, after)
	}
}

func TestNothingIsGuessedBeforeItWasMeasured(t *testing.T) {
	s, peer := New(member.NodeID{1}), member.NodeID{2}
	s.Observe(peer, time.Millisecond) // has not sent its position
	if _, known := s.Of(peer); known {
		t.Error("the position of a peer that has not sent one is known")
	}
	s.Place(peer, &wire.Coordinate{Error: wire.CoordinateErrorMax})
	for range 5 {
		s.Observe(peer, 20*time.Millisecond)
	}
	if rtt, known := s.RTT(peer); known {
		t.Errorf("estimated %v to a peer that is unsure of its own position", rtt)
	}
	s.Place(peer, &wire.Coordinate{Error: 100})
	for range 10 {
		s.Observe(peer, 20*time.Millisecond)
	}
	if rtt, known := s.RTT(peer); !known || rtt < 10*time.Millisecond || rtt > 30*time.Millisecond {
		t.Errorf("%v, known %v, want about 20 ms", rtt, known)
	}
	s.Forget(peer)
	if _, known := s.RTT(peer); known {
		t.Error("a forgotten member still has an RTT estimate")
	}
}

// Whatever peers claim, and however long they wait with an answer, a node's own position
// stays within the bounds of the wire.
func TestLiesNeverLeadOutOfTheSpace(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	s := New(member.NodeID{1})
	extreme := func() int32 { return int32(draw.Below(r, 3)-1) * wire.CoordinateMax }
	for range 20_000 {
		lie := wire.Coordinate{Height: uint32(draw.Below(r, 2)) * wire.CoordinateMax, Adjustment: extreme(), Error: uint16(draw.Below(r, 1537))}
		for i := range lie.Axes {
			lie.Axes[i] = extreme()
		}
		peer := member.NodeID{2, byte(draw.Below(r, 4))}
		s.Place(peer, &lie)
		s.Observe(peer, time.Duration(draw.Below(r, 12))*time.Second)
		at, _ := s.Of(member.NodeID{1})
		var read wire.Coordinate
		if err := read.Decode(at.AppendBody(nil)); err != nil {
			t.Fatalf("%s: %v", at.Describe(), err)
		}
	}
}

func TestRootsAreWhole(t *testing.T) {
	for _, n := range []uint64{0, 1, 2, 3, 4, 15, 16, 17, 1<<32 - 1, 1 << 32, 1<<62 + 1, 1<<64 - 1} {
		x := root(n)
		if above := x + 1; x*x > n || above < 1<<32 && above*above <= n {
			t.Errorf("root(%d) = %d", n, x)
		}
	}
}
