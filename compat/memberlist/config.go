package memberlist

import (
	"io"
	"log"
	"net"
	"os"
	"time"

	"github.com/hashicorp/go-metrics"
)

// Versions of the protocol. They are the numbers that memberlist has, and stand in each
// [Node]; hearsay negotiates its own protocol beneath them.
const (
	ProtocolVersionMin         uint8 = 1 //nolint:staticcheck // the others have no type in memberlist either
	ProtocolVersion2Compatible       = 2
	ProtocolVersionMax               = 5
)

// MetaMaxSize is the most that Delegate.NodeMeta may return, in bytes.
const MetaMaxSize = 512

// defaultStateLimit is 25 times memberlist 0.7.0's limit on the size of a state.
const defaultStateLimit = 512 << 20

// Config says how a [Memberlist] works. Begin with [DefaultLANConfig],
// [DefaultWANConfig] or [DefaultLocalConfig]. As with memberlist, the node keeps the pointer:
// delegates, timeouts and limits that the program sets between Create and Join take effect.
// Fields that say "legacy" apply only to memberlist's protocol.
type Config struct {
	// Name must be unique in the cluster. It may be any text. Log lines about members show "_" for
	// each character other than letters, digits, ".", "_" and "-".
	Name string

	// Transport carries all traffic if it is set. Default: UDP and TCP on BindAddr.
	Transport Transport

	// DisableLegacyProtocol turns memberlist's protocol off: nodes that run memberlist itself can no
	// longer join. HEARSAY_MEMBERLIST_LEGACY=off in the environment does the same. memberlist has no
	// such field.
	DisableLegacyProtocol bool
	// OnlyLegacyProtocol turns hearsay's protocol off. The others take the node for one that runs
	// memberlist itself, so its cluster stays on that protocol. HEARSAY_MEMBERLIST_LEGACY=only does the
	// same. memberlist has no such field.
	OnlyLegacyProtocol bool
	// BroadcastToAll changes two things while hearsay's protocol is in use. A queued message goes to
	// all members at once, and is repeated until it has arrived. SendReliable returns when the member
	// has the message. HEARSAY_MEMBERLIST_BROADCAST=all does the same, and nodes may differ in it.
	// memberlist has no such field.
	//
	// The setting suits programs whose messages are rare and concern every member, such as Alertmanager.
	// A broadcast that is queued within a second of a received message may be a rebroadcast, so it still
	// goes to only a few members. The setting harms three kinds of program:
	//
	//   - If a program queues a received message again in order to retry it, that message is lost.
	//   - If it relies on Invalidates to merge frequent updates, the gossip settings no longer limit
	//     the traffic, because each update is sent as soon as the previous update has arrived.
	//   - If it rebroadcasts from a worker goroutine, as dskit does, it causes more traffic.
	BroadcastToAll bool

	// Label separates clusters: nodes with different labels do not talk.
	Label string
	// SkipInboundLabelCheck accepts any label, so that a running cluster can change it. This follows
	// Grafana's fork, whereas memberlist v0.7.0 then accepts only traffic without a label. Legacy.
	SkipInboundLabelCheck bool

	// BindAddr and BindPort are the address at which the node listens, for UDP and TCP. Port 0
	// takes a free one; Create writes it here and to AdvertisePort.
	BindAddr string
	BindPort int
	// AdvertiseAddr, an IP address, and AdvertisePort are where others reach the node.
	// The default is the address at which it listens. If it listens on all addresses, the default
	// is the private address that memberlist would choose. If there is none, or if other hosts
	// cannot reach it, as on a container bridge, the node chooses another address of the host.
	AdvertiseAddr string
	AdvertisePort int

	// ProtocolVersion is shown to others in Node.PCur.
	ProtocolVersion uint8

	// TCPTimeout bounds the dialling of a node, and the time for each MiB of a state or reliable
	// message.
	TCPTimeout time.Duration

	// IndirectChecks is how many members are asked to probe one that does not answer.
	IndirectChecks int
	// RetransmitMult times the logarithm of the number of members is how often a change of a member
	// is sent. Legacy: hearsay repairs what is lost.
	RetransmitMult int
	// SuspicionMult times ProbeInterval is the least time that a suspected member has to prove that
	// it is alive. Above ten members it grows with the decimal logarithm of their number. Without
	// confirmations by others it may have SuspicionMaxTimeoutMult times as long.
	SuspicionMult           int
	SuspicionMaxTimeoutMult int

	// PushPullInterval is the pause between exchanges of the delegates' states with a
	// random member. In clusters of more than 32 nodes it grows with the logarithm of
	// their number. 0: only those of [Memberlist.Join].
	PushPullInterval time.Duration
	// PushPullNodes is how many members the node exchanges states with in each interval. Default 1.
	PushPullNodes int
	// StateLimit is the largest state that is taken from another node, in bytes. Default
	// 512 MiB. memberlist has no such field.
	StateLimit int

	// ProbeInterval is how often the node probes a member, and ProbeTimeout how long it
	// waits for the answer before it asks others to help. With a ProbeInterval of 0 no member is
	// found dead. hearsay's protocol treats ProbeTimeout as an upper bound.
	ProbeInterval time.Duration
	ProbeTimeout  time.Duration
	// DisableTcpPings and DisableTcpPingsForNode keep a probe that gets no answer from trying a
	// stream. Legacy.
	DisableTcpPings        bool
	DisableTcpPingsForNode func(nodeName string) bool
	// AwarenessMaxMultiplier is by how much a node stretches its timeouts when it is
	// slow itself.
	AwarenessMaxMultiplier int

	// GossipInterval is how often Delegate.GetBroadcasts is called. With hearsay's protocol the calls
	// of the next interval are made at once when a [TransmitLimitedQueue] gets a message.
	GossipInterval time.Duration
	// GossipNodes is how many members get gossip in each interval.
	GossipNodes int
	// GossipToTheDeadTime is how long a dead member is remembered, and its name kept for it. hearsay
	// keeps trying to reach that process, unless Merge is set.
	GossipToTheDeadTime time.Duration
	// Without GossipVerifyIncoming a node with a key also accepts plaintext, and without
	// GossipVerifyOutgoing it sends plaintext. So a running cluster can turn encryption on. Legacy.
	GossipVerifyIncoming bool
	GossipVerifyOutgoing bool

	// EnableCompression compresses states, reliable messages, and legacy packets.
	EnableCompression bool
	// CompressionAlgorithm is a field of Grafana's fork. The node reads both algorithms, and writes
	// LZW whatever this says.
	CompressionAlgorithm CompressionAlgorithm

	// SecretKey of 16, 24 or 32 bytes becomes the primary key of Keyring. Without any key
	// the traffic is plaintext.
	SecretKey []byte
	// Keyring holds all keys. It may be changed while the node runs.
	Keyring *Keyring

	// Delegate and the following fields are implemented by the program. Each may be nil.
	Delegate                Delegate
	DelegateProtocolVersion uint8
	DelegateProtocolMin     uint8
	DelegateProtocolMax     uint8
	Events                  EventDelegate
	Conflict                ConflictDelegate
	Merge                   MergeDelegate
	Ping                    PingDelegate
	Alive                   AliveDelegate
	NodeSelection           NodeSelectionDelegate

	// DNSConfigPath has no effect: Go's resolver looks up names.
	DNSConfigPath string

	// LogOutput or Logger takes the log; not both. Default: standard error.
	LogOutput io.Writer
	Logger    *log.Logger

	// HandoffQueueDepth is how many messages from packets may wait for Delegate.NotifyMsg.
	// With hearsay's protocol, broadcasts can arrive faster, so up to 131,072 of them or 64 MiB may wait.
	HandoffQueueDepth int
	// UDPBufferSize is the size of a packet of gossip, from which the limit of Delegate.GetBroadcasts
	// follows.
	UDPBufferSize int

	// DeadNodeReclaimTime is how long after a death a node at another address may take the name.
	// 0: after GossipToTheDeadTime.
	DeadNodeReclaimTime time.Duration
	// RequireNodeNames refuses to join or send to an address without a name.
	RequireNodeNames bool

	// CIDRsAllowed are the networks that may talk to this node. Without any, all may.
	CIDRsAllowed []net.IPNet

	// MetricLabels are added to all metrics that the node gives to go-metrics.
	MetricLabels []metrics.Label
	// QueueCheckInterval is how often the metric memberlist.queue.broadcasts is sampled.
	QueueCheckInterval time.Duration
	// MsgpackUseNewTimeFormat has no effect, as in memberlist: no message has a time.
	MsgpackUseNewTimeFormat bool
}

