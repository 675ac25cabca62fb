package memberlist

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
)

// The topics of this package's messages.
const (
	topicGossip = "memberlist/gossip" // a batch of messages for everybody
	topicRelay  = "memberlist/relay"  // one for the receiver, which passes it on
	topicPacket = "memberlist/packet" // one message that may get lost
	topicParcel = "memberlist/parcel"
	topicPing   = "memberlist/ping"
	topicPong   = "memberlist/pong"
)

const (
	// legacyReliableMax is the longest reliable message that goes by memberlist's protocol if hearsay's
	// is there, too. memberlist takes 20 MiB.
	legacyReliableMax = 16 << 20
	// writingMax is how many packets of memberlist's protocol may wait for the transport.
	writingMax = 1024
)

var (
	errNoName      = errors.New("address without the name of the node")
	errNoMember    = errors.New("no member has this address")
	errUnconfirmed = errors.New("the member was declared dead before it confirmed the message")
)

// SendBestEffort sends a message to a member, which may get lost. It may be as long as
// [Config.UDPBufferSize].
func (m *Memberlist) SendBestEffort(to *Node, msg []byte) error {
	return m.SendToAddress(to.FullAddress(), msg)
}

// SendReliable sends a message of up to [Config.StateLimit] bytes to a member. It returns when the
// member's host has taken a connection, and the message is on its way; but see [Config.BroadcastToAll].
func (m *Memberlist) SendReliable(to *Node, msg []byte) error {
	if len(msg) > m.stateLimit() { // the receiver would drop it
		return fmt.Errorf("send %d bytes: StateLimit is %d", len(msg), m.stateLimit())
	}
	p, err := m.recipient(to.FullAddress())
	if len(msg) > legacyReliableMax {
		p = m.route(to.addrPort())
	}
	switch {
	case errors.Is(err, errNoMember), p != nil && !p.self && m.left.Load():
		return m.sendOnStream(to.FullAddress(), msg, noID)
	case err != nil:
		return err
	case p == nil:
		s, err := m.openStream(m.ctx, to.FullAddress(), overLegacy, m.patience())
		if err != nil {
			return err
		}
		defer s.close()
		return s.send(&legacyMessage{Type: legacyTypeUser, Payload: msg})
	case len(msg) == 0: // memberlist does not deliver it
		return nil
	case p.self:
		m.receiveReliable(bytes.Clone(msg))
		return nil
	case m.toAll:
		return m.sendWhole(p.id, kindMessage, rand.Uint64(), msg)
	}
	addr := to.FullAddress()
	conn, err := m.port.dial(m.ctx, addr, m.patience()) // it fails at once if the process has ended
	if err != nil {
		return err
	}
	conn.Close() //nolint:errcheck // nothing was written
	msg = bytes.Clone(msg)
	return m.outbox.put(p.id, len(msg), m.patience(), func() error { return m.deliver(p.id, addr, msg) })
}

// deliver sends a reliable message to a process, for as long as that is a member. Then it tries the address, at
// which a new process may run.
func (m *Memberlist) deliver(to member.NodeID, addr Address, msg []byte) error {
	parts := slices.Collect(split(kindMessage, rand.Uint64(), msg, m.config.EnableCompression))
	for i, part := range parts {
		if err := m.node.Send(m.ctx, to, topicParcel, part); err != nil {
			if i < len(parts)-1 { // it cannot have the message
				to = noID
			}
			return m.sendOnStream(addr, msg, to)
		}
	}
	return nil
}

// sendOnStream sends a reliable message to whichever process has an address, but not to one that may have it already.
func (m *Memberlist) sendOnStream(to Address, msg []byte, except member.NodeID) error {
	s, err := m.openStream(m.ctx, to, overHearsay, m.patience())
	if err != nil {
		return err
	}
	defer s.close()
	if s.peer == except {
		return errUnconfirmed
	}
	_, err = s.ask(&legacyMessage{Type: legacyTypeUser, Payload: msg})
	return err
}

