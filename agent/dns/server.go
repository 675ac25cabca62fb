package dns

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	miekg "github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/audit"
	"github.com/hearsay-gossip/hearsay/internal/tokens"
)

// Defaults of [Config].
const (
	DefaultDomain = "consul."
	// DefaultPacketMax is a size that passes all networks without fragmentation.
	DefaultPacketMax = 1232
)

// Config configures a server. Catalog and Name are required.
type Config struct {
	Catalog *catalog.Reader
	Name    string // of this node
	// Synced reports whether the catalogue has been read from a peer. Until then all answers are
	// failures. Nil: it has.
	Synced func() bool
	// Complete reports whether the catalogue has all that the cluster has. Until then a name without
	// records is a failure, which resolvers do not cache. Nil: it has.
	Complete func() bool
	Logger   *slog.Logger
	// Tokens has the default token, whose rights decide what answers show; nil: they show all.
	Tokens *tokens.Store
	// Audit is told of what these rights hide. It may be nil.
	Audit *audit.Log

	// Domain is the domain of the names; default "consul.". Other is a second one.
	Domain, Other string
	// Recursors are asked for all other names, one after another, "host:port". None: such names
	// are refused.
	Recursors []string
	// TTLs say how long clients may keep answers, by the name of the service. The key "prefix*"
	// stands for all names with a prefix, "*" for all others, and "node." for nodes. Default 0.
	TTLs map[string]time.Duration
	// OnlyPassing leaves out instances with warnings, too.
	OnlyPassing bool
	// PacketMax bounds answers over UDP to clients that take more than 512 bytes.
	PacketMax int
}

// nodeKey is the key in TTLs for nodes. No service has this name in DNS.
const nodeKey = "node."

func (c *Config) nodeTTL() uint32 { return uint32(c.TTLs[nodeKey] / time.Second) }

// serviceTTL returns the TTL of the exact name, else that of the longest prefix.
func (c *Config) serviceTTL(name string) uint32 {
	if len(c.TTLs) == 0 {
		return 0
	}
	if ttl, there := c.TTLs[name]; there {
		return uint32(ttl / time.Second)
	}
	for end := len(name); end >= 0; end-- {
		if ttl, there := c.TTLs[name[:end]+"*"]; there {
			return uint32(ttl / time.Second)
		}
	}
	return 0
}

// Server answers on one address, over UDP and TCP.
type Server struct {
	cfg       Config
	records   records
	turns     turns
	kept      *kept // nil: no answer is kept
	recursors recursors
	counter   *counter
	hidden    hiddenLog

	udp, tcp *miekg.Server
	addr     netip.AddrPort
	running  sync.WaitGroup
}

// Limits of a server.
const (
	// recursing bounds the questions to recursors that are not answered yet.
	recursing = 256
	// connsMax bounds the connections over TCP, and queriesMax the questions of each.
	connsMax   = 256
	queriesMax = 1024
	tcpTimeout = 5 * time.Second
	tcpIdle    = 10 * time.Second
)

// Listen opens an address, "host:port", and begins to answer. Port 0 takes a free one.
func Listen(ctx context.Context, addr string, cfg Config) (*Server, error) {
	s := newServer(cfg)
	packets, streams, err := open(ctx, addr)
	if err != nil {
		return nil, err
	}
	s.addr = packets.LocalAddr().(*net.UDPAddr).AddrPort()
	if conn, ok := packets.(*net.UDPConn); ok {
		_ = conn.SetReadBuffer(1 << 20) // room for bursts; the system may grant less
	}
	handler := miekg.HandlerFunc(s.serve)
	s.udp = &miekg.Server{PacketConn: packets, Handler: handler, UDPSize: 4096}
	s.tcp = &miekg.Server{
		Listener: &fewConns{Listener: streams, places: make(chan struct{}, connsMax), refused: &s.counter.refusedConns}, Handler: handler, MaxTCPQueries: queriesMax,
		ReadTimeout: tcpTimeout, WriteTimeout: tcpTimeout, IdleTimeout: func() time.Duration { return tcpIdle },
	}
	for _, server := range []*miekg.Server{s.udp, s.tcp} {
		started := make(chan struct{})
		server.NotifyStartedFunc = sync.OnceFunc(func() { close(started) })
		ended := make(chan error, 1)
		s.running.Go(func() {
			err := server.ActivateAndServe()
			ended <- err
			if err != nil && !errors.Is(err, net.ErrClosed) {
				s.cfg.Logger.Warn("dns server stopped", "err", err)
			}
		})
		select {
		case <-started:
		case err := <-ended:
			return nil, errors.Join(fmt.Errorf("dns: %w", err), packets.Close(), streams.Close())
		}
	}
	return s, nil
}

// open opens an address for UDP and for TCP. If the system has chosen a port that is free for only
// one of them, it tries again.
func open(ctx context.Context, addr string) (packets net.PacketConn, streams net.Listener, err error) {
	var lc net.ListenConfig
	for range 10 {
		if packets, err = lc.ListenPacket(ctx, "udp", addr); err != nil {
			return nil, nil, err
		}
		if streams, err = lc.Listen(ctx, "tcp", packets.LocalAddr().String()); err == nil {
			return packets, streams, nil
		}
		err = errors.Join(err, packets.Close())
		if !strings.HasSuffix(addr, ":0") {
			break
		}
	}
	return nil, nil, err
}