// DefaultLANConfig suits nodes a few milliseconds apart. The node gets the name of the host.
func DefaultLANConfig() *Config {
	name, _ := os.Hostname() // if the host has no name, the program has to set one
	return &Config{
		Name:                    name,
		BindAddr:                "0.0.0.0",
		BindPort:                7946,
		AdvertisePort:           7946,
		ProtocolVersion:         ProtocolVersion2Compatible,
		TCPTimeout:              10 * time.Second,
		IndirectChecks:          3,
		RetransmitMult:          4,
		SuspicionMult:           4,
		SuspicionMaxTimeoutMult: 6,
		PushPullInterval:        30 * time.Second,
		ProbeInterval:           time.Second,
		ProbeTimeout:            500 * time.Millisecond,
		AwarenessMaxMultiplier:  8,
		GossipInterval:          200 * time.Millisecond,
		GossipNodes:             3,
		GossipToTheDeadTime:     30 * time.Second,
		GossipVerifyIncoming:    true,
		GossipVerifyOutgoing:    true,
		EnableCompression:       true,
		DNSConfigPath:           "/etc/resolv.conf",
		HandoffQueueDepth:       1024,
		UDPBufferSize:           1400,
		QueueCheckInterval:      30 * time.Second,
	}
}

// DefaultWANConfig suits nodes up to some 300 ms apart.
func DefaultWANConfig() *Config {
	c := DefaultLANConfig()
	c.TCPTimeout = 30 * time.Second
	c.SuspicionMult = 6
	c.PushPullInterval = time.Minute
	c.ProbeInterval = 5 * time.Second
	c.ProbeTimeout = 3 * time.Second
	c.GossipInterval = 500 * time.Millisecond
	c.GossipNodes = 4
	c.GossipToTheDeadTime = time.Minute
	return c
}

// DefaultLocalConfig suits nodes on one machine.
func DefaultLocalConfig() *Config {
	c := DefaultLANConfig()
	c.TCPTimeout = time.Second
	c.IndirectChecks = 1
	c.RetransmitMult = 2
	c.SuspicionMult = 3
	c.PushPullInterval = 15 * time.Second
	c.ProbeTimeout = 200 * time.Millisecond
	c.GossipInterval = 100 * time.Millisecond
	c.GossipToTheDeadTime = 15 * time.Second
	return c
}

// BuildVsnArray returns the versions that the node shows: the least, the most and the
// present one of the protocol, then those of the delegate.
func (c *Config) BuildVsnArray() []uint8 {
	return []uint8{
		ProtocolVersionMin, ProtocolVersionMax, c.ProtocolVersion,
		c.DelegateProtocolMin, c.DelegateProtocolMax, c.DelegateProtocolVersion,
	}
}

// EncryptionEnabled reports whether there is a key.
func (c *Config) EncryptionEnabled() bool {
	return c.Keyring != nil && len(c.Keyring.GetKeys()) > 0
}
