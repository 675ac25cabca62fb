package memberlist

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/transport"
	"github.com/hearsay-gossip/hearsay/transport/udp"
)

// Memberlist is a node of a cluster. Its methods are safe for concurrent use.
type Memberlist struct {
	config *Config
	log    *slog.Logger
	sealed bool // whether it was started with a key

	node *hearsay.Node
	id   member.NodeID
	left atomic.Bool

	probePeriod, suspicion time.Duration // that the node was configured with

	roster    *roster
	listing   listing
	notifier  *notifier
	inbox     *inbox
	gossiper  *gossiper
	exchanges *exchanges
	pings     *pings
	streams   chan struct{} // semaphore for the large packets in flight

	ctx      context.Context // of the node's life
	cancel   context.CancelFunc
	unfollow func()     // of the keyring
	keying   sync.Mutex // held while the node takes the keys of the keyring
	once     sync.Once
}

// Create starts a node, which is a cluster of its own until it joins another, or is joined. The
// configuration must not be changed afterwards. Delegates may be called before Create returns.
// Events.NotifyJoin is always called for the node itself before then.
func Create(conf *Config) (*Memberlist, error) {
	if err := conf.check(); err != nil {
		return nil, fmt.Errorf("memberlist: %w", err)
	}
	m := &Memberlist{config: conf, log: slog.New(conf.logger()), sealed: conf.EncryptionEnabled(), streams: make(chan struct{}, streamsMax)}
	m.roster, m.notifier, m.inbox = newRoster(m), newNotifier(), newInbox(conf.HandoffQueueDepth)
	m.gossiper, m.exchanges, m.pings = &gossiper{m: m}, newExchanges(m), newPings(m)
	m.ctx, m.cancel = context.WithCancel(context.Background())
	if err := m.start(); err != nil {
		m.cancel()
		return nil, fmt.Errorf("memberlist: %w", err)
	}
	m.run()
	return m, nil
}

// start starts the underlying hearsay node.
func (m *Memberlist) start() (err error) {
	cfg := m.config.nodeConfig()
	m.probePeriod, m.suspicion = cfg.Timing.ProbePeriod, cfg.Timing.Suspicion
	cfg.Logger = m.config.logger().forNode()
	cfg.Insecure = !m.sealed
	if m.config.hasRule() {
		cfg.Admit = m.admit
	}
	var keys [][]byte
	if m.sealed {
		keys = m.config.Keyring.GetKeys()
	}
	if cfg.Ring, err = ringOf(m.config.Label, keys); err != nil {
		return err
	}
	record, err := m.record()
	if err != nil {
		return err
	}
	cfg.Meta = map[string][]byte{recordKey: record}
	if cfg.Transport, err = m.listen(); err != nil {
		return err
	}
	if m.config.AdvertiseAddr != "" && m.config.Transport == nil {
		cfg.Advertise = net.JoinHostPort(m.config.AdvertiseAddr, strconv.Itoa(m.config.AdvertisePort))
	}
	if m.node, err = hearsay.Start(context.Background(), cfg); err != nil {
		return err
	}
	m.id = m.node.Self().ID
	return nil
}

// listen opens the transport, and writes the port to the configuration if it was 0.
func (m *Memberlist) listen() (t transport.Transport, err error) {
	c := m.config
	if c.Transport != nil {
		ip, port, err := c.Transport.FinalAdvertiseAddr(c.AdvertiseAddr, c.AdvertisePort)
		if err != nil {
			return nil, fmt.Errorf("advertise address: %w", err)
		}
		addr, _ := netip.AddrFromSlice(ip)
		t = newCarrier(c.Transport, netip.AddrPortFrom(addr.Unmap(), uint16(port)), m.nameAt)
	} else {
		if t, err = udp.Listen(context.Background(), c.bindAddr()); err != nil {
			return nil, err
		}
		if c.BindPort == 0 {
			c.BindPort = int(t.Addr().Port())
			c.AdvertisePort = c.BindPort
		}
		if c.AdvertisePort == 0 {
			c.AdvertisePort = c.BindPort
		}
	}
	if c.IPMustBeChecked() {
		t = &fence{t, c}
	}
	return t, nil
}

