// Package trial finds out what the network lets through to the gossip port of a node.
//
// A node answers a ping of anybody who holds its ring key, on UDP and on a stream. A trial sends
// such pings under new identities, from sockets of its own. So it sees the raw path, which a running
// node may be working around. It sends no record, so it never becomes a member.
package trial

import (
	"context"
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
)

// Fault says how a trial of one protocol failed. It is empty if the trial succeeded.
type Fault string

// The faults of a path.
const (
	// Dropped: nothing came back, neither an ack on UDP nor a TCP connection.
	Dropped Fault = "dropped"
	// Refused: the host says that nothing listens at the port.
	Refused Fault = "refused"
	// NoRoute: this host or a router says that the address cannot be reached.
	NoRoute Fault = "no-route"
	// Closed: the connection was accepted, and closed without an answer.
	Closed Fault = "closed"
	// Stalled: the connection was accepted, and stayed open without an answer.
	Stalled Fault = "stalled"
	// TooLarge: small packets were answered, and large ones were not.
	TooLarge Fault = "too-large"
	// Untried: the trial could not be made on this host.
	Untried Fault = "untried"
)

// The faults of what answers at the address.
const (
	// OtherCluster: a node of another cluster.
	OtherCluster Fault = "other-cluster"
	// OtherKey: a node of this cluster with which no ring key is shared.
	OtherKey Fault = "other-key"
	// OtherNode: a node of this cluster, but not the one that was expected.
	OtherNode Fault = "other-node"
	// OtherProtocol: something that does not speak this protocol.
	OtherProtocol Fault = "other-protocol"
)

// Patience is the default of [Config].Patience. A TCP connection then has time for three lost SYNs,
// which are repeated after one, three and seven seconds.
const Patience = 4 * time.Second

// Config has the settings of the node in whose place trials are made.
type Config struct {
	Ring       *seal.Ring
	Insecure   bool
	StreamOnly bool       // UDP is not tried
	From       netip.Addr // source address; zero: the system chooses
	// Patience is how long datagrams of one size are tried. A trial takes at most twice as long.
	Patience time.Duration
}

// Result is what a trial has found.
type Result struct {
	UDP, TCP Fault
	// Passes is the size of the largest IP packet that was answered, if TCP is [TooLarge].
	Passes int

	// Peer is the node that answered; zero if none did.
	Peer Peer
	// ClockAhead is how far the peer's clock is ahead of this host's at least, whatever the round
	// trip took; negative if it is behind. It holds if HasClock is set: only an ack on UDP tells the time.
	ClockAhead time.Duration
	HasClock   bool
}

// Peer is what a node says about itself.
type Peer struct {
	ID   member.NodeID
	Name string
	Addr netip.AddrPort // the address that it advertises
}

// Try tries UDP and TCP to an address. want is the node that should answer; zero accepts any node
// of the cluster. If ctx ends early, both faults are [Untried].
func (c Config) Try(ctx context.Context, addr netip.AddrPort, want member.NodeID) Result {
	if c.Patience == 0 {
		c.Patience = Patience
	}
	if c.From.IsUnspecified() || c.From.Is4() != addr.Addr().Is4() {
		c.From = netip.Addr{}
	}
	t := &trial{Config: c, addr: addr}
	var udp, tcp attempt
	var both sync.WaitGroup
	if !c.StreamOnly {
		both.Go(func() { udp = t.datagrams(ctx) })
	}
	both.Go(func() { tcp = t.streams(ctx) })
	both.Wait()
	if ctx.Err() != nil {
		return Result{UDP: Untried, TCP: Untried}
	}
	return resultOf(udp.from(want), tcp.from(want))
}

// trial is one call of Try.
type trial struct {
	Config
	addr netip.AddrPort
}

// attempt is the outcome for one protocol.
type attempt struct {
	fault Fault
	limit int  // of the size of packets; 0: none
	quick bool // it took less than half of the patience
	reply reply
	sent  time.Time // when the ping was sent that reply answers
}

// from returns the attempt as failed if another node than the wanted one has answered.
func (a attempt) from(want member.NodeID) attempt {
	answered := a.reply.peer.ID
	if !want.IsZero() && !answered.IsZero() && answered != want {
		a.fault = OtherNode
	}
	return a
}

func resultOf(udp, tcp attempt) Result {
	r := Result{UDP: udp.fault, TCP: tcp.fault, Passes: tcp.limit}
	for _, a := range []attempt{udp, tcp} {
		if !a.reply.peer.ID.IsZero() {
			r.Peer = a.reply.peer
		}
	}
	if !udp.reply.clock.IsZero() && udp.fault != OtherNode {
		ahead := max(udp.reply.clock.Sub(udp.reply.arrived), 0)
		behind := max(udp.sent.Sub(udp.reply.clock), 0)
		r.ClockAhead, r.HasClock = ahead-behind, true
	}
	return r
}

// ping returns a payload with a ping, of nearly size bytes, or of only the ping if size is 0. The
// padding asks for the record of a member that does not exist. Nodes ignore that, while they
// would count an unknown message as a drop.
func ping(size int) ([]byte, wire.Seq) {
	seq := wire.Seq(rand.Uint32())
	payload := wire.Append(nil, &wire.Ping{Seq: seq})
	padding := wire.Append(nil, &wire.Want{ID: member.NodeID{1}, Record: true})
	for len(payload)+len(padding) <= size {
		payload = append(payload, padding...)
	}
	return payload, seq
}

// reply is a node's answer to a ping of a stranger.
type reply struct {
	seq     wire.Seq
	peer    Peer
	clock   time.Time // zero if the reply has none
	arrived time.Time
}

// readReply reads a payload that a node has sent. It returns false if that has no ack.
func readReply(from member.NodeID, payload []byte) (r reply, acked bool) {
	r.peer.ID, r.arrived = from, time.Now()
	for kind, body := range wire.Messages(payload) {
		var (
			ack    wire.Ack
			record wire.Record
			clock  wire.Clock
		)
		switch {
		case kind == wire.TypeAck && ack.Decode(body) == nil:
			r.seq, acked = ack.Seq, true
		case kind == wire.TypeRecord && record.Decode(body) == nil && record.ID == from:
			r.peer.Name, r.peer.Addr = string(record.Name), record.Addrs[0]
		case kind == wire.TypeClock && clock.Decode(body) == nil:
			r.clock = time.UnixMilli(int64(clock.Millis))
		}
	}
	return r, acked
}
