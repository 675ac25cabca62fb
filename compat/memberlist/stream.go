package memberlist

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
)

// wrapping is what protects a stream that carries messages in memberlist's encoding.
type wrapping int

const (
	// overLegacy is memberlist's protocol, with its label and encryption.
	overLegacy wrapping = iota
	// overHearsay is one of hearsay's authenticated streams. It carries the push/pull of a join, so that the
	// delegates are called in memberlist's order also without that protocol, and reliable messages to nodes that are no members.
	overHearsay
)

const (
	// readingMax is how many streams of other nodes are read at a time, as in memberlist.
	readingMax = 128
	// strideSize is how many bytes must pass within each [Config.TCPTimeout]. So a large state may
	// take longer than that, and a peer that trickles may not.
	strideSize = 1 << 20
	// blockMax bounds an encrypted request of memberlist's protocol, which anybody can send. memberlist
	// takes 20 MiB. A node with a larger state joins by [overHearsay] instead.
	blockMax = 32 << 20
)

// errClosed means that the other node closed a stream without a byte. It probably does not speak
// the protocol of the stream.
var errClosed = errors.New("the other node closed the stream")

// stream carries one message, and for some types an answer.
type stream struct {
	conn     net.Conn
	peer     member.NodeID // which this node has dialed, with overHearsay
	envelope *legacyEnvelope
	patience time.Duration
	read     int // bytes
	close    func()
}

// newStream returns a stream that ends with ctx.
func newStream(ctx context.Context, conn net.Conn, patience time.Duration) *stream {
	stop := context.AfterFunc(ctx, func() { conn.Close() }) //nolint:errcheck // it interrupts a read or write
	s := &stream{conn: conn, patience: patience, close: func() {
		if stop() {
			conn.Close() //nolint:errcheck // errors were seen in reading and writing
		}
	}}
	s.extend()
	return s
}

func (s *stream) extend() {
	s.conn.SetDeadline(time.Now().Add(s.patience)) //nolint:errcheck // the next read or write fails, too
}

// Read implements io.Reader.
func (s *stream) Read(b []byte) (int, error) {
	n, err := s.conn.Read(b)
	if s.read += n; s.read/strideSize != (s.read-n)/strideSize {
		s.extend()
	}
	return n, err
}

func (s *stream) send(msg *legacyMessage) error {
	for b := s.envelope.Stream(msg); len(b) > 0; b = b[min(len(b), strideSize):] {
		s.extend()
		if _, err := s.conn.Write(b[:min(len(b), strideSize)]); err != nil {
			return err
		}
	}
	return nil
}

func (s *stream) receive() (*legacyMessage, error) { return s.envelope.ReadStream(bufio.NewReader(s)) }

// ask sends a message and returns the answer.
func (s *stream) ask(msg *legacyMessage) (answer *legacyMessage, err error) {
	if err = s.send(msg); err == nil {
		answer, err = s.receive()
	}
	switch timeout := net.Error(nil); {
	case err == nil && answer.Type == legacyTypeError:
		return nil, fmt.Errorf("the other node answers %q", answer.Payload)
	case err == nil, errors.As(err, &timeout) && timeout.Timeout():
		return answer, err
	case s.read == 0, errors.Is(err, errLegacyMalformed) && s.read < 64: // such as an alert of TLS
		return nil, fmt.Errorf("%w: %w", errClosed, err)
	}
	return nil, err
}

// streamLimit returns the most bytes of a message on a stream: a state, and a list of members.
func (m *Memberlist) streamLimit() int { return min(m.stateLimit(), 1<<31-1-listMax) + listMax }

// listMax is room for the members in a push/pull, at 1 KiB each.
const listMax = legacyMembersMax << 10

