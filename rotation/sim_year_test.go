package rotation

import (
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/seal"
)

// rotate takes the three steps at the first host, without waiting for the dead.
func (p *play) rotate() {
	h := p.hosts[0]
	p.keys++
	old, secret := h.ring.Primary(), seal.Key{p.keys}
	id := seal.RingOf(h.ring.Cluster(), secret).Primary()
	ring, err := h.ring.With(secret)
	if err != nil {
		p.t.Fatal(err)
	}
	h.enroll(ring, h.node.Members())
	p.commit(h, ring, h.machine.plan.with(id, installed))
	p.install(0, id)
	p.lab.Advance(time.Minute)
	h.expectEnrolled(id, h.node.Members(), p.now())
	steps := h.machine.plan.use(id, old, p.now())
	p.commit(h, steps.apply(h.ring), steps)
	p.lab.Advance(time.Minute)
	steps = h.machine.plan.remove(old, p.now())
	p.commit(h, steps.apply(h.ring), steps)
	p.lab.Advance(time.Minute)
}

// The first host stays. Each month the two others are replaced: one leaves and one crashes, and both miss a rotation.
// Removed keys are remembered for 400 days, so the size must be flat from the 15th month on.
func TestYearsOfRotationsLeaveNothingBehind(t *testing.T) {
	testsize.Large(t)
	const months = 28
	p := newPlayWith(t, slowTiming(), 3, 2*months, 1)
	var sizes []int
	for month := range months {
		first := 1 + 2*month
		for _, i := range []int{first + 2, first + 3} {
			p.hosts[i].disk = p.hosts[0].ring
			p.lab.Start(i, 0)
		}
		p.lab.Advance(time.Minute)
		if err := p.lab.Node(first).Leave(); err != nil {
			t.Fatal(err)
		}
		p.lab.Advance(time.Minute)
		p.lab.Kill(first)
		p.lab.Kill(first + 1)
		p.lab.Advance(6 * time.Hour)
		p.rotate()
		size := 0
		for _, n := range p.lab.Running() {
			h := p.hosts[n.Index()]
			if !p.settled(h) || len(h.ring.KeyIDs()) != 1 || !h.entitled(p.hosts[first].self) || !h.entitled(p.hosts[first+1].self) {
				t.Fatalf("month %d: %s has the keys %v, and keeps %s", month+1, n.Name(), h.ring.KeyIDs(), h.kept)
			}
			size = max(size, len(h.kept)+len(h.said))
		}
		sizes = append(sizes, size)
		p.lab.Advance(30 * 24 * time.Hour)
	}
	if 10*slices.Max(sizes) > 11*sizes[14] {
		t.Errorf("the bytes that a host saves and publishes, by month: %v", sizes)
	}
}
