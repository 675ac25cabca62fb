package memberlist

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
)

// Memberlist is a node of a cluster. Its methods are safe for concurrent use.
type Memberlist struct {
	config      *Config // read at each use, since programs change it after Create
	name, label string
	log         *slog.Logger
	warnings    throttle
	meter

	dual      bool                      // whether it speaks memberlist's protocol beside hearsay's
	held      bool                      // whether it speaks only that
	toAll     bool                      // see Config.BroadcastToAll
	encrypted bool                      // whether it was started with a key
	entering  atomic.Int32              // calls of Join that began without members; see isEntering
	seeded    atomic.Int32              // calls of Join that are under way, or were meant for other nodes
	unknown   atomic.Pointer[time.Time] // until when members may not know this node, which has joined
	lateKey   atomic.Bool               // set if it got its first key later; hearsay's half is then not used
	left      atomic.Bool

	port   *port
	node   *hearsay.Node
	id     member.NodeID
	secure *seal.Streams // for joins; see overHearsay

	probePeriod time.Duration // of hearsay's node

	// mu guards the logic below, which has no locks of its own; see change and view. No delegate is
	// called and nothing is sent while it is held.
	mu        monitor
	self      *Node
	settings  legacySettings
	old       *legacyMachine // nil unless dual
	due       time.Time      // of its next tick
	roster    *roster
	aloneAt   time.Time // of the last change that began without members
	processes *processes
	doubts    map[member.NodeID]*doubt
	unproven  map[string]time.Time // names that must answer before they are reported, and until when; see distrust
	updates   updates
	version   int // counts the changes of the roster

	updating   sync.Mutex // held while a member of hearsay is looked at, and the program asked about it
	publishing sync.Mutex // held while the node's record or keys change

	listing   *listing
	notifier  notifier
	inbox     *inbox
	gossiper  *gossiper
	exchanges *exchanges
	pings     *pings
	earlier   chan struct{} // the machine needs a tick before due
	outbox    *outbox
	writing   chan struct{} // semaphore for packets of memberlist's protocol

	ctx     context.Context // of the node's life
	cancel  context.CancelFunc
	keyring *Keyring // that it follows, if any
	once    sync.Once
}

// Create starts a node, which is a cluster of its own until it joins another, or is joined.
// Delegates may be called before Create returns. Events.NotifyJoin is always called for the node
// itself before then.
func Create(conf *Config) (*Memberlist, error) {
	if err := conf.check(); err != nil {
		return nil, fmt.Errorf("memberlist: %w", err)
	}
	m := &Memberlist{
		config: conf, name: conf.Name, label: conf.Label, log: conf.logger(slog.LevelDebug), meter: conf.MetricLabels,
		dual: conf.legacySetting() != legacyOff, held: conf.legacySetting() == legacyOnly, toAll: conf.toAll(),
		encrypted: conf.EncryptionEnabled(),
		settings:  conf.settings(), roster: &roster{self: conf.Name, hold: conf.nameHold(), deadFor: conf.GossipToTheDeadTime},
		doubts:   make(map[member.NodeID]*doubt),
		unproven: make(map[string]time.Time),
		inbox:    newInbox(),
		earlier:  make(chan struct{}, 1), writing: make(chan struct{}, writingMax),
	}
	m.processes, m.gossiper, m.exchanges, m.pings = newProcesses(m.roster), newGossiper(m), newExchanges(m), &pings{m: m}
	m.outbox = &outbox{m: m, members: make(map[member.NodeID]*backlog)}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	if err := m.start(); err != nil {
		m.cancel()
		return nil, fmt.Errorf("memberlist: %w", err)
	}
	m.run()
	return m, nil
}

