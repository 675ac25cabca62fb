package hearsay

import (
	"context"
	crand "crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/core"
	"github.com/hearsay-gossip/hearsay/core/broadcast"
	"github.com/hearsay-gossip/hearsay/internal/advertise"
	"github.com/hearsay-gossip/hearsay/internal/drops"
	"github.com/hearsay-gossip/hearsay/internal/eventlog"
	"github.com/hearsay-gossip/hearsay/internal/feed"
	"github.com/hearsay-gossip/hearsay/internal/gate"
	"github.com/hearsay-gossip/hearsay/internal/membership"
	"github.com/hearsay-gossip/hearsay/internal/misplaced"
	"github.com/hearsay-gossip/hearsay/internal/reports"
	"github.com/hearsay-gossip/hearsay/internal/seeding"
	"github.com/hearsay-gossip/hearsay/internal/streams"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport/stream"
	"github.com/hearsay-gossip/hearsay/transport/udp"
	"github.com/hearsay-gossip/hearsay/view"
	"github.com/hearsay-gossip/hearsay/wire"
)

// newNode makes a node that has opened its sockets, but does not run yet.
func newNode(ctx context.Context, cfg Config) (*Node, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg = cfg.filled()
	clockEpoch := cfg.Epoch == 0
	if err := cfg.draw(); err != nil {
		return nil, err
	}
	n := &Node{
		id: cfg.Identity.ID(), cfg: cfg, base: time.Now(), log: cfg.Logger.With("node", cfg.Name),
		inbox: make(chan *packet, inboxSize), frames: make(chan streams.Frame), commands: make(chan func(*driver)),
		drops: drops.NewCounter(), reports: reports.New(), joined: newLatch(), done: make(chan struct{}),
	}
	if clockEpoch {
		n.closable = core.Time(member.EpochResolution)
	}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	if err := n.bind(ctx); err != nil {
		return nil, err
	}
	if err := n.assemble(ctx); err != nil {
		if cfg.Transport == nil {
			err = errors.Join(err, n.transport.Close())
		}
		return nil, err
	}
	n.driver.publishFacts()
	return n, nil
}

// draw fills in the defaults that are random or depend on the time.
func (c *Config) draw() (err error) {
	if c.Identity == nil {
		if c.Identity, err = seal.NewIdentity(crand.Reader); err != nil {
			return err
		}
	}
	if c.Epoch == 0 {
		var b [8]byte
		if _, err = crand.Read(b[:]); err != nil {
			return fmt.Errorf("draw epoch: %w", err)
		}
		c.Epoch = uint64(member.NextEpoch(0, time.Now().UnixNano(), binary.NativeEndian.Uint64(b[:])))
	}
	if c.RandomSeed == 0 {
		var b [8]byte
		if _, err = crand.Read(b[:]); err != nil {
			return fmt.Errorf("draw random seed: %w", err)
		}
		c.RandomSeed = binary.NativeEndian.Uint64(b[:])
	}
	return nil
}

// bind opens the transport.
func (n *Node) bind(ctx context.Context) (err error) {
	switch {
	case n.cfg.Transport != nil:
		n.transport = n.cfg.Transport
	case n.cfg.StreamOnly:
		n.transport, err = stream.Listen(ctx, n.cfg.Bind)
	default:
		n.transport, err = udp.Listen(ctx, n.cfg.Bind)
	}
	return err
}

// assemble makes the parts of the node.
func (n *Node) assemble(ctx context.Context) error {
	at := place{rule: advertise.Rule{Text: n.cfg.Advertise, Bound: n.transport.Addr(), Resolver: n.cfg.Resolver}, next: member.Never}
	if every := at.rule.Interval(); every > 0 {
		at.next = core.Time(every)
	}
	var err error
	if at.addr, at.leads, err = at.rule.Find(ctx, netip.Addr{}); err != nil {
		return err
	}
	if !at.leads {
		n.log.Warn("found no address at which others can reach this host; looking again. If there is one, set Advertise (--advertise)", "addr", at.addr)
	}
	n.box, err = seal.NewBox(seal.Config{
		Identity: n.cfg.Identity, Ring: n.cfg.Ring, Epoch: member.Epoch(n.cfg.Epoch),
		MaxSessions: 2 * n.cfg.MembersMax, Insecure: n.cfg.Insecure,
	})
	if err != nil {
		return err
	}
	n.proof, err = seal.NewStreams(seal.StreamConfig{
		Identity: n.cfg.Identity, Ring: n.cfg.Ring, Insecure: n.cfg.Insecure,
	})
	if err != nil {
		return err
	}
	n.streams = streams.New(streams.Config{
		ID: n.id, Transport: n.transport, Proof: n.proof, Drops: n.drops, Log: n.log, Frames: n.frames,
		Unreachable: func(addr netip.AddrPort, err error) { n.post(func(d *driver) { d.joins.unreachable(addr, err) }) },
		Context:     n.ctx, Running: &n.running,
	})
	n.driver, err = n.newDriver(at)
	return err
}