func newServer(cfg Config) *Server {
	if cfg.Logger == nil {
		cfg.Logger = slog.Default()
	}
	if cfg.Domain == "" {
		cfg.Domain = DefaultDomain
	}
	cfg.Domain = strings.ToLower(miekg.Fqdn(cfg.Domain))
	if cfg.Other != "" {
		cfg.Other = strings.ToLower(miekg.Fqdn(cfg.Other))
	}
	if cfg.PacketMax == 0 {
		cfg.PacketMax = DefaultPacketMax
	}
	s := &Server{cfg: cfg, turns: turns{seed: maphash.MakeSeed()}, counter: newCounter()}
	s.records.cfg = &s.cfg
	s.kept = &kept{records: &s.records, turns: &s.turns, asked: make(map[asked]*answers)}
	s.recursors = recursors{cfg: &s.cfg, asking: make(chan struct{}, recursing)}
	return s
}

// Addr returns where the server answers.
func (s *Server) Addr() netip.AddrPort { return s.addr }

// Close ends the server.
func (s *Server) Close() error {
	err := errors.Join(s.udp.Shutdown(), s.tcp.Shutdown())
	s.running.Wait()
	return err
}

// serve answers one question.
func (s *Server) serve(w miekg.ResponseWriter, req *miekg.Msg) {
	_, overTCP := w.RemoteAddr().(*net.TCPAddr)
	if text, err := s.answer(req, overTCP, w.RemoteAddr()); err == nil {
		_, _ = w.Write(text) // an error means that the client is gone
	}
}

// compose returns the answer to a message, and its origin if the answer may be kept.
func (s *Server) compose(req *miekg.Msg, overTCP bool, client net.Addr, t *turn, v *viewer) (*miekg.Msg, origin) {
	m := new(miekg.Msg)
	m.SetReply(req)
	m.Compress, m.RecursionAvailable = true, len(s.cfg.Recursors) > 0
	if req.Opcode != miekg.OpcodeQuery {
		m.Rcode = miekg.RcodeNotImplemented
		return m, origin{}
	}
	if len(req.Question) != 1 {
		m.Rcode = miekg.RcodeFormatError
		return m, origin{}
	}
	if !s.extend(m, req) {
		return m, origin{}
	}
	q := req.Question[0]
	switch {
	case q.Qtype == miekg.TypeAXFR || q.Qtype == miekg.TypeIXFR:
		m.Rcode = miekg.RcodeNotImplemented
		return m, origin{}
	case q.Qclass != miekg.ClassINET && q.Qclass != miekg.ClassANY:
		m.Rcode = miekg.RcodeRefused
		return m, origin{}
	}
	name := strings.ToLower(q.Name)
	domain := s.domainOf(name)
	isReverse := miekg.IsSubDomain("in-addr.arpa.", name) || miekg.IsSubDomain("ip6.arpa.", name)
	if domain == "" && !isReverse {
		return s.recursors.recurse(m, req, overTCP), origin{}
	}
	if s.cfg.Synced != nil && !s.cfg.Synced() || v.fails() {
		m.Rcode = miekg.RcodeServerFailure
		return m, origin{}
	}
	m.Authoritative = true
	var f found
	if domain != "" {
		labels := labelsOf(name)
		f = s.records.lookup(v, parse(labels[:len(labels)-miekg.CountLabel(domain)]), domain, q.Qtype)
	} else {
		domain = s.cfg.Domain
		if f = s.records.reverse(v, name, domain); !f.exists && len(s.cfg.Recursors) > 0 {
			m.Authoritative = false
			return s.recursors.recurse(m, req, overTCP), origin{}
		}
		if q.Qtype != miekg.TypePTR && q.Qtype != miekg.TypeANY {
			f.items = nil
		}
	}
	if len(f.items) == 0 && s.cfg.Complete != nil && !s.cfg.Complete() {
		m.Rcode, m.Authoritative = miekg.RcodeServerFailure, false
		return m, origin{}
	}
	if len(f.items) == 0 {
		negative(m, f.exists, domain)
		return m, origin{}
	}
	s.turns.fill(m, f.items, s.cfg.sizeOf(req, overTCP), client, t)
	return m, f.from
}

// extend adds an OPT record to the answer if the question has one. It returns false if that has an
// unknown version.
func (s *Server) extend(m, req *miekg.Msg) bool {
	asked := req.IsEdns0()
	if asked == nil {
		return true
	}
	opt := &miekg.OPT{Hdr: miekg.RR_Header{Name: ".", Rrtype: miekg.TypeOPT}}
	opt.SetUDPSize(uint16(s.cfg.PacketMax))
	m.Extra = []miekg.RR{opt}
	if asked.Version() != 0 {
		m.Rcode = miekg.RcodeBadVers
		return false
	}
	for _, o := range asked.Option {
		if subnet, ok := o.(*miekg.EDNS0_SUBNET); ok { // scope 0: the answer holds for all subnets
			opt.Option = append(opt.Option, &miekg.EDNS0_SUBNET{
				Code: subnet.Code, Family: subnet.Family, SourceNetmask: subnet.SourceNetmask, Address: subnet.Address,
			})
		}
	}
	return true
}

// domainOf returns the domain of this server that a name is in, or "".
func (s *Server) domainOf(name string) string {
	for _, d := range []string{s.cfg.Domain, s.cfg.Other} {
		if d != "" && miekg.IsSubDomain(d, name) {
			return d
		}
	}
	return ""
}

// fewConns is a listener that limits the open connections. It closes further ones at once.
type fewConns struct {
	net.Listener
	places  chan struct{}
	refused *atomic.Uint64
}

// Accept implements net.Listener.
func (l *fewConns) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		select {
		case l.places <- struct{}{}:
			return &placedConn{Conn: conn, leave: sync.OnceFunc(func() { <-l.places })}, nil
		default:
			l.refused.Add(1)
			_ = conn.Close() // nothing was sent or read
		}
	}
}

type placedConn struct {
	net.Conn
	leave func()
}

// Close implements net.Conn.
func (c *placedConn) Close() error {
	defer c.leave()
	return c.Conn.Close()
}
