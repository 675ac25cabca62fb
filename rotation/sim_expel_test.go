package rotation

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
)

// The hosts of an expulsion: some honest ones, the one that is expelled, and one with which its
// owner joins again after the start.
const (
	honest = 4
	outlaw = honest
	twin   = honest + 1
)

// mint returns the ring of a host with a new key.
func (p *play) mint(h *host) (*seal.Ring, seal.KeyID, bool) {
	p.keys++
	ring, err := h.ring.With(seal.Key{p.keys})
	return ring, seal.RingOf(h.ring.Cluster(), seal.Key{p.keys}).Primary(), err == nil
}

// give delivers a key as a keyring does. The intruder takes every key, and sends what it likes.
func (p *play) give(i int, to member.NodeID, id seal.KeyID) {
	j := slices.IndexFunc(p.hosts, func(h *host) bool { return h.machine != nil && h.self == to })
	from, h := p.hosts[i], p.hosts[j]
	if !p.reached(i, j) || !from.forges && from.forbids(to, id) != nil {
		return
	}
	if h.forges && !from.forges && !from.isLeaked(id) {
		p.t.Fatalf("host %d gives key %s to the intruder at host %d", i, id, j)
	}
	if h.refuses(from.self, share(from.ring, h.ring), id, h.node.Members(), h.alone(h.node.Members())) != nil {
		return
	}
	secret, _ := from.ring.Secret(id)
	if ring, err := h.ring.With(secret); err == nil {
		p.commit(h, ring, h.machine.plan.with(id, installed))
		from.delivered(to, id)
	}
}

// expel takes one step of the expulsion at a host, and reports whether it is finished.
func (p *play) expel(i int) bool {
	h := p.hosts[i]
	members := h.node.Members()
	r, err := h.prepare(&Order{Members: Members{p.hosts[outlaw].self.String()}}, members)
	if err != nil {
		return false
	}
	ring, steps := h.ring, h.machine.plan
	if r.key == (seal.KeyID{}) {
		var key seal.KeyID
		var room bool
		if ring, key, room = p.mint(h); !room || h.begin(&r, key, members, p.now()) != nil {
			return false
		}
		steps = steps.with(key, installed)
	}
	h.Recipients = r.recipients
	p.commit(h, ring, steps)
	next, err := h.advance(r.key, members, p.now())
	if next.plan != nil {
		p.commit(h, h.dueBy(next.plan), next.plan)
	}
	for _, m := range next.give {
		if p.drawn.IntN(2) == 0 { // the command may be interrupted anywhere
			p.give(i, m.ID, r.key)
		}
	}
	return err == nil && next.plan == nil && len(next.missing) == 0
}

// installNew makes a new key and gives it to all members, as [Keyring.Install] does.
func (p *play) installNew(i int) {
	h := p.hosts[i]
	if h.pending() || !h.guarded() || len(h.ring.KeyIDs()) > 2 {
		return
	}
	ring, key, _ := p.mint(h)
	p.commit(h, ring, h.machine.plan.with(key, installed))
	for _, miss := range h.lacking(key, h.node.Members(), nil) {
		if miss.Member.Live() && h.withholds(miss.Member.ID, key) == "" {
			p.give(i, miss.Member.ID, key)
		}
	}
}

// forge lets the intruder claim all that would get it the key: that it has it, that its ban is
// lifted, that no key has leaked, and that it is a recipient. Now and then it only repeats the bans,
// as a recipient would.
func (p *play) forge(i int, model *host) {
	h := p.hosts[i]
	a := decodeAccount(model.said)
	own := decodeAccount(h.account("", p.now()))
	a.plan, a.keys = nil, own.keys
	for id, proof := range own.proofs {
		a.proofs[id] = proof
	}
	if a.Recipients = nil; p.drawn.IntN(3) > 0 {
		a.lift(func(*ban) bool { return true })
		a.Leaked, a.keys = nil, model.ring.KeyIDs()
		for _, other := range p.hosts {
			if other.machine != nil {
				a.Recipients = a.Recipients.with(other.self)
			}
		}
	}
	p.publish(h, a.encode())
}

// Operators resume an expulsion at any host that knows of it, and install further keys, while hosts
// are cut off, crash and come back. The intruder forges accounts under both of its node keys. It
// never gets a key, and a host that has removed the old one has none in common with it.
func TestNoOrderOfStepsGivesAnExpelledNodeTheKey(t *testing.T) {
	for seed := range schedules() {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			p := newPlay(t, honest+1, 1, seed)
			p.lab.Advance(5 * time.Second)
			old := p.hosts[0].ring.Primary()
			p.hosts[outlaw].forges, p.hosts[twin].forges = true, true
			p.expel(0)
			p.lab.Start(twin)
			for range 80 {
				i := p.drawn.IntN(honest)
				switch what := p.drawn.IntN(12); {
				case what == 0:
					p.partition(i)
				case what == 1:
					p.lab.Kill(i)
				case !p.reached(i, i):
					p.lab.Start(i)
				case what < 5:
					p.forge(outlaw+p.drawn.IntN(2), p.hosts[i])
				case what == 5:
					p.installNew(i)
				case p.hosts[i].guarded():
					p.expel(i)
				}
				p.lab.Advance(time.Duration(p.drawn.IntN(2000)) * time.Millisecond)
				for i, h := range p.hosts[:honest] {
					if _, has := h.ring.Secret(old); !has && (share(h.ring, p.hosts[outlaw].ring) || share(h.ring, p.hosts[twin].ring) || !h.expelled(p.hosts[outlaw].self)) {
						t.Fatalf("host %d has removed the old key, and the intruder is not out: %s", i, h.kept)
					}
				}
			}
			p.lab.Heal()
			p.cut = nil
			for i := range honest {
				if !p.reached(i, i) {
					p.lab.Start(i)
				}
			}
			for round := 0; !p.expel(round%honest) || slices.ContainsFunc(p.hosts[:honest], func(h *host) bool { return h.pending() }); round++ {
				if p.lab.Advance(2 * time.Second); round == 300 {
					t.Fatalf("the expulsion does not finish: %s", p.hosts[0].kept)
				}
			}
			for i, h := range p.hosts[:honest] {
				if h.ring.Primary() != p.hosts[0].ring.Primary() || share(h.ring, p.hosts[outlaw].ring) || !h.expelled(p.hosts[outlaw].self) {
					t.Errorf("host %d ends with the keys %v: %s", i, h.ring.KeyIDs(), h.kept)
				}
			}
		})
	}
}

// partition heals the network, and every other time cuts a host off, with or without the intruder.
func (p *play) partition(i int) {
	p.lab.Heal()
	if p.cut = nil; p.drawn.IntN(2) == 0 {
		return
	}
	p.cut = []int{i, outlaw, twin}[:1+p.drawn.IntN(3)]
	var rest []int
	for j := range p.hosts {
		if !slices.Contains(p.cut, j) {
			rest = append(rest, j)
		}
	}
	p.lab.Cut(p.cut, rest)
}
