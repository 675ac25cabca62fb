package swim

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// hashKeys stands in for Ed25519: a signature is a hash of key and message, and
// an ID is the head of its key.
type hashKeys struct{ public [wire.PublicKeySize]byte }

func (k hashKeys) Sign(message []byte) (s [wire.SignatureSize]byte) {
	sum := sha256.Sum256(append(k.public[:], message...))
	copy(s[:], sum[:])
	return s
}

func (hashKeys) Verify(id member.NodeID, public *[wire.PublicKeySize]byte, message []byte, s *[wire.SignatureSize]byte) bool {
	return [member.NodeIDSize]byte(public[:member.NodeIDSize]) == id && hashKeys{*public}.Sign(message) == *s
}

// person is a node that the tests play.
type person struct {
	keys hashKeys
	id   member.NodeID
	name member.Name
	addr netip.AddrPort
}

func newPerson(n int) person {
	p := person{name: member.Name(fmt.Sprintf("node%d", n))}
	binary.BigEndian.PutUint32(p.keys.public[:], 0xaaaa0000+uint32(n))
	copy(p.id[:], p.keys.public[:])
	p.addr = netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(n >> 8), byte(n)}), 7946)
	return p
}

// record returns the signed record of a person.
func (p person) record(state member.State, epoch member.Epoch, incarnation member.Incarnation) *wire.Record {
	r := &wire.Record{
		ID: p.id, PublicKey: p.keys.public, Protocol: wire.ProtocolVersion, Name: p.name, Addrs: []netip.AddrPort{p.addr},
		Claim: member.Claim{Epoch: epoch, Incarnation: incarnation, State: state},
	}
	r.Signature = p.keys.Sign(r.AppendSigned([]byte(effect.DomainRecord + string(make([]byte, 16)))))
	return r
}

func (p person) peer() effect.Peer { return effect.Peer{ID: p.id, Addr: p.addr} }

// rig is one machine, node 0. The test plays the other members, which are called persons 1, 2, 3
// and so on.
type rig struct {
	testing.TB
	*Machine
	out  effect.Out
	now  member.Time
	root wire.Root
}

func newRig(t testing.TB, people int, adjust ...func(*Config)) *rig {
	r := &rig{TB: t, now: member.Time(time.Hour)}
	self := newPerson(0)
	cfg := Config{
		ID: self.id, PublicKey: self.keys.public, Name: self.name, Epoch: 1, Addrs: []netip.AddrPort{self.addr},
		Timing: LAN(), MembersMax: 1000, Keys: self.keys, Rand: rand.New(rand.NewPCG(1, 2)), Out: &r.out,
		Root: func() wire.Root { return r.root },
	}
	for _, f := range adjust {
		f(&cfg)
	}
	cfg.Congestion = newCongestion(r.now, congestion.Config{Period: cfg.Timing.ProbePeriod, Timeout: cfg.Timing.ProbeTimeout})
	r.Machine = New(r.now, cfg)
	for i := range people {
		r.hear(newPerson(i+1).record(member.Alive, 1, 0))
	}
	r.forming = forming{cfg: r.forming.cfg, table: r.forming.table, health: r.forming.health}
	r.clear()
	return r
}

func seeded(seed uint64) func(*Config) {
	return func(c *Config) { c.Rand = rand.New(rand.NewPCG(seed, 0)) }
}

func (r *rig) hear(rec *wire.Record) {
	r.OnRecord(r.now, effect.Peer{ID: rec.ID}, rec, rec.AppendBody(nil))
}

// accuse makes person via pass on what person by claims about person subject.
func (r *rig) accuse(via, subject, by int, c member.Claim) {
	r.OnAccuse(r.now, newPerson(via).peer(), &wire.Accuse{Subject: newPerson(subject).id, Claim: c, Accuser: newPerson(by).id})
}

// suspectBy makes person n a suspect in its first epoch and incarnation.
func (r *rig) suspectBy(n, by int) { r.accuse(by, n, by, claim(member.Suspect, 1, 0)) }

// kill lets a suspicion of person n run out.
func (r *rig) kill(n, by int) {
	r.suspectBy(n, by)
	r.expire(n)
	if e := r.entry(n); e.state != member.Dead {
		r.Fatalf("person %d is %v", n, e.claim())
	}
}

