package seal

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// HandshakeTimeout is how long a handshake may take: ten round trips around the world over
// a lossy path. A stranger that sends nothing holds a connection for no longer.
const HandshakeTimeout = 5 * time.Second

// alpn keeps our TLS apart from any other protocol's on a port opened by
// mistake (RFC 7301).
const alpn = "hearsay/1"

// alpnProgram marks a stream that carries a program's own bytes in place of gossip.
const alpnProgram = "hearsay-conn/1"

// certificateMax bounds a peer's certificate. Ours has about 200 bytes.
const certificateMax = 1024

// StreamConfig says how [Streams] are made.
type StreamConfig struct {
	// Identity is this node's key. Required.
	Identity *Identity
	// Ring holds the cluster's ID and keys. Required; insecure streams use only
	// the ID.
	Ring *Ring
	// Insecure opens plain TCP streams, on which each side only states its ID.
	Insecure bool
	// Refuse is as [Config].Refuse, for both ends of a stream.
	Refuse func(peer member.NodeID, proven KeyID) bool
}

// Streams turns connections into streams on which both sides have proven who they are: by TLS 1.3
// (RFC 8446) with their node keys, and then by a proof that they hold a ring key, which is valid
// on that connection alone. It is safe for concurrent use.
type Streams struct {
	identity *Identity
	insecure bool
	refuse   func(member.NodeID, KeyID) bool
	ring     atomic.Pointer[Ring]
	client   *tls.Config
	program  *tls.Config // client, for [Streams.ProgramClient]
	server   *tls.Config
	common   *commonKeys
	lacked   atomic.Pointer[denial] // the last that has named a key which the ring lacks
	receive  atomic.Pointer[KeyHandler]
	returns  atomic.Pointer[Returns]
}

// Conn is a proven stream.
type Conn struct {
	net.Conn
	peer       member.NodeID
	key        *KeyID // nil on an insecure stream
	forProgram bool
}

// ForProgram reports whether the stream was opened by [Streams.ProgramClient].
func (c *Conn) ForProgram() bool { return c.forProgram }

// Key returns the ring key that the peer has proven, or false on an insecure stream. The owner of the
// stream must stop using it when that key is removed from the ring.
func (c *Conn) Key() (KeyID, bool) {
	if c.key == nil {
		return KeyID{}, false
	}
	return *c.key, true
}

// Peer returns the node at the other end. On an insecure stream it is only what
// that end says.
func (c *Conn) Peer() member.NodeID { return c.peer }

// NewStreams mints the node's certificate, which is kept in memory alone, and
// returns every problem of the configuration at once, each an [ErrConfig].
func NewStreams(cfg StreamConfig) (*Streams, error) {
	if err := (Config{Identity: cfg.Identity, Ring: cfg.Ring, Insecure: cfg.Insecure}).validate(); err != nil {
		return nil, err
	}
	s := &Streams{identity: cfg.Identity, insecure: cfg.Insecure, refuse: cfg.Refuse, common: new(commonKeys)}
	if s.refuse == nil {
		s.refuse = func(member.NodeID, KeyID) bool { return false }
	}
	s.ring.Store(cfg.Ring)
	if s.insecure {
		return s, nil
	}
	certificate, err := selfSigned(cfg.Identity)
	if err != nil {
		return nil, fmt.Errorf("mint node certificate: %w", err)
	}
	// The key exchange is the library's default, hybrid post-quantum. Streams carry ring keys, and
	// an attacker could record a stream and decrypt it years later.
	s.client = &tls.Config{
		MinVersion:             tls.VersionTLS13,
		Certificates:           []tls.Certificate{certificate},
		NextProtos:             []string{alpn},
		SessionTicketsDisabled: true,
		// Nodes agree on the first. Without a list, a client would also generate a P-384 key for
		// each handshake, and keep a table of 250 kB for that.
		CurvePreferences: []tls.CurveID{
			tls.X25519MLKEM768, tls.SecP256r1MLKEM768, tls.SecP384r1MLKEM1024, tls.X25519, tls.CurveP256, tls.CurveP384,
		},
		// No authority is asked: checkNode makes sure that the certificate is that of a
		// node. Which node it is, and whether it is allowed, is checked afterwards.
		InsecureSkipVerify: true,
		VerifyConnection:   checkNode,
	}
	s.server = s.client.Clone()
	s.server.ClientAuth = tls.RequireAnyClientCert
	s.server.NextProtos = []string{alpn, alpnKeys, alpnProgram}
	s.program = s.client.Clone()
	s.program.NextProtos = []string{alpnProgram}
	return s, nil
}

// SetRing makes later handshakes use another ring of the same cluster.
func (s *Streams) SetRing(ring *Ring) error {
	if err := checkNext(ring, s.ring.Load(), s.insecure); err != nil {
		return err
	}
	s.ring.Store(ring)
	s.common.forget()
	s.lacked.Store(nil)
	return nil
}