// openStream dials a node.
func (m *Memberlist) openStream(ctx context.Context, to Address, w wrapping, patience time.Duration) (*stream, error) {
	conn, err := m.port.dial(ctx, to, patience)
	if err != nil {
		return nil, err
	}
	s := newStream(ctx, conn, patience)
	if w == overLegacy {
		s.envelope = m.envelope(m.streamLimit())
		err = AddLabelHeaderToStream(conn, m.label)
	} else if _, err = conn.Write([]byte{byte(useJoin)}); err == nil {
		s.envelope = &legacyEnvelope{Compress: m.config.EnableCompression, Limit: m.streamLimit()}
		var proven *seal.Conn
		if proven, err = m.secure.Client(ctx, conn, noID); err == nil {
			s.conn, s.peer = proven, proven.Peer()
		}
	}
	if err != nil {
		s.close()
		if timeout := net.Error(nil); !errors.As(err, &timeout) || !timeout.Timeout() {
			err = fmt.Errorf("%w: %w", errClosed, err)
		}
		return nil, err
	}
	return s, nil
}

// serveStreams answers the streams that are not hearsay's own, until the node is shut down.
func (m *Memberlist) serveStreams() {
	reading := make(chan struct{}, readingMax)
	for in := range received(m.ctx, m.port.legacyStreams) {
		go func() {
			m.warnOf(m.serveStream(in, reading), "stream failed", "from", in.conn.RemoteAddr())
		}()
	}
}

func (m *Memberlist) serveStream(in inbound, reading chan struct{}) error {
	s := newStream(m.ctx, in.conn, m.patience())
	defer s.close()
	if in.wrapping == overLegacy && !m.dual {
		m.log.Debug("stream of memberlist's protocol refused, since that is off", "from", in.conn.RemoteAddr())
		return nil
	}
	select {
	case reading <- struct{}{}:
	case <-time.After(s.patience):
		return fmt.Errorf("%d other streams are being read", readingMax)
	}
	msg, err := m.readRequest(s, in.wrapping)
	<-reading
	switch {
	case errors.Is(err, io.EOF): // as after a check of the port
		return nil
	case err != nil && s.envelope != nil:
		return s.refuse(err)
	case err != nil:
		return err
	case msg.Type == legacyTypePushPull:
		return m.answerPushPull(s, msg, in.wrapping)
	case msg.Type == legacyTypeUser:
		if in.wrapping == overHearsay {
			s.send(&legacyMessage{Type: legacyTypeAck}) //nolint:errcheck // the sender reports it
		}
		s.close()
		if len(msg.Payload) > 0 {
			m.notify(letter{message: msg.Payload})
		}
		return nil
	case msg.Type == legacyTypePing && (msg.Member.Name == "" || msg.Member.Name == m.name):
		return s.send(&legacyMessage{Type: legacyTypeAck, Seq: msg.Seq})
	}
	return fmt.Errorf("message of type %d is not for this node", msg.Type)
}

// readRequest reads what another node has opened a stream for. It sets the envelope as soon as the
// other node could read an answer.
func (m *Memberlist) readRequest(s *stream, w wrapping) (*legacyMessage, error) {
	if w == overHearsay {
		conn, err := m.secure.Server(m.ctx, s.conn)
		if err != nil {
			return nil, err
		}
		if m.lateKey.Load() {
			return nil, errPlain
		}
		s.conn, s.envelope = conn, &legacyEnvelope{Compress: m.config.EnableCompression, Limit: m.streamLimit()}
		return s.receive()
	}
	conn, label, err := RemoveLabelHeaderFromStream(s.conn)
	if err != nil {
		return nil, err
	}
	e := m.envelope(m.streamLimit())
	if err := m.checkLabel(e, label); err != nil {
		return nil, err
	}
	s.conn, s.envelope, e.BlockLimit = conn, e, blockMax
	return s.receive()
}

// refuse tells the other node about an error, and returns it.
func (s *stream) refuse(why error) error {
	s.send(&legacyMessage{Type: legacyTypeError, Payload: []byte(why.Error())}) //nolint:errcheck // why says more
	return why
}

// checkLabel returns an error if a label that came is not that of this node. With
// [Config.SkipInboundLabelCheck] it makes the envelope take any label.
func (m *Memberlist) checkLabel(e *legacyEnvelope, label string) error {
	switch {
	case label == e.Label:
	case !m.config.SkipInboundLabelCheck:
		return fmt.Errorf("label %q, want %q", label, e.Label)
	case label != "": // without one, a layer in front of this node has removed it
		e.Label = label
	}
	return nil
}