// nameAt returns the name of the member at an address, if it is known.
func (m *Memberlist) nameAt(addr netip.AddrPort) string {
	if p := m.roster.find(addr); p != nil {
		return p.node.Name
	}
	return ""
}

// run starts the background goroutines of the node.
func (m *Memberlist) run() {
	// Subscribe first: others may join this node and send before the goroutines below have begun.
	messages := m.node.Messages(m.ctx, topics...)
	if m.config.Keyring != nil {
		m.unfollow = m.config.Keyring.follow(m.keysChanged)
		m.keysChanged() // the keyring may have changed while the node started
	}
	go m.notifier.run(m.ctx)
	m.roster.update(m.id)
	m.notifier.settle(m.ctx)
	go m.roster.follow(m.ctx)
	go m.roster.watchSilence(m.ctx)
	go m.receive(m.ctx, messages)
	go m.inbox.run(m.ctx, m.notify)
	go m.gossiper.run(m.ctx)
	go m.exchanges.run(m.ctx)
	go m.pings.run(m.ctx)
}

func (m *Memberlist) notify(message []byte) {
	if d := m.config.Delegate; d != nil {
		d.NotifyMsg(message)
	}
}

// record returns what this node publishes of itself, for which it asks the delegate.
func (m *Memberlist) record() ([]byte, error) {
	c := m.config
	self := &Node{
		Name: c.Name, PMin: ProtocolVersionMin, PMax: ProtocolVersionMax, PCur: c.ProtocolVersion,
		DMin: c.DelegateProtocolMin, DMax: c.DelegateProtocolMax, DCur: c.DelegateProtocolVersion,
	}
	if c.Delegate != nil {
		self.Meta = c.Delegate.NodeMeta(MetaMaxSize)
	}
	if len(self.Meta) > MetaMaxSize {
		return nil, fmt.Errorf("metadata of %d bytes, limit %d", len(self.Meta), MetaMaxSize)
	}
	return encodeRecord(self), nil
}

// UpdateNode asks Delegate.NodeMeta again and tells the cluster.
func (m *Memberlist) UpdateNode(timeout time.Duration) error {
	ctx, cancel := m.within(timeout)
	defer cancel()
	record, err := m.record()
	if err != nil {
		return fmt.Errorf("update node: %w", err)
	}
	if err := m.node.Meta().Set(ctx, recordKey, record); err != nil {
		return fmt.Errorf("update node: %w", err)
	}
	m.roster.update(m.id)
	m.notifier.settle(ctx)
	return nil
}

// Leave says goodbye to the cluster: the others see at once that this node has left. It
// returns when some of them have confirmed, or after the timeout with an error. The node
// answers until [Memberlist.Shutdown]. To leave again does nothing.
func (m *Memberlist) Leave(timeout time.Duration) error {
	if m.left.Swap(true) {
		return nil
	}
	ctx, cancel := m.within(timeout)
	defer cancel()
	alone := len(m.roster.others()) == 0
	_, err := m.node.Leave(ctx)
	m.roster.update(m.id)
	m.notifier.settle(ctx)
	if err != nil && !alone {
		return fmt.Errorf("leave: %w", err)
	}
	return nil
}

// within returns a context that ends after a timeout, if there is one.
func (m *Memberlist) within(timeout time.Duration) (context.Context, context.CancelFunc) {
	if timeout <= 0 {
		return context.WithCancel(m.ctx)
	}
	return context.WithTimeout(m.ctx, timeout)
}

// Shutdown stops the node. It says no goodbye: the others find out by probing. To call it
// again does nothing.
func (m *Memberlist) Shutdown() (err error) {
	m.once.Do(func() {
		if m.unfollow != nil {
			m.unfollow()
		}
		m.cancel()
		err = m.node.Close()
	})
	return err
}

// patienceMin is the least patience. Some programs set TCPTimeout to a second, but a node may take
// longer than that to make its state.
const patienceMin = 5 * time.Second

// patience returns how long another node may be silent in an exchange.
func (m *Memberlist) patience() time.Duration { return max(m.config.TCPTimeout, patienceMin) }

func (m *Memberlist) stateLimit() int {
	if m.config.StateLimit > 0 {
		return m.config.StateLimit
	}
	return defaultStateLimit
}
