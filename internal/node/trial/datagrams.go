package trial

import (
	"context"
	crand "crypto/rand"
	"net"
	"net/netip"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport"
)

// pingsMax is how many pings of one size are sent before they count as dropped. A path that loses
// 20 % in each direction loses all of them once in 12 million trials.
const pingsMax = 16

// datagrams tries a small datagram, and then one of the largest size that nodes send.
func (t *trial) datagrams(ctx context.Context) attempt {
	identity, err := seal.NewIdentity(crand.Reader)
	if err != nil {
		return attempt{fault: Untried}
	}
	box, err := seal.NewBox(seal.Config{Identity: identity, Ring: t.Ring, Epoch: 1, Insecure: t.Insecure})
	if err != nil {
		return attempt{fault: Untried}
	}
	conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(t.From, 0)))
	if err != nil {
		return attempt{fault: Untried}
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })() // ends a read
	p := pinger{trial: t, box: box, conn: conn, begun: time.Now()}
	small := p.try(ctx, 0)
	if small.fault != "" {
		return small
	}
	if large := p.try(ctx, wire.DatagramMax-t.Ring.MaxOverhead()); large.fault != "" {
		small.fault = TooLarge
	}
	return small
}

// pinger sends the datagrams of a trial.
type pinger struct {
	*trial
	box   *seal.Box
	conn  *net.UDPConn
	begun time.Time
}

func (p *pinger) now() member.Time { return member.Time(time.Since(p.begun)) }

// try sends pings with payloads of a size until one is answered.
func (p *pinger) try(ctx context.Context, size int) attempt {
	sent := make(map[wire.Seq]time.Time)
	for len(sent) < pingsMax && ctx.Err() == nil {
		payload, seq := ping(size)
		packet, err := p.box.Seal(nil, p.now(), member.NodeID{}, payload)
		if err != nil {
			return attempt{fault: Untried}
		}
		sent[seq] = time.Now()
		_, _ = p.conn.WriteToUDPAddrPort(packet, p.addr) // an error is a drop by the firewall or the routes of this host
		if r, answered := p.await(sent); answered {
			return attempt{reply: r, sent: sent[r.seq]}
		}
	}
	return attempt{fault: Dropped}
}

// await waits for an ack of one of the pings, until the next ping is due.
func (p *pinger) await(sent map[wire.Seq]time.Time) (reply, bool) {
	if p.conn.SetReadDeadline(time.Now().Add(p.Patience/pingsMax)) != nil {
		return reply{}, false
	}
	buf := make([]byte, transport.MaxPacket)
	for {
		n, from, err := p.conn.ReadFromUDPAddrPort(buf)
		if err != nil {
			return reply{}, false
		}
		payload, peer, err := p.box.Open(nil, p.now(), from, buf[:n])
		if err != nil {
			continue
		}
		if r, acked := readReply(peer.ID, payload); acked && !sent[r.seq].IsZero() {
			return r, true
		}
	}
}
