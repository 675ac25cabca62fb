package fleet

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/rotation"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/view"
)

// Each stand-in has its own address, key, catalog and core. But ten thousand cores that know each other
// would not fit into memory. So only one knows all: the seed. The others know the seed and the agent.
//
//   - The core of a host signs and broadcasts what its catalog writes, and takes the broadcasts of the agent.
//   - The core of the seed answers all else that the agent sends to any host: joins, probes and syncs.
//   - Once a second a random host probes the agent. Stand-ins do not probe each other, and verify nothing.
//
// So the agent gets each write from its origin, and never passes one on. In a real cluster it would, and
// would receive one more acknowledgement for each write, on average.

// size describes a fleet.
type size struct{ hosts, instances int }

const (
	// deadPercent is how many dead hosts there are for 100 that live: those of three days at 10 % a day.
	deadPercent = 30
	deadFor     = 71 * time.Hour
	// serviceNames is how many services the instances belong to.
	serviceNames = 200
	// age is the time of the cores when the fleet is built. They were made at 0, so nothing of their start is left to do.
	age = time.Hour
	// never is longer than any run.
	never = 10 * 365 * 24 * time.Hour
)

// fleet is the stand-ins.
type fleet struct {
	size
	*network
	ring *seal.Ring
	zero time.Time // of the cores

	mu     sync.Mutex // guards the rest, and all hosts
	rand   *rand.Rand
	seed   *host
	live   []*host // without the seed
	byAddr map[netip.Addr]*host
	agent  core.Peer
	closed bool
}

// host is a stand-in.
type host struct {
	core.Peer
	name     string
	identity *seal.Identity
	box      *seal.Box
	core     *core.Machine
	catalog  *services.Machine
	checks   []string // that pass
	timer    *time.Timer
	met      member.Epoch // of the agent, as far as it knows
	streams
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

// check ends the process after an error. Stand-ins work in goroutines that cannot end a test.
func check(err error) {
	if err != nil {
		panic(err)
	}
}

// newFleet builds the stand-ins, and lets them run.
func newFleet(s size, ring *seal.Ring) *fleet {
	f := &fleet{size: s, network: listen(), ring: ring, zero: time.Now().Add(-age), rand: rand.New(rand.NewPCG(1, 1)), byAddr: make(map[netip.Addr]*host)}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.seed = f.newHost(0)
	f.byAddr[f.seed.Addr.Addr()] = f.seed
	for i := 1; i <= s.hosts+s.hosts*deadPercent/100; i++ {
		h := f.newHost(i)
		f.register(h, i)
		f.introduce(f.seed.ID, f.seed, h, nil)
		if i > s.hosts {
			death := wire.Accuse{Subject: h.ID, Claim: h.core.Member(0).Claim, Accuser: f.seed.ID, Age: time.Hour + f.upTo(deadFor-2*time.Hour)}
			death.Claim.State = member.Dead
			f.introduce(h.ID, h, f.seed, wire.Append(nil, &death))
			continue
		}
		f.introduce(h.ID, h, f.seed, nil)
		f.live, f.byAddr[h.Addr.Addr()] = append(f.live, h), h
	}
	for _, h := range f.live {
		f.arm(h)
	}
	f.serve()
	return f
}

func (f *fleet) now() core.Time { return core.Time(time.Since(f.zero)) }

func (f *fleet) upTo(d time.Duration) time.Duration { return time.Duration(f.rand.Int64N(int64(d))) }

func (f *fleet) newHost(i int) *host {
	h := &host{name: fmt.Sprintf("host-%05d", i)}
	h.identity = seal.IdentityFromSeed(sha256.Sum256([]byte(h.name)))
	h.ID, h.Addr = h.identity.ID(), netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 1, byte(i / 250), byte(1 + i%250)}), f.port)
	epoch := member.Epoch(f.zero.Unix())
	h.box = must(seal.NewBox(seal.Config{Identity: h.identity, Ring: f.ring, Epoch: epoch}))
	timing := core.LAN()
	timing.ProbePeriod, timing.HealPeriod = never, never
	h.core = must(core.New(0, core.Config{
		ID: h.ID, PublicKey: [wire.PublicKeySize]byte(h.identity.Public()), Name: member.Name(h.name), Epoch: epoch, Cluster: f.ring.Cluster(),
		Addrs: []netip.AddrPort{h.Addr}, Anchor: h.box.Anchor(), Timing: timing, PayloadMax: wire.DatagramMax - f.ring.MaxOverhead(),
		Keys: trusting{h.identity}, Wall: f.zero.UnixNano(), Rand: rand.New(rand.NewPCG(1, uint64(i))),
	}))
	h.timer = time.AfterFunc(never, func() { f.locked(func() { f.tick(h) }) })
	return h
}

