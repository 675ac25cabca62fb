package rotation

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/sim"
)

var seeds = flag.Uint64("seeds", 0, "random schedules of the rotation in the simulator; default: by the size of the run")

func schedules() uint64 { return cmp.Or(*seeds, testsize.Pick[uint64](1, 5, 20)) }

// play is a cluster in the simulator whose packets are opened only with the right keys.
type play struct {
	t     *testing.T
	lab   *sim.Lab
	hosts []*host
	drawn *rand.Rand
	cut   []int // those that are cut off from the others
	keys  byte  // minted so far
}

// host is a member of a play, and what is on its disk.
type host struct {
	*machine
	node   *sim.Node
	disk   *seal.Ring
	plan   plan
	kept   []byte // its memo
	said   []byte // its account
	forges bool   // it is the intruder's, and publishes what it likes
	met    map[member.NodeID]sim.Member
}

// Meddle implements sim.Meddler: a datagram needs the primary key of its sender, a stream any
// key in common.
func (p *play) Meddle(from, to int, packet *core.Packet) sim.Fate {
	a, b := p.hosts[from].machine, p.hosts[to].machine
	if a == nil || b == nil {
		return sim.Fate{}
	}
	if packet.Lane == core.Stream {
		return sim.Fate{Refused: !share(a.ring, b.ring)}
	}
	_, opens := b.ring.Secret(a.ring.Primary())
	return sim.Fate{Lost: !opens}
}

func share(a, b *seal.Ring) bool {
	return slices.ContainsFunc(a.KeyIDs(), func(id seal.KeyID) bool { _, has := b.Secret(id); return has })
}

// newPlay starts a cluster. Further hosts can be started later.
func newPlay(t *testing.T, size, further int, seed uint64) *play {
	return newPlayWith(t, core.LAN(), size, further, seed)
}

// slowTiming lets years pass in a second.
func slowTiming() core.Timing {
	timing := core.LAN()
	timing.ProbePeriod, timing.SuspicionMax, timing.HealPeriod = 30*time.Minute, 2*time.Hour, 3*time.Hour
	return timing
}

func newPlayWith(t *testing.T, timing core.Timing, size, further int, seed uint64) *play {
	p := &play{t: t, drawn: rand.New(rand.NewPCG(testseed.Shift(seed), 1))}
	for range size + further {
		p.hosts = append(p.hosts, &host{disk: seal.DevRing("test"), met: make(map[member.NodeID]sim.Member)})
	}
	p.lab = sim.Prepare(t, sim.Options{Nodes: size + further, Seed: testseed.Shift(seed), Meddle: p, Timing: timing})
	p.lab.OnStart(p.start)
	for i := range size {
		p.lab.Start(i)
	}
	p.lab.AdvanceUntil(time.Minute, "a formed cluster", p.lab.Full)
	return p
}

// start makes the application of a node from what its disk has.
func (p *play) start(n *sim.Node) {
	h := p.hosts[n.Index()]
	h.node, h.machine = n, newMachine(h.disk, h.plan)
	if h.self, h.said = n.ID(), nil; h.kept != nil {
		if err := h.recall(h.kept); err != nil {
			p.t.Fatal(err)
		}
	}
	for _, id := range slices.SortedFunc(maps.Keys(h.met), member.NodeID.Compare) {
		m := h.met[id]
		m.State = member.Dead
		h.former = append(h.former, m)
	}
	p.commit(h, h.ring, h.machine.plan)
	n.OnEvent(func(e sim.Event) {
		if e.Kind == sim.Joined && e.Member.ID != n.ID() {
			h.met[e.Member.ID] = e.Member
		}
		if e.Kind == sim.MetaSet && e.Key == MetaKey && e.Member.ID != n.ID() {
			h.hear(e.Member.ID, e.Value)
			p.commit(h, h.due(), h.machine.plan)
		}
	})
}

// commit is the commit function of a keyring: it writes the disk first, and tells others last.
func (p *play) commit(h *host, ring *seal.Ring, steps plan) {
	h.outdate(ring, h.node.Members())
	h.adopt(ring, steps)
	h.tidy(h.node.Members(), p.now())
	h.disk, h.plan, h.kept = ring, h.machine.plan, h.memo(h.machine.plan, p.now())
	if text := h.account("", p.now()); !h.forges && !bytes.Equal(text, h.said) {
		p.publish(h, text)
	}
	if next := h.due(); next != ring {
		p.commit(h, next, h.machine.plan)
	}
}

func (p *play) publish(h *host, text []byte) {
	h.said = text
	if err := h.node.Meta().Set(p.t.Context(), MetaKey, text); err != nil {
		p.t.Fatal(err)
	}
}

