package memberlist

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"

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
	topicMissed = "memberlist/missed" // asks for the recent messages
)

// streamsMax is how many packets that exceed a datagram may be on their way at a time.
const streamsMax = 64

var errNoName = errors.New("address without the name of the node")

// SendBestEffort sends a message to a member, which may get lost. It may be as long as
// [Config.UDPBufferSize].
func (m *Memberlist) SendBestEffort(to *Node, msg []byte) error {
	return m.sendPacket(to.FullAddress(), msg)
}

// SendReliable sends a message of up to [Config.StateLimit] bytes to a member, and returns when it
// has arrived.
func (m *Memberlist) SendReliable(to *Node, msg []byte) error {
	if len(msg) > m.stateLimit() { // the receiver would drop it
		return fmt.Errorf("send %d bytes: StateLimit is %d", len(msg), m.stateLimit())
	}
	p, err := m.recipient(to.FullAddress())
	if err != nil {
		return err
	}
	if p.id == m.id {
		go m.inbox.putOrdered(m.ctx, bytes.Clone(msg)) // the caller may hold a lock that the delegate needs
		return nil
	}
	return m.sendWhole(m.ctx, p.id, kindMessage, 0, rand.Uint64(), msg)
}

// SendToAddress is [Memberlist.SendBestEffort] for a member that is known by its address.
func (m *Memberlist) SendToAddress(a Address, msg []byte) error { return m.sendPacket(a, msg) }

// SendTo is SendToAddress without a name.
//
// Deprecated: use SendBestEffort or SendToAddress.
func (m *Memberlist) SendTo(to net.Addr, msg []byte) error {
	return m.sendPacket(Address{Addr: to.String()}, msg)
}

// SendToUDP is SendBestEffort.
//
// Deprecated: use SendBestEffort.
func (m *Memberlist) SendToUDP(to *Node, msg []byte) error { return m.SendBestEffort(to, msg) }

// SendToTCP is SendReliable.
//
// Deprecated: use SendReliable.
func (m *Memberlist) SendToTCP(to *Node, msg []byte) error { return m.SendReliable(to, msg) }

// recipient returns the member at an address. The name does not matter: another process may
// have it.
func (m *Memberlist) recipient(a Address) (*peer, error) {
	if a.Name == "" && m.config.RequireNodeNames {
		return nil, fmt.Errorf("send to %s: %w", a.Addr, errNoName)
	}
	if p := m.memberAtText(a.Addr); p != nil {
		return p, nil
	}
	return nil, fmt.Errorf("send to %s: no member has this address", &a)
}

// memberAtText returns the member at an address that is text, host:port, nil if there is none.
func (m *Memberlist) memberAtText(text string) *peer {
	addr, err := netip.ParseAddrPort(text)
	if err != nil {
		return nil
	}
	return m.roster.find(netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port()))
}

func (m *Memberlist) sendPacket(a Address, msg []byte) error {
	p, err := m.recipient(a)
	if err != nil {
		return err
	}
	if p.id == m.id {
		m.inbox.putPackets(bytes.Clone(msg))
		return nil
	}
	return m.sendSoon(p.id, topicPacket, msg)
}

// sendSoon sends a payload without waiting for the receiver: as a datagram or, if it
// exceeds one, over a stream.
func (m *Memberlist) sendSoon(to member.NodeID, topic string, payload []byte) error {
	if err := m.node.SendUnreliable(to, topic, payload); !errors.Is(err, hearsay.ErrSize) {
		return err
	}
	select {
	case m.streams <- struct{}{}:
	default:
		return fmt.Errorf("send: %d large packets are on their way already", streamsMax)
	}
	payload = bytes.Clone(payload)
	go func() {
		defer func() { <-m.streams }()
		ctx, cancel := context.WithTimeout(m.ctx, m.patience())
		defer cancel()
		if err := m.node.Send(ctx, to, topic, payload); err != nil {
			m.log.Debug("packet lost", "peer", to, "err", err)
		}
	}()
	return nil
}

// sendWhole sends a payload in parcels, and returns when the member has all of them.
func (m *Memberlist) sendWhole(ctx context.Context, to member.NodeID, kind parcelKind, flags byte, id uint64, payload []byte) error {
	for part := range split(kind, flags, id, payload, m.config.EnableCompression) {
		if err := m.sendPart(ctx, to, topicParcel, part); err != nil {
			return err
		}
	}
	return nil
}

func (m *Memberlist) sendPart(ctx context.Context, to member.NodeID, topic string, part []byte) error {
	ctx, cancel := context.WithTimeout(ctx, m.patience())
	defer cancel()
	return m.node.Send(ctx, to, topic, part)
}