// start opens the port, and makes the halves of the two protocols.
func (m *Memberlist) start() (err error) {
	c, cfg := m.config, m.config.nodeConfig()
	m.probePeriod = cfg.Timing.ProbePeriod
	cfg.Logger, cfg.Insecure = c.logger(slog.LevelInfo), !m.encrypted // its debug lines are about hearsay's internals
	if c.hasRule() || c.Keyring != nil && !m.encrypted {              // see lateKey
		cfg.Admit = m.admit
	}
	var keys [][]byte
	if m.encrypted {
		keys = c.Keyring.GetKeys()
	}
	if cfg.Ring, err = ringOf(m.label, keys); err != nil {
		return err
	}
	if cfg.Identity, err = seal.NewIdentity(rand.Reader); err != nil {
		return err
	}
	m.id = cfg.Identity.ID()
	if m.secure, err = seal.NewStreams(seal.StreamConfig{Identity: cfg.Identity, Ring: cfg.Ring, Insecure: cfg.Insecure}); err != nil {
		return err
	}
	advertised, err := m.listen()
	if err != nil {
		return err
	}
	self, err := m.describe()
	if err != nil {
		return errors.Join(err, m.port.Close())
	}
	cfg.Meta = map[string][]byte{recordKey: encodeRecord(self), legacyKey: []byte(legacyOff)}
	incarnation := firstIncarnation(time.Now())
	if m.dual {
		cfg.Meta[legacyKey], cfg.Meta[baseKey] = []byte(legacyOn), encodeBase(incarnation)
	}
	cfg.Transport = m.port
	if advertised.IsValid() {
		cfg.Advertise = reachable(advertised).String()
	}
	m.mu.Lock() // others may already be joining
	defer m.mu.Unlock()
	if m.node, err = hearsay.Start(context.Background(), cfg); err != nil {
		return err
	}
	if chosen := m.node.Self().Addr; !advertised.IsValid() {
		advertised = netip.AddrPortFrom(netip.AddrFrom16(chosen.Addr().As16()), chosen.Port())
	}
	m.port.advertise(reachable(advertised))
	self.locate(advertised)
	m.self, m.listing = self, newListing(self)
	if m.dual {
		m.startLegacy(incarnation)
	}
	return nil
}

// run starts the goroutines of the node.
func (m *Memberlist) run() {
	c := m.config
	// Subscribe first: others may join this node and send before the goroutines below have begun.
	messages := m.node.Messages(m.ctx, topics...)
	if c.Keyring != nil {
		m.keyring = c.Keyring
		m.keyring.followers.Store(m, true)
		m.keysChanged() // the keyring may have changed while the node started
	}
	m.log.Info("started", "legacy", c.legacySetting())
	go m.notifier.run(m.ctx)
	if m.accepts(m.self.clone()) {
		m.tell(change{kind: NodeJoin, node: m.self})
	}
	m.update(m.id)
	m.notifier.settle(m.ctx)
	gossipers.Store(m.gossiper, true)
	go m.watch()
	go m.receive(messages)
	go m.runLegacy()
	go m.serveStreams()
	go m.inbox.runPackets(m.ctx, func(l letter) {
		m.notifier.catchUp(m.ctx) // memberlist tells of a member before it takes the next packet
		m.notify(l)
	})
	go m.inbox.runReliable(m.ctx, m.notify)
	go m.gossiper.run(c.GossipInterval)
	go m.exchanges.run(c.PushPullInterval)
	go (&upkeep{m: m, sampler: sampler{queueCheck: c.QueueCheckInterval}}).run()
}

// change runs f with the lock. It then tells the program what has changed, and sends what
// memberlist's protocol has to send.
func (m *Memberlist) change(f func(now time.Time)) {
	var packets []legacyPacket
	m.mu.Lock()
	now, before := time.Now(), m.protocol()
	if m.roster.shown == 0 {
		m.aloneAt = now
	}
	f(now)
	if m.dual {
		packets = m.takeLegacy(now)
	}
	for _, c := range m.roster.changes {
		m.tell(c)
		m.version++
		if c.kind == NodeUpdate {
			m.updates.heard++
		}
	}
	if m.toAll && (len(m.roster.changes) > 0 || before != m.protocol()) {
		signal(m.gossiper.wake)
	}
	m.roster.changes = nil
	m.mu.wake()
	m.mu.Unlock()
	for i := range packets {
		m.sendLater(func() { m.sendLegacy(&packets[i]) })
	}
}

// view returns what f reads with the lock.
func view[T any](m *Memberlist, f func() T) T {
	m.mu.Lock()
	defer m.mu.Unlock()
	return f()
}

// describe returns this node without its address. It asks the delegate for the metadata.
func (m *Memberlist) describe() (*Node, error) {
	c := m.config
	self := &Node{
		Name: m.name, PMin: ProtocolVersionMin, PMax: ProtocolVersionMax, PCur: c.ProtocolVersion,
		DMin: c.DelegateProtocolMin, DMax: c.DelegateProtocolMax, DCur: c.DelegateProtocolVersion,
	}
	if c.Delegate != nil {
		self.Meta = bytes.Clone(c.Delegate.NodeMeta(MetaMaxSize))
	}
	if len(self.Meta) > MetaMaxSize {
		return nil, fmt.Errorf("metadata of %d bytes, limit %d", len(self.Meta), MetaMaxSize)
	}
	return self, nil
}