// Lacked returns the ID of a key that another node of this cluster uses and this ring lacks. It is
// from the last handshake that failed for that reason. The result is false if none has failed since
// the ring was set.
func (s *Streams) Lacked() (KeyID, bool) {
	// A handshake that began with an earlier ring may have failed after another one had brought the key.
	if r := s.lacked.Load(); r != nil && s.ring.Load().find(r.key) == nil {
		return r.key, true
	}
	return KeyID{}, false
}

// denial is the response of a server that has not accepted this node.
type denial struct {
	by   member.NodeID
	key  KeyID  // that it has named
	note []byte // see [Returns]; nil if there was none
}

// selfSigned makes a certificate with the key of the node. It is valid at any time, so that nodes
// with wrong clocks can talk to each other.
func selfSigned(i *Identity) (tls.Certificate, error) {
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1),
		Subject:      pkix.Name{CommonName: i.ID().String()},
		NotBefore:    time.Unix(0, 0),
		NotAfter:     time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC), // "No end": RFC 5280, 4.1.2.5
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, i.Public(), i.key)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: i.key}, nil
}

// errNotNode: the other end of a TLS connection is no node of ours.
var errNotNode = errors.New("not a node certificate")

// checkNode refuses anything but one Ed25519 certificate, before its signature
// costs a verification. That the peer holds the key is proven by TLS itself.
func checkNode(state tls.ConnectionState) error {
	certs := state.PeerCertificates
	if len(certs) != 1 || len(certs[0].Raw) > certificateMax || certs[0].PublicKeyAlgorithm != x509.Ed25519 {
		return errNotNode
	}
	if p := state.NegotiatedProtocol; p != alpn && p != alpnKeys && p != alpnProgram {
		return errNotNode
	}
	return nil
}

// Client makes a proven stream of a connection that this node opened, to the
// node want, or to any member when want is zero. Errors carry a [Reason];
// WrongReceiver means that another member answered. The connection is closed on
// error, and belongs to the returned stream otherwise. It takes
// [HandshakeTimeout] at most, less if the context ends.
func (s *Streams) Client(ctx context.Context, conn net.Conn, want member.NodeID) (*Conn, error) {
	return s.open(ctx, conn, want, s.client, helloMagic)
}

// ProgramClient is [Streams.Client] for a stream that carries a program's own bytes in place of gossip.
// The server learns that from [Conn.ForProgram].
func (s *Streams) ProgramClient(ctx context.Context, conn net.Conn, want member.NodeID) (*Conn, error) {
	return s.open(ctx, conn, want, s.program, helloProgram)
}

// open runs the client's side with a TLS configuration, or with the magic of a hello if streams are insecure.
func (s *Streams) open(ctx context.Context, conn net.Conn, want member.NodeID, cfg *tls.Config, magic string) (*Conn, error) {
	return s.handshake(ctx, conn, func() (*Conn, error) {
		proven, err := s.call(conn, cfg, magic)
		if err != nil {
			return nil, err
		}
		if !want.IsZero() && proven.peer != want {
			return nil, fmt.Errorf("%w: called %s, reached %s", WrongReceiver, want, proven.peer)
		}
		return proven, nil
	})
}

// Server makes a proven stream of a connection that this node accepted; see
// [Streams.Client].
func (s *Streams) Server(ctx context.Context, conn net.Conn) (*Conn, error) {
	return s.handshake(ctx, conn, func() (*Conn, error) { return s.answer(conn) })
}

// handshake runs one side with the time limit, and gives errors their reason.
func (s *Streams) handshake(ctx context.Context, conn net.Conn, run func() (*Conn, error)) (*Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, HandshakeTimeout)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })
	proven, err := run()
	if !stop() && err == nil {
		err = ctx.Err() // the deadline may already be set: the stream is lost
	}
	if err == nil {
		return proven, nil
	}
	_ = conn.Close() // the error at hand says more than one from closing
	if errors.Is(err, ErrDelivery) {
		return nil, err
	}
	if ended := ctx.Err(); ended != nil {
		return nil, fmt.Errorf("stream handshake: %w: %w", StreamTimeout, ended)
	}
	return nil, fmt.Errorf("stream handshake: %w", reasoned(err))
}

// reasoned adds the reason to an error that has none.
func reasoned(err error) error {
	var record tls.RecordHeaderError
	_, has := ReasonOf(err)
	switch {
	case has:
		return err
	case errors.As(err, &record):
		return fmt.Errorf("%w: %w", BadMagic, err)
	case errors.Is(err, os.ErrDeadlineExceeded):
		return fmt.Errorf("%w: %w", StreamTimeout, err)
	case errors.Is(err, io.ErrUnexpectedEOF):
		return fmt.Errorf("%w: %w", Malformed, err)
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrClosedPipe):
		return fmt.Errorf("%w: %w", StreamClosed, err)
	}
	var broken *net.OpError
	if errors.As(err, &broken) && broken.Op != "remote error" && broken.Op != "local error" {
		return fmt.Errorf("%w: %w", StreamClosed, err)
	}
	return fmt.Errorf("%w: %w", AuthFail, err)
}