// expire lets the longest suspicion of person n run out, and changes nothing else.
func (r *rig) expire(n int) {
	e := r.entry(n)
	s := &e.suspicion
	e.since = e.since.Add(-LAN().SuspicionMax)
	s.started = s.started.Add(-LAN().SuspicionMax)
	s.public = s.started
	s.next = r.now
	r.judge.tick(r.now)
}

func claim(s member.State, e member.Epoch, i member.Incarnation) member.Claim {
	return member.Claim{Epoch: e, Incarnation: i, State: s}
}

func (r *rig) entry(n int) *entry {
	e, _ := r.table.find(newPerson(n).id)
	return e
}

func (r *rig) wantClaim(n int, want member.Claim) {
	r.Helper()
	if v, known := r.Lookup(newPerson(n).id); !known || v.Claim != want {
		r.Fatalf("person %d is held %v, want %v", n, v.Claim, want)
	}
}

func (r *rig) wantDrops(d Drop, want uint64) {
	r.Helper()
	if got := r.Drops(d); got != want {
		r.Errorf("drops[%d] = %d, want %d", d, got, want)
	}
}

func (r *rig) clear() { r.out.Reset() }

// pass lets time pass and ticks once at its end.
func (r *rig) pass(d time.Duration) {
	r.now = r.now.Add(d)
	r.clear()
	r.Tick(r.now)
}

// said returns what the machine asked to be sent since the last clear, one line a
// packet: "3 datagram: ping | record …" with persons by number.
func (r *rig) said() []string {
	var lines []string
	for i := range r.out.Sends {
		s := &r.out.Sends[i]
		var words []string
		for rest := r.out.Payload(s); len(rest) > 0; {
			t, body, after, err := wire.Next(rest)
			if err != nil {
				r.Fatal(err)
			}
			rest = after
			words = append(words, r.describe(t, body))
		}
		lines = append(lines, fmt.Sprintf("%d %s: %s", number(s.To), s.Lane, strings.Join(words, " | ")))
	}
	return lines
}

func number(id member.NodeID) int { return int(binary.BigEndian.Uint16(id[2:])) }

// describe leaves out what no test here depends on: sequence numbers, addresses.
func (r *rig) describe(t wire.Type, body []byte) string {
	var err error
	defer func() {
		if err != nil {
			r.Fatal(err)
		}
	}()
	switch t {
	case wire.TypeRecord:
		var m wire.Record
		err = m.Decode(body)
		return fmt.Sprintf("record %d %s", number(m.ID), m.Claim)
	case wire.TypeAccuse:
		var m wire.Accuse
		err = m.Decode(body)
		return fmt.Sprintf("accuse %d %s", number(m.Subject), m.Claim)
	case wire.TypePingReq:
		var m wire.PingReq
		err = m.Decode(body)
		return fmt.Sprintf("ping-req %d %s", number(m.Target), m.Budget)
	case wire.TypeWant:
		var m wire.Want
		err = m.Decode(body)
		return fmt.Sprintf("want %d", number(m.ID))
	case wire.TypeAck:
		var m wire.Ack
		err = m.Decode(body)
		if m.Relayed {
			return "ack relayed"
		}
	}
	return t.String()
}

func (r *rig) wantSaid(want ...string) {
	r.Helper()
	if got := r.said(); !slices.Equal(got, want) {
		r.Errorf("said\n\t%s\nwant\n\t%s", strings.Join(got, "\n\t"), strings.Join(want, "\n\t"))
	}
}

// events lists the kinds of the events since the last clear.
func (r *rig) events() (kinds []effect.Kind) {
	for _, e := range r.out.Events {
		kinds = append(kinds, e.Kind)
	}
	return kinds
}

func (r *rig) wantEvents(want ...effect.Kind) {
	r.Helper()
	if got := r.events(); !slices.Equal(got, want) {
		r.Errorf("events %v, want %v", got, want)
	}
}

// start runs to the next probe and returns the number of its target.
func (r *rig) startProbe() int {
	r.Helper()
	r.clear()
	r.now = max(r.now, r.prober.next)
	r.prober.tick(r.now)
	if r.prober.probe.stage != direct || r.prober.probe.sent != r.now {
		r.Fatalf("no probe began: %+v", r.prober.probe)
	}
	return number(r.prober.probe.target.ID())
}