// SendToAddress is [Memberlist.SendBestEffort] for a member that is known by its address.
func (m *Memberlist) SendToAddress(a Address, msg []byte) error {
	p, err := m.recipient(a)
	switch {
	case err != nil:
		return err
	case p == nil:
		return m.writeLegacyTo(a, [][]byte{(&legacyMessage{Type: legacyTypeUser, Payload: msg}).Encode()}, false)
	case p.self:
		m.receivePackets(letter{message: bytes.Clone(msg)})
		return nil
	}
	return m.sendSoon(p.id, topicPacket, msg)
}

// SendTo is SendToAddress without a name.
//
// Deprecated: use SendBestEffort or SendToAddress.
func (m *Memberlist) SendTo(to net.Addr, msg []byte) error {
	return m.SendToAddress(Address{Addr: to.String()}, msg)
}

// SendToUDP is SendBestEffort.
//
// Deprecated: use SendBestEffort.
func (m *Memberlist) SendToUDP(to *Node, msg []byte) error { return m.SendBestEffort(to, msg) }

// SendToTCP is SendReliable.
//
// Deprecated: use SendReliable.
func (m *Memberlist) SendToTCP(to *Node, msg []byte) error { return m.SendReliable(to, msg) }

// recipient returns the process at an address, or nil if a message to it goes by memberlist's protocol.
// The name does not matter: another process may have it.
func (m *Memberlist) recipient(a Address) (*process, error) {
	if a.Name == "" && m.config.RequireNodeNames {
		return nil, fmt.Errorf("send to %s: %w", a.Addr, errNoName)
	}
	addr, _ := netip.ParseAddrPort(a.Addr) // no process is at a name
	if p := m.carrier(unmapped(addr)); p != nil || m.dual {
		return p, nil
	}
	return nil, fmt.Errorf("send to %s: %w", &a, errNoMember)
}

// carrier is route for the program's own messages. They keep memberlist's packets and streams for as long as
// both nodes speak that protocol, so they cost and block exactly as much as before.
func (m *Memberlist) carrier(addr netip.AddrPort) *process {
	if p := m.route(addr); p != nil && (!m.dual || p.only || m.toAll) {
		return p
	}
	return nil
}

// route returns the process at an address if hearsay's protocol is the way to it, and otherwise nil.
func (m *Memberlist) route(addr netip.AddrPort) *process {
	return view(m, func() *process {
		if p := m.processes.at(addr); p != nil && (m.protocol() == byHearsay || p.only && !m.lateKey.Load()) {
			return p
		}
		return nil
	})
}

// sendLater runs a function that sends a packet of memberlist's protocol, without waiting for it: a
// delegate or the program's transport may be slow.
func (m *Memberlist) sendLater(send func()) {
	select {
	case m.writing <- struct{}{}:
		go func() {
			send()
			<-m.writing
		}()
	default:
		m.warn("packet dropped, since the transport or a delegate is slow")
	}
}

// sendSoon sends a payload without waiting for the receiver: as a datagram or, if it
// exceeds one, over a stream. Members drop a datagram of a node that they do not know yet, so a new one repeats it.
func (m *Memberlist) sendSoon(to member.NodeID, topic string, payload []byte) error {
	if until := m.unknown.Load(); until == nil || time.Now().After(*until) {
		if err := m.node.SendUnreliable(to, topic, payload); !errors.Is(err, hearsay.ErrSize) {
			return err
		}
	}
	payload = bytes.Clone(payload)
	if err := m.outbox.put(to, len(payload), 0, func() error { return m.node.Send(m.ctx, to, topic, payload) }); err != nil {
		m.warn("packet dropped", "peer", to, "err", err)
	}
	return nil
}

// sendWhole sends a payload in parcels, and returns when the member has all of them.
func (m *Memberlist) sendWhole(to member.NodeID, kind parcelKind, id uint64, payload []byte) error {
	for part := range split(kind, id, payload, m.config.EnableCompression) {
		ctx, cancel := m.within(m.patience())
		err := m.node.Send(ctx, to, topicParcel, part)
		cancel()
		if err != nil {
			return err
		}
	}
	return nil
}