// call is the client's side. The client speaks first in each step, so a server shows a
// stranger nothing but its certificate.
func (s *Streams) call(conn net.Conn, cfg *tls.Config, magic string) (*Conn, error) {
	if s.insecure {
		if err := s.sendHello(conn, magic); err != nil {
			return nil, err
		}
		return s.readHello(conn)
	}
	secure := tls.Client(conn, cfg)
	channel, peer, err := establish(secure)
	if err != nil {
		return nil, err
	}
	ring := s.ring.Load()
	mine := s.common.with(peer, ring).proof(ring.cluster, roleClient, channel)
	if _, err := secure.Write(mine[:]); err != nil {
		return nil, err
	}
	theirs, err := readProof(secure, ring, roleServer, channel)
	if _, judged := ReasonOf(err); judged && theirs.withheld() && ClusterID(theirs[1:]) == ring.cluster {
		offered, note := readOffer(secure, ring.cluster)
		r := &denial{by: peer, key: theirs.key(), note: note}
		err = s.refused(r, ring, mine.key())
		s.takeOffer(r, offered)
	}
	if err != nil {
		return nil, err
	}
	if s.refuse(peer, theirs.key()) {
		return nil, fmt.Errorf("%w: this node refuses %s", Expelled, peer.Short())
	}
	return provenBy(secure, peer, theirs.key()), nil
}

// refused returns why a node did not accept our proof. If it named another key that we have, the next
// proof for it is made with that.
func (s *Streams) refused(r *denial, ring *Ring, ours KeyID) error {
	switch {
	case r.key == ours:
		return fmt.Errorf("%w: %s has the same ring key, and refuses this node", Expelled, r.by.Short())
	case ring.find(r.key) != nil:
		s.common.note(r.by, r.key)
		return fmt.Errorf("%w: %s lacks key %s, and is asked again with %s", UnknownKey, r.by.Short(), ours, r.key)
	}
	s.lacked.Store(r)
	return fmt.Errorf("%w: %s uses ring key %s, which this node lacks", UnknownKey, r.by.Short(), r.key)
}

// answer is the server's side. A client whose proof fails gets no proof from the server. It gets
// only the IDs of the server's cluster and primary key, so that its operator sees the reason, unless
// [Returns] has more for it. An expelled client gets the ID of the key that it has proven.
func (s *Streams) answer(conn net.Conn) (*Conn, error) {
	if s.insecure {
		proven, err := s.readHello(conn)
		if r, _ := ReasonOf(err); err != nil && r != WrongCluster {
			return nil, err
		}
		magic := helloMagic
		if err == nil && proven.forProgram {
			magic = helloProgram
		}
		return proven, errors.Join(err, s.sendHello(conn, magic))
	}
	secure := tls.Server(conn, s.server)
	channel, peer, err := establish(secure)
	if err != nil {
		return nil, err
	}
	if secure.ConnectionState().NegotiatedProtocol == alpnKeys {
		return nil, s.takeKeys(secure, channel, peer)
	}
	ring := s.ring.Load()
	theirs, refused := readProof(secure, ring, roleClient, channel)
	if _, judged := ReasonOf(refused); refused != nil && !judged {
		return nil, refused
	}
	key := ring.primary()
	if refused == nil { // the client has this one for certain
		key = ring.find(theirs.key())
		if s.refuse(peer, key.id) {
			refused = Expelled
		}
	}
	mine := key.proof(ring.cluster, roleServer, channel)
	if refused != nil {
		mine.withhold()
	}
	text := mine[:]
	if errors.Is(refused, UnknownKey) || errors.Is(refused, Expelled) {
		text = s.appendOffer(text, ring, peer)
	}
	if _, err := secure.Write(text); err != nil || refused != nil {
		return nil, errors.Join(refused, err)
	}
	return provenBy(secure, peer, theirs.key()), nil
}

func provenBy(secure *tls.Conn, peer member.NodeID, key KeyID) *Conn {
	return &Conn{Conn: secure, peer: peer, key: &key, forProgram: secure.ConnectionState().NegotiatedProtocol == alpnProgram}
}

// channelSize is the length of a channel's exported secret: a whole SHA-256.
const channelSize = 32

// establish runs the TLS handshake. It returns a secret that is unique to this channel, as RFC
// 9266 does but with another label, and the node at the other end.
func establish(secure *tls.Conn) (channel []byte, peer member.NodeID, err error) {
	if err := secure.Handshake(); err != nil {
		return nil, member.NodeID{}, err
	}
	state := secure.ConnectionState()
	channel, err = state.ExportKeyingMaterial("EXPORTER-hearsay-ring", nil, channelSize)
	if err != nil {
		return nil, member.NodeID{}, err
	}
	return channel, IDOf(state.PeerCertificates[0].PublicKey.(ed25519.PublicKey)), nil
}