// trusting signs, and believes every signature.
type trusting struct{ identity *seal.Identity }

func (k trusting) Sign(message []byte) [wire.SignatureSize]byte {
	return [wire.SignatureSize]byte(k.identity.Sign(message))
}

func (trusting) Verify(member.NodeID, *[wire.PublicKeySize]byte, []byte, *[wire.SignatureSize]byte) bool {
	return true
}

// serviceOf returns the name of the k-th service of host i.
func serviceOf(i, k int) string { return fmt.Sprintf("service-%03d", (i%10*20+k)%serviceNames) }

// register gives host i its share of the instances. Its catalog has run for five to ten minutes, so the
// hosts publish their outputs at different times.
func (f *fleet) register(h *host, i int) {
	at := f.zero.Add(age - 5*time.Minute - f.upTo(5*time.Minute))
	self := view.Member{ID: h.ID, Name: h.name, Addr: h.Addr, State: member.Alive, Self: true}
	h.catalog = must(services.New(at, services.Config{Self: self, Unlisted: f.hosts}))
	for k := range f.instances*i/f.hosts - f.instances*(i-1)/f.hosts {
		name := serviceOf(i, k)
		s := services.Service{
			Name: name, ID: fmt.Sprintf("%s-%08x-http", name, f.rand.Uint32()), Port: 20000 + k,
			Tags: []string{"production", "v1.42.0", "http"}, Meta: map[string]string{"version": "1.42.0", "team": "payments"},
		}
		if k < rounds && i <= changes {
			s.Tags = append(s.Tags, h.name) // so that DNS can be asked for this instance
		}
		check(h.catalog.Register(services.Registration{Service: s, Checks: []services.Definition{{TTL: never}}}, false))
		h.checks = append(h.checks, "service:"+s.ID)
	}
	meta := map[string][]byte{services.VersionKey: []byte("0.5.0"), tokens.ModeKey: []byte("off")}
	meta[rotation.MetaKey] = fmt.Appendf(nil, `{"keys":["%[1]s"],"proofs":{"%[1]s":"%024d"},"returns":true}`, f.ring.Primary(), i)
	for ; at.Before(f.zero.Add(age)); at = h.catalog.Deadline() {
		h.catalog.Advance(at)
		f.vary(h)
		if writes := h.catalog.Drain().Writes; len(writes) > 0 {
			for _, w := range writes {
				meta[w.Key] = w.Value
			}
			h.catalog.Wrote(writes)
		}
	}
	for key, value := range meta {
		h.core.Step(0, &core.Put{Key: key, Value: value})
	}
	for now := core.Time(0); now < core.Time(age); now = max(h.core.Deadline(), now.Add(time.Second)) {
		h.core.Step(now, core.Tick{})
	}
}

// vary gives all checks of a host an output that is not published yet. So the host publishes as often as
// it would if they ran every few seconds.
func (f *fleet) vary(h *host) {
	for k, id := range h.checks {
		output := fmt.Sprintf(`HTTP GET http://10.0.3.17:%d/health: 200 OK Output: {"status":"UP","uptime":%d}`, 20000+k, f.rand.IntN(1e7))
		check(h.catalog.Report(id, services.Passing, output))
	}
}

// introduce lets one core tell another all that it knows of a member. before begins the payload.
func (f *fleet) introduce(id member.NodeID, from, to *host, before []byte) {
	asker := core.Peer{ID: to.ID, Addr: to.Addr, Lane: core.Stream}
	want := wire.Append(nil, &wire.Want{ID: id, Record: true, Metadata: true})
	for _, p := range packetsOf(from.core.Step(f.now(), &core.Receive{From: asker, Payload: want})) {
		if p.To == to.ID && p.Lane == core.Stream {
			// The sender is left out: the receiver would spread what a member says about itself.
			to.core.Step(f.now(), &core.Receive{From: core.Peer{Lane: core.Stream}, Payload: append(before, p.Payload...)})
			before = nil
		}
	}
}

// packetsOf returns packets that outlast the next step.
func packetsOf(out *core.Output) (packets []core.Packet) {
	out.Join()
	for _, p := range out.Packets {
		p.Payload = bytes.Clone(p.Payload)
		packets = append(packets, p)
	}
	return packets
}