// newDriver makes the driver and its machine.
func (n *Node) newDriver(at place) (*driver, error) {
	var d *driver
	machine, err := n.newMachine(at.addr, n.admission(&d))
	if err != nil {
		return nil, err
	}
	own := map[netip.AddrPort]bool{at.addr: true}
	search, err := seeding.New(seeding.Config{
		Seeds: n.cfg.Seeds, Peers: n.cfg.Peers, Port: DefaultPort, Machine: machine, Own: own, Speaks: at.rule.Speaks, Log: n.log,
	})
	if err != nil {
		return nil, err
	}
	if search.Next() == member.Never { // there are no seeds
		n.ready.Store(true)
		n.joined.close()
	}
	wall := n.base.Round(0)
	d = &driver{
		protocol: protocol{
			id: n.id, now: n.now, start: wall, machine: machine, log: n.log, background: n.background,
			lens: view.Lens{
				ID: n.id, Machine: machine, Wall: func(t core.Time) time.Time { return wall.Add(time.Duration(t)) },
				Guard: &view.Guard{Share: n.cfg.GuardShare, Limit: n.cfg.GuardLimit},
			},
		},
		node: n, box: n.box, timer: time.NewTimer(time.Hour), armed: core.Time(time.Hour),
		misplaced: misplaced.Watch{Machine: machine, Log: n.log},
		drops:     drops.Watch{Counter: n.drops, Machine: machine, Transport: n.transport, Log: n.log},
		eventLog:  eventlog.Log{Logger: n.log},
		messages:  feed.NewBatch(&n.messages, 512),
		questions: feed.NewBatch(&n.questions, 2),
	}
	all := &d.protocol
	all.step, d.outgoing.Step = d.step, d.step
	d.members = membership.New(membership.Config{Lens: d.lens, Now: n.now, Log: &d.eventLog, Latest: &n.members, Events: &n.events})
	d.joins = joins{
		protocol: all, members: d.members, resolver: n.cfg.Resolver, ready: &n.ready, joined: &n.joined,
		seeding: search, pending: make(map[netip.AddrPort]*joining), own: own,
	}
	d.underway = underway{protocol: all, receipts: make(map[uint64]*Receipt), queries: make(map[uint64]*Answers)}
	d.replications = replications{protocol: all}
	at.protocol, at.joins, at.misplaced, at.streams = all, &d.joins, &d.misplaced, n.streams
	d.place = at
	d.clocks = clocks{protocol: all, box: n.box, told: wall, lastWall: wall}
	return d, nil
}

// admission returns the function by which the machine asks the application's rule for new
// members; nil if there is no rule. The machine is made before the driver, so this takes a
// pointer to where the driver will be. The function is only called once that is set.
func (n *Node) admission(d **driver) func(member.NodeID) error {
	if n.cfg.Admit == nil {
		return nil
	}
	rule := gate.New(gate.Config{
		Rule: n.cfg.Admit, Log: n.log, Context: n.ctx, Running: &n.running,
		Post:    func(f func()) { n.post(func(*driver) { f() }) },
		Decided: func(id member.NodeID) { (*d).step(&core.Reconsider{ID: id}) },
	})
	return func(id member.NodeID) error { return rule.Admit((*d).lens.Candidate(id)) }
}

// newMachine makes the protocol of the node, with the metadata that it starts with.
func (n *Node) newMachine(addr netip.AddrPort, admit func(member.NodeID) error) (*core.Machine, error) {
	anchor := n.box.Anchor()
	if n.cfg.Insecure { // sessions need no anchor then, but the numbers of writes follow from it
		if _, err := crand.Read(anchor[:]); err != nil {
			return nil, fmt.Errorf("draw anchor: %w", err)
		}
	}
	machine, err := core.New(0, core.Config{
		ID: n.id, PublicKey: [wire.PublicKeySize]byte(n.cfg.Identity.Public()),
		Name: member.Name(n.cfg.Name), Epoch: member.Epoch(n.cfg.Epoch), Cluster: n.cfg.Ring.Cluster(),
		Addrs: []netip.AddrPort{addr}, Anchor: anchor, Timing: n.cfg.Timing, PairWaits: n.cfg.PairWaits, MembersMax: n.cfg.MembersMax,
		PayloadMax:      wire.DatagramMax - n.cfg.Ring.MaxOverhead(),
		BroadcastLimits: broadcast.Limits{MessageSize: n.cfg.MaxMessageSize}, Keys: keys{n.cfg.Identity}, Wall: n.base.UnixNano(),
		Shared: n.cfg.Facts, Heard: n.cfg.Heard, Admit: admit,
		Rand: rand.New(rand.NewPCG(n.cfg.RandomSeed, binary.BigEndian.Uint64(n.id[:]))),
	})
	if err != nil {
		return nil, err
	}
	meta := maps.Clone(n.cfg.Meta)
	if n.cfg.Zone != "" {
		if meta == nil {
			meta = make(map[string][]byte)
		}
		meta[broadcast.ZoneKey] = []byte(n.cfg.Zone)
	}
	for _, key := range slices.Sorted(maps.Keys(meta)) {
		in := core.Put{Key: key, Value: meta[key]}
		if machine.Step(0, &in); in.Err != nil {
			return nil, in.Err
		}
	}
	return machine, nil
}

// keys signs and verifies signatures for the core.
type keys struct{ identity *seal.Identity }

func (k keys) Sign(message []byte) [wire.SignatureSize]byte {
	return [wire.SignatureSize]byte(k.identity.Sign(message))
}

func (k keys) Verify(id member.NodeID, public *[wire.PublicKeySize]byte, message []byte, signature *[wire.SignatureSize]byte) bool {
	return seal.Verify(id, public[:], message, signature[:])
}