func (p *play) now() time.Time { return sim.Birth().Add(p.lab.Now()) }

// reached reports whether two hosts run and are on one side of the cut.
func (p *play) reached(i, j int) bool {
	up := func(i int) bool { return slices.Contains(p.lab.Running(), p.hosts[i].node) }
	return up(i) && up(j) && slices.Contains(p.cut, i) == slices.Contains(p.cut, j)
}

// install gives a key to all reachable hosts that share a key with the sender.
func (p *play) install(i int, id seal.KeyID) {
	h := p.hosts[i]
	secret, _ := h.ring.Secret(id)
	for j, other := range p.hosts {
		if i == j || !p.reached(i, j) || !share(h.ring, other.ring) || other.machine.plan[id].isRemoved() {
			continue
		}
		ring, err := other.ring.With(secret)
		if err != nil {
			p.t.Fatal(err)
		}
		p.commit(other, ring, other.machine.plan.with(id, installed))
		h.delivered(other.node.ID(), id)
	}
}

// step lets an operator do something at a host, as far as the rules allow.
func (p *play) step(i int) string {
	h := p.hosts[i]
	ids := h.ring.KeyIDs()
	id := ids[p.drawn.IntN(len(ids))]
	switch p.drawn.IntN(4) {
	case 0:
		if p.keys < 6 {
			p.keys++
			secret := seal.Key{p.keys}
			id = seal.RingOf(h.ring.Cluster(), secret).Primary()
			ring, err := h.ring.With(secret)
			if err != nil {
				p.t.Fatal(err)
			}
			p.commit(h, ring, h.machine.plan.with(id, installed))
		}
		fallthrough
	case 1:
		p.install(i, id)
		return fmt.Sprintf("install %s", id)
	case 2:
		if id != ids[0] && len(h.lacking(id, h.node.Members(), nil)) == 0 {
			steps := h.machine.plan.use(id, ids[0], p.now())
			p.commit(h, steps.apply(h.ring), steps)
			return fmt.Sprintf("use %s", id)
		}
	case 3:
		if id != ids[0] && len(h.needing(id, h.node.Members(), nil)) == 0 {
			steps := h.machine.plan.remove(id, p.now())
			p.commit(h, steps.apply(h.ring), steps)
			return fmt.Sprintf("remove %s", id)
		}
	}
	return ""
}

// settled reports whether a host has the primary key of the first one, and none that was removed.
func (p *play) settled(h *host) bool {
	return h.ring.Primary() == p.hosts[0].ring.Primary() && !slices.ContainsFunc(h.ring.KeyIDs(), func(id seal.KeyID) bool {
		return p.hosts[0].machine.plan[id].isRemoved()
	})
}

// Operators at any host take any step that is not refused, while hosts are cut off, crash and
// come back. In the end all hosts seal with one key, and none has a key that was removed.
func TestNoLegalOrderOfStepsPartsMembers(t *testing.T) {
	for seed := range schedules() {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			const size = 5
			p := newPlay(t, size, 0, seed)
			var story []string
			for range 60 {
				i := p.drawn.IntN(size)
				switch what := p.drawn.IntN(10); {
				case what == 0:
					p.lab.Heal()
					if p.cut = nil; p.drawn.IntN(2) == 0 {
						p.cut = []int{i, (i + 1) % size}
						var rest []int
						for j := range size {
							if !slices.Contains(p.cut, j) {
								rest = append(rest, j)
							}
						}
						p.lab.Cut(p.cut, rest)
					}
					story = append(story, fmt.Sprintf("cut %v", p.cut))
				case what == 1:
					p.lab.Kill(i)
					story = append(story, fmt.Sprintf("kill %d", i))
				case what == 2 && !p.reached(i, i):
					p.lab.Start(i)
				case p.reached(i, i):
					if did := p.step(i); did != "" {
						story = append(story, fmt.Sprintf("at %d %s", i, did))
					}
				}
				p.lab.Advance(time.Duration(p.drawn.IntN(3000)) * time.Millisecond)
				for a := range size {
					for b := range a {
						if !share(p.hosts[a].ring, p.hosts[b].ring) {
							t.Fatalf("%d and %d have no key in common after %q", a, b, story)
						}
					}
				}
			}
			p.lab.Heal()
			p.cut = nil
			for i := range size {
				if !p.reached(i, i) {
					p.lab.Start(i)
				}
			}
			p.lab.AdvanceUntil(10*time.Minute, fmt.Sprintf("one primary key after %q", story), func() bool {
				return p.lab.Full() && !slices.ContainsFunc(p.hosts, func(h *host) bool { return !p.settled(h) })
			})
		})
	}
}