// locked calls do with the lock, unless the fleet is closed.
func (f *fleet) locked(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.closed {
		do()
	}
}

func (f *fleet) close() {
	f.locked(func() {
		f.closed = true
		for _, h := range f.byAddr {
			h.timer.Stop()
			h.hangUp()
		}
	})
	f.network.close()
}

// tick lets a host do what is due.
func (f *fleet) tick(h *host) {
	if h.catalog != nil && !time.Now().Before(h.catalog.Deadline()) {
		f.change(h, func() {})
		f.change(h, func() { f.vary(h) })
	}
	f.step(h, h, core.Tick{})
}

// change makes a step of the catalog of a host, and publishes what that writes.
func (f *fleet) change(h *host, do func()) {
	h.catalog.Advance(time.Now())
	do()
	writes := h.catalog.Drain().Writes
	if len(writes) == 0 {
		return
	}
	f.meet(h)
	for _, w := range writes {
		f.step(h, h, &core.Put{Key: w.Key, Value: w.Value})
	}
	h.catalog.Wrote(writes)
	f.step(h, h, core.Flush{})
}

// meet tells a host of the agent, once the seed knows it.
func (f *fleet) meet(h *host) {
	if v, known := f.seed.core.Lookup(f.agent.ID); known && h.met != v.Claim.Epoch {
		h.met = v.Claim.Epoch
		h.box.Introduce(f.now(), seal.Introduction{PublicKey: v.Record.PublicKey(), Epoch: v.Claim.Epoch, Anchor: v.Record.Anchor()})
		if h != f.seed {
			f.introduce(f.agent.ID, f.seed, h, nil)
		}
	}
}

// receive takes what the agent has sent to a host.
func (f *fleet) receive(h *host, from core.Peer, payload []byte) {
	answering := f.seed
	if _, broadcast := without(payload, wire.TypeWriteBroadcasts); broadcast {
		answering = h
	}
	f.step(answering, h, &core.Receive{From: from, Payload: payload})
}

// step makes a step of the core of a host. What that sends to the agent leaves from another one, as.
func (f *fleet) step(h, as *host, in core.Input) {
	for _, p := range packetsOf(h.core.Step(f.now(), in)) {
		_, broadcast := without(p.Payload, wire.TypeWriteBroadcasts)
		switch to := f.byAddr[p.Addr.Addr()]; {
		case p.Knock:
		case to != nil && broadcast:
			f.step(to, to, &core.Receive{From: core.Peer{ID: h.ID, Addr: h.Addr, Lane: p.Lane}, Payload: p.Payload})
		case p.To != f.agent.ID:
		case h == f.seed:
			payload, _ := without(p.Payload, wire.TypePublished) // it is about the sender's own metadata
			f.send(as, p.Lane, payload)
		case broadcast:
			f.send(as, p.Lane, p.Payload)
		}
	}
	f.arm(h)
}

func (f *fleet) arm(h *host) {
	wait := min(h.core.Deadline(), core.Time(never)).Sub(f.now())
	if h.catalog != nil {
		wait = min(wait, time.Until(h.catalog.Deadline()))
	}
	h.timer.Reset(wait)
}

// without returns a payload without the messages of a type, and whether it had one.
func without(payload []byte, drop wire.Type) (kept []byte, had bool) {
	for len(payload) > 0 {
		t, _, rest, err := wire.Next(payload)
		check(err)
		if t == drop {
			had = true
		} else {
			kept = append(kept, payload[:len(payload)-len(rest)]...)
		}
		payload = rest
	}
	return kept, had
}

// refute lets the hosts deny what the seed has heard against them. A probe that is late on a busy machine is enough
// for a suspicion. The agent gets the denial from the seed.
func (f *fleet) refute() {
	for _, h := range f.live {
		if v, _ := f.seed.core.Lookup(h.ID); v.Claim.State != member.Alive {
			f.introduce(h.ID, f.seed, h, nil)
			f.introduce(h.ID, h, f.seed, nil)
		}
	}
}

// probe lets a random host ping the agent.
func (f *fleet) probe() {
	if f.agent.ID.IsZero() {
		return
	}
	h := f.live[f.rand.IntN(len(f.live))]
	f.meet(h)
	f.send(h, core.Datagram, wire.Append(nil, &wire.Ping{Seq: wire.Seq(f.rand.Uint32()), Root: wire.Root(f.seed.core.Root())}))
}
