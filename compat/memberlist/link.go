package memberlist

import (
	"bufio"
	"context"
	"encoding/binary"
	"io"
	"net"
	"net/netip"
	"time"

	"github.com/hearsay-gossip/hearsay/transport"
)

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
}

// link carries datagrams to one peer over a stream, each prefixed with a 2-byte length. A datagram
// is lost if the queue is full or the stream breaks, as it may be in any network.
type link struct {
	queue chan []byte
}

// Send implements [transport.Transport].
func (c *carrier) Send(to netip.AddrPort, packet []byte) error {
	if err := transport.CheckSend(to, packet); err != nil {
		return err
	}
	if c.ctx.Err() != nil {
		return net.ErrClosed
	}
	framed := append(binary.BigEndian.AppendUint16(make([]byte, 0, 2+len(packet)), uint16(len(packet))), packet...)
	c.mu.Lock()
	defer c.mu.Unlock()
	l := c.links[to]
	if l == nil {
		l = &link{queue: make(chan []byte, linkQueue)}
		c.links[to] = l
		go c.serve(l, to)
	}
	select {
	case l.queue <- framed:
		return nil
	default:
		return transport.ErrQueueFull
	}
}

// serve dials a peer and writes the queued datagrams, until the stream fails or is idle for
// linkIdle.
func (c *carrier) serve(l *link, to netip.AddrPort) {
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.links, to)
	}()
	ctx, cancel := context.WithTimeout(c.ctx, dialTimeout)
	defer cancel()
	conn, err := c.open(ctx, to, useDatagrams)
	if err != nil {
		return
	}
	defer conn.Close()
	defer context.AfterFunc(c.ctx, func() { conn.SetWriteDeadline(time.Unix(1, 0)) })() //nolint:errcheck // it ends by itself
	idle := time.NewTimer(linkIdle)
	defer idle.Stop()
	w := bufio.NewWriter(conn)
	for {
		select {
		case framed := <-l.queue:
			idle.Reset(linkIdle)
			if _, err := w.Write(framed); err != nil {
				return
			}
			if len(l.queue) == 0 && w.Flush() != nil {
				return
			}
		case <-idle.C:
			return
		case <-c.ctx.Done():
			return
		}
	}
}

// readDatagrams takes what comes over a link.
func (c *carrier) readDatagrams(conn net.Conn, from netip.AddrPort) {
	r := bufio.NewReader(conn)
	for {
		var size [2]byte
		if _, err := io.ReadFull(r, size[:]); err != nil {
			return
		}
		data := make([]byte, binary.BigEndian.Uint16(size[:]))
		if _, err := io.ReadFull(r, data); err != nil {
			return
		}
		select {
		case c.packets <- datagram{from, data}:
		case <-c.ctx.Done():
			return
		}
	}
}

// Receive implements [transport.Transport].
func (c *carrier) Receive(buf []byte) (int, netip.AddrPort, error) {
	select {
	case d := <-c.packets:
		switch {
		case len(d.data) == 0:
			return 0, d.from, transport.ErrEmpty
		case len(d.data) > len(buf):
			return 0, d.from, transport.ErrOversize
		}
		return copy(buf, d.data), d.from, nil
	case <-c.ctx.Done():
		return 0, netip.AddrPort{}, net.ErrClosed
	}
}