// answer acks the probe under way.
func (r *rig) answer() {
	target := newPerson(number(r.prober.probe.target.ID()))
	r.OnAck(r.now, target.peer(), &wire.Ack{Seq: r.prober.probe.seq})
}

// checkInvariants checks that the member table is consistent.
func checkInvariants(t interface {
	Helper()
	Fatalf(string, ...any)
}, m *Machine,
) {
	t.Helper()
	var suspects, gone, live int
	var hash uint64
	for i, e := range m.table.entries {
		if found, _ := m.table.find(e.ID()); found != e {
			t.Fatalf("entry %d is not in the index", i)
		}
		if (i == 0) != (e == m.table.self) {
			t.Fatalf("this node is not entry 0")
		}
		hash ^= wire.HashClaim(e.ID(), e.claim())
		var signed wire.Record
		if err := signed.Decode([]byte(e.SignedRecord)); err != nil || !signed.Claim.SameIncarnation(e.claim()) || signed.Name != e.Name() {
			t.Fatalf("entry %d: claim %v, signed %v %v", i, e.claim(), signed.Claim, err)
		}
		s := &e.suspicion
		if s.open() {
			suspects++
		}
		if s.open() != slices.Contains(m.judge.suspects, e) || e.state == member.Suspect != (s.public != 0) || s.public != 0 && !s.open() {
			t.Fatalf("entry %d, %v, has suspicion %+v", i, e.claim(), s)
		}
		if e.state.Gone() != slices.Contains(m.table.gone, e) {
			t.Fatalf("entry %d is %v, in the list of the gone: %v", i, e.claim(), !e.state.Gone())
		}
		if e.state.Gone() {
			gone++
		} else {
			live++
		}
	}
	if m.table.byID.Len() != len(m.table.entries) || len(m.judge.suspects) != suspects || len(m.table.gone) != gone || m.table.Live() != live {
		t.Fatalf("%d entries, %d indexed; suspects %d of %d, gone %d of %d, live %d of %d",
			len(m.table.entries), m.table.byID.Len(), len(m.judge.suspects), suspects, len(m.table.gone), gone, m.table.Live(), live)
	}
	if m.table.hash != hash {
		t.Fatalf("hash %x, recomputed %x", m.table.hash, hash)
	}
	checkNames(t, m)
	if len(m.table.entries) > m.cfg.MembersMax || len(m.relays.running) > relaysMax {
		t.Fatalf("%d members of %d, %d relays", len(m.table.entries), m.cfg.MembersMax, len(m.relays.running))
	}
	if m.health.score < 0 || m.health.score > m.cfg.Timing.HealthMax || !slices.IsSortedFunc(m.table.live, func(a, b *entry) int { return a.ID().Compare(b.ID()) }) {
		t.Fatalf("health %d, live %v", m.health.score, m.table.live)
	}
	kept, fresh := make([]uint64, 4), make([]uint64, 4)
	m.HashBuckets(kept)
	for i, e := range m.table.entries {
		fresh[m.BucketOf(i, len(fresh))] ^= e.hash()
	}
	if !slices.Equal(kept, fresh) || !slices.EqualFunc(m.table.live, m.table.liveHeads, func(e *entry, head uint64) bool { return headOf(e.ID()) == head }) {
		t.Fatalf("buckets %x, want %x; heads %x", kept, fresh, m.table.liveHeads)
	}
}

// checkNames checks that of several live members with one name exactly one is not marked as a
// rival, and that this is the holder of the name.
func checkNames(t interface {
	Helper()
	Fatalf(string, ...any)
}, m *Machine,
) {
	t.Helper()
	for _, e := range m.table.entries {
		if e.state.Gone() {
			continue
		}
		if holder := m.table.holder(e.Name()); (holder == e) == e.rival || holder == nil || holder.state.Gone() {
			t.Fatalf("%s: %v is rival %v, holder %v", e.Name(), e.claim(), e.rival, holder)
		}
	}
}

func newCongestion(now member.Time, cfg congestion.Config) Congestion {
	c := congestion.New(now, cfg)
	return &struct {
		congestion.Sampler
		congestion.Streams
		congestion.Detours
		congestion.Gauge
		congestion.Delays
		congestion.Peers
		congestion.Budget
		congestion.Scouts
	}{c.Sampler, c.Streams, c.Detours, c.Gauge, c.Delays, c.Peers, c.Budget, c.Scouts}
}