// reread takes what the program has changed since Create, in its configuration and in its own node.
func (m *Memberlist) reread() {
	var self Node
	m.change(func(time.Time) {
		self, m.settings = *m.self, m.config.settings()
		m.roster.hold, m.roster.deadFor = m.config.nameHold(), m.config.GossipToTheDeadTime
		if m.dual {
			m.old.Settings = m.settings
		}
	})
	if !m.encrypted && m.config.Keyring != nil {
		m.keysChanged()
	}
	if meta, edited := m.listing.edited(); edited {
		self.Meta = meta
		m.change(func(time.Time) { m.self = &self })
		if err := m.announce(); err != nil {
			m.warn("metadata of LocalNode not published", "err", err)
		}
	}
}

// spread gossips by memberlist's protocol until this node's latest claim about itself was sent often
// enough, and reports whether that was before ctx ended. The program's messages go along if they are wanted.
func (m *Memberlist) spread(ctx context.Context, messages bool) bool {
	for view(m, m.old.Spreading) && ctx.Err() == nil {
		m.gossiper.do(ctx, func() { m.gossiper.legacyRound(messages, func(write func()) { write() }) })
		if view(m, m.old.Spreading) {
			sleep(ctx, gossipPause)
		}
	}
	return !view(m, m.old.Spreading)
}

// leaveWait bounds each of Leave's waits for confirmations, which a crashed member never sends.
const leaveWait = time.Second

// Leave tells the cluster that this node leaves, after the messages that the program has queued. It
// returns an error if that is not done within the timeout. The node answers until
// [Memberlist.Shutdown]. To leave again does nothing.
func (m *Memberlist) Leave(timeout time.Duration) error {
	if m.left.Load() {
		return nil
	}
	ctx, cancel := m.within(timeout)
	defer cancel()
	wait := leaveWait
	if timeout > 0 {
		wait = min(wait, timeout/3)
	}
	limited, stop := context.WithTimeout(ctx, wait)
	defer stop()
	m.gossiper.do(limited, func() { m.gossiper.drain(limited) })
	m.outbox.wait(limited)
	if m.left.Swap(true) {
		return nil
	}
	m.change(func(now time.Time) {
		gone := *m.self
		gone.State = StateLeft
		m.tell(change{kind: NodeLeave, node: &gone})
		if m.dual {
			m.old.Leave(now)
		}
	})
	told := !m.dual || m.spread(ctx, true)
	m.sayGoodbye(wait)
	m.notifier.settle(ctx)
	if !told {
		return fmt.Errorf("leave: %w", ctx.Err())
	}
	return nil
}

// sayGoodbye leaves by hearsay's protocol. A member that has just crashed never confirms that, so it returns after one
// GossipInterval at the latest, which memberlist needs, too. The goodbye is repeated until the timeout, or Shutdown.
func (m *Memberlist) sayGoodbye(timeout time.Duration) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		ctx, cancel := m.within(timeout)
		defer cancel()
		if _, err := m.node.Leave(ctx); err != nil && m.size() > 1 {
			m.log.Debug("no member has confirmed the leave", "err", err)
		}
	}()
	closesWithin(done, max(m.config.GossipInterval, probePeriodMin))
}

// within returns a context that ends after a timeout, if there is one.
func (m *Memberlist) within(timeout time.Duration) (context.Context, context.CancelFunc) {
	if timeout <= 0 {
		return context.WithCancel(m.ctx)
	}
	return context.WithTimeout(m.ctx, timeout)
}

// Shutdown stops the node without a graceful leave: the others find out by probing. To call it
// again does nothing.
func (m *Memberlist) Shutdown() (err error) {
	m.once.Do(func() {
		if m.keyring != nil {
			m.keyring.followers.Delete(m)
		}
		gossipers.Delete(m.gossiper)
		ctx, cancel := m.within(leaveWait) // what memberlist has sent is with the kernel by now
		defer cancel()
		m.outbox.wait(ctx)
		m.cancel()
		err = m.node.Close()
	})
	return err
}

// patience returns how long another node may be silent on a stream.
func (m *Memberlist) patience() time.Duration {
	if m.config.TCPTimeout <= 0 {
		return DefaultLANConfig().TCPTimeout
	}
	return m.config.TCPTimeout
}

func (m *Memberlist) stateLimit() int {
	if m.config.StateLimit > 0 {
		return m.config.StateLimit
	}
	return defaultStateLimit
}
