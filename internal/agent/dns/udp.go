package dns

import (
	"encoding/binary"
	"errors"
	"math"
	"net"
	"net/netip"
	"time"

	miekg "github.com/miekg/dns"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
)

const (
	// socketBuffer has room for bursts of queries, and for the largest answer: macOS sends no datagram
	// that is larger than the buffer. The system may grant less.
	socketBuffer = 1 << 20
	// readPause follows a failed read, so that a lasting error does not take a whole CPU.
	readPause  = 10 * time.Millisecond
	headerSize = 12
)

// packets is the UDP socket of a server.
type packets struct {
	conn *net.UDPConn
	// wildcard is set if the socket has all addresses of the host. An answer must then come from the
	// address that the query was sent to.
	wildcard bool
}

// sender is where a datagram came from.
type sender struct {
	addr    netip.AddrPort
	session *miekg.SessionUDP // of a wildcard socket
}

func newPackets(conn *net.UDPConn) *packets {
	p := &packets{conn: conn, wildcard: conn.LocalAddr().(*net.UDPAddr).IP.IsUnspecified()}
	_, _ = conn.SetReadBuffer(socketBuffer), conn.SetWriteBuffer(socketBuffer)
	if p.wildcard { // a socket may have one family only, and some systems have neither option
		_ = ipv4.NewPacketConn(conn).SetControlMessage(ipv4.FlagDst|ipv4.FlagInterface, true)
		_ = ipv6.NewPacketConn(conn).SetControlMessage(ipv6.FlagDst|ipv6.FlagInterface, true)
	}
	return p
}

func (p *packets) read(text []byte) (n int, from sender, err error) {
	if !p.wildcard {
		n, from.addr, err = p.conn.ReadFromUDPAddrPort(text)
	} else if n, from.session, err = miekg.ReadFromSessionUDP(p.conn, text); err == nil {
		from.addr = from.session.RemoteAddr().(*net.UDPAddr).AddrPort()
	}
	from.addr = netip.AddrPortFrom(from.addr.Addr().Unmap(), from.addr.Port())
	return n, from, err
}

// write ignores errors: the client asks again.
func (p *packets) write(text []byte, to sender) {
	if p.wildcard {
		_, _ = miekg.WriteToSessionUDP(p.conn, text, to.session)
	} else {
		_, _ = p.conn.WriteToUDPAddrPort(text, to.addr)
	}
}

// servePackets answers datagrams until the socket is closed. It sends kept answers itself. Any other
// answer may have to wait for a recursor, and gets a goroutine.
func (s *Server) servePackets() {
	// No datagram is larger. On Windows, one that does not fit makes the read fail.
	in := make([]byte, math.MaxUint16)
	var out []byte
	for {
		n, from, err := s.udp.read(in)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			time.Sleep(readPause)
			continue
		}
		req, refusal := unpack(in[:n])
		if req == nil {
			if refusal != nil {
				s.udp.write(refusal, from)
			}
			continue
		}
		q := s.newQuery(req, false, from.addr)
		if out = s.recall(out[:0], q); len(out) > 0 {
			s.udp.write(out, from)
			continue
		}
		s.running.Go(func() {
			if text, err := s.answer(q); err == nil {
				s.udp.write(text, from)
			}
		})
	}
}

// unpack returns the query in a datagram, or else the header that refuses it. It returns neither for
// what is no query at all, since two servers could answer each other for ever.
func unpack(text []byte) (req *miekg.Msg, refusal []byte) {
	if len(text) < headerSize {
		return nil, nil
	}
	word := func(i int) uint16 { return binary.BigEndian.Uint16(text[2*i:]) }
	h := miekg.Header{Id: word(0), Bits: word(1), Qdcount: word(2), Ancount: word(3), Nscount: word(4), Arcount: word(5)}
	code := miekg.RcodeFormatError
	switch miekg.DefaultMsgAcceptFunc(h) {
	case miekg.MsgIgnore:
		return nil, nil
	case miekg.MsgRejectNotImplemented:
		code = miekg.RcodeNotImplemented
	case miekg.MsgAccept:
		if req = new(miekg.Msg); req.Unpack(text) == nil {
			return req, nil
		}
	}
	const response, opcodeAndRD = 0x80, 0x79 // bits of the third byte, RFC 1035 4.1.1
	refusal = make([]byte, headerSize)
	refusal[0], refusal[1], refusal[2], refusal[3] = text[0], text[1], response|text[2]&opcodeAndRD, byte(code)
	return nil, refusal
}
