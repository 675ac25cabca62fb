package memberlist

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/transport"
)

// A link carries hearsay's datagrams to one peer over a stream, each prefixed with a 2-byte length. A
// datagram is lost if the queue is full or the stream breaks, as it may be in any network. Links
// are used on a program's transport.
//
// A link begins with a header, which has the address of the node that has opened it. So does each
// stream of hearsay on a program's transport.
//
//	+------+-----------+---------+------+
//	| use  | IP length | IP      | port |
//	| 1    | 1         | 4 or 16 | 2    |
//	+------+-----------+---------+------+

const (
	// linkQueue is how many datagrams may wait to be sent to one peer. As many that came from
	// all peers may wait to be read.
	linkQueue = 256
	// linkIdle is how long a link stays open without a datagram.
	linkIdle = 15 * time.Second
)

// datagram is a received datagram with its sender.
type datagram struct {
	from netip.AddrPort
	data []byte
	udp  bool // false: it came over a link
}

// links are those that this node has opened.
type links struct {
	mu     sync.Mutex
	queues map[netip.AddrPort]chan []byte
}

func linkHeader(what use, from netip.AddrPort) []byte {
	ip := from.Addr().AsSlice()
	return binary.BigEndian.AppendUint16(append([]byte{byte(what), byte(len(ip))}, ip...), from.Port())
}

var errHeader = errors.New("stream that no node of this package has opened")

// readSender reads the rest of a header after its use.
func readSender(r io.Reader) (from netip.AddrPort, err error) {
	b := make([]byte, 16+2)
	if _, err := io.ReadFull(r, b[:1]); err != nil {
		return from, err
	}
	size := int(b[0])
	if size != 4 && size != 16 {
		return from, errHeader
	}
	if _, err := io.ReadFull(r, b[:size+2]); err != nil {
		return from, err
	}
	ip, _ := netip.AddrFromSlice(b[:size])
	return netip.AddrPortFrom(ip.Unmap(), binary.BigEndian.Uint16(b[size:])), nil
}

func (p *port) sendOverLink(to netip.AddrPort, packet []byte) error {
	framed := append(binary.BigEndian.AppendUint16(make([]byte, 0, 2+len(packet)), uint16(len(packet))), packet...)
	l := &p.links
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.queues[to] == nil {
		l.queues[to] = make(chan []byte, linkQueue)
		go p.writeLink(l.queues[to], to)
	}
	if !tryPut(l.queues[to], framed) {
		return transport.ErrQueueFull
	}
	return nil
}

// writeLink dials a peer and writes the queued datagrams, until the stream fails or is idle for
// linkIdle.
func (p *port) writeLink(queue chan []byte, to netip.AddrPort) {
	defer func() {
		p.links.mu.Lock()
		defer p.links.mu.Unlock()
		delete(p.links.queues, to)
	}()
	conn, err := p.open(p.ctx, to, useDatagrams)
	if err != nil {
		return
	}
	ctx, cancel := context.WithCancel(p.ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { conn.Close() }) //nolint:errcheck // it interrupts a write
	idle := time.NewTimer(linkIdle)
	defer idle.Stop()
	for w := bufio.NewWriter(conn.(*portConn).Conn); ; { // Send has counted the bytes
		select {
		case framed := <-queue:
			idle.Reset(linkIdle)
			if _, err := w.Write(framed); err != nil || len(queue) == 0 && w.Flush() != nil {
				return
			}
		case <-idle.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// readLink takes what comes over a link.
func (p *port) readLink(conn net.Conn, from netip.AddrPort) {
	for r := bufio.NewReader(conn); ; {
		var size [2]byte
		if _, err := io.ReadFull(r, size[:]); err != nil {
			return
		}
		data := make([]byte, binary.BigEndian.Uint16(size[:]))
		if _, err := io.ReadFull(r, data); err != nil {
			return
		}
		if !put(p.ctx, p.datagrams, datagram{from: from, data: data}) {
			return
		}
		if p.sockets != nil {
			p.sockets.udp.SetReadDeadline(time.Unix(1, 0)) //nolint:errcheck // see port.next
		}
	}
}
