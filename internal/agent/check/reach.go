package check

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/sockets"
	"github.com/hearsay-gossip/hearsay/internal/base/errno"
	"github.com/hearsay-gossip/hearsay/internal/base/tlsfiles"
)

// errNetwork is returned for an address that checks may not reach.
var errNetwork = errors.New("checks may not reach this address; see check-networks")

// allows reports whether checks may reach an address.
func (r *Runner) allows(a netip.Addr) bool {
	switch a = a.Unmap().WithZone(""); a { // no address means this host
	case netip.IPv4Unspecified():
		a = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	case netip.IPv6Unspecified():
		a = netip.IPv6Loopback()
	}
	if len(r.cfg.Networks) == 0 {
		return !a.IsLinkLocalUnicast() && !a.IsMulticast()
	}
	return slices.ContainsFunc(r.cfg.Networks, func(p netip.Prefix) bool { return p.Contains(a) })
}

// dialer returns a dialer that refuses addresses that checks may not reach. It checks the address
// after a name was resolved, so no name server can get around it.
func (r *Runner) dialer() *net.Dialer {
	return &net.Dialer{Control: func(_, address string, _ syscall.RawConn) error {
		if strings.HasPrefix(address, ":") {
			address = "0.0.0.0" + address
		}
		to, err := netip.ParseAddrPort(address)
		if err == nil && !r.allows(to.Addr()) {
			err = fmt.Errorf("%s: %w", to.Addr(), errNetwork)
		}
		return err
	}}
}

// checkCurves returns the key exchanges that checks offer. They are those that crypto/tls offers by default. But unless they
// are listed, it computes a P-384 key for each handshake, in case the server lacks X25519MLKEM768. With the list, that fallback
// is the X25519 key that the hybrid has anyway. A server that accepts neither asks for another key, which takes a round trip.
//
// A list would override the GODEBUG settings with which operators work around broken servers, so there is none beside those.
func checkCurves() []tls.CurveID {
	debug := os.Getenv("GODEBUG")
	if strings.Contains(debug, "mlkem=") || strings.Contains(debug, "tlsdemote256ecc=") {
		return nil
	}
	return []tls.CurveID{tls.X25519MLKEM768, tls.SecP256r1MLKEM768, tls.SecP384r1MLKEM1024, tls.X25519, tls.CurveP256, tls.CurveP384, tls.CurveP521}
}

// tlsDialer returns a dialer for one run of a check that may use TLS.
func (r *Runner) tlsDialer(d *catalog.Definition) *tlsfiles.Dialer {
	config := func() *tls.Config {
		cfg := new(tls.Config)
		if r.cfg.TLS != nil {
			cfg = r.cfg.TLS()
		}
		cfg.ServerName, cfg.InsecureSkipVerify = d.TLSServerName, d.TLSSkipVerify
		cfg.CurvePreferences = checkCurves()
		return cfg
	}
	// net/http goes on dialing when its request has ended, so a handshake needs a limit of its own.
	return &tlsfiles.Dialer{
		Dial: sockets.Dial(r.network, r.dialer()), Config: config, Timeout: cmp.Or(d.Timeout, askTimeout),
		Settings: tlsfiles.Settings{CA: "check-ca", Cert: "check-cert"},
	}
}

// askTCP passes if a connection can be opened, and secured if that is asked for.
// In TLS 1.3 a server rejects a client certificate only after the handshake, so the check passes even then.
func (r *Runner) askTCP(ctx context.Context, d *catalog.Definition) result {
	if d.TCPUseTLS {
		conn, err := r.tlsDialer(d).Connect(ctx, d.TCP)
		if err != nil {
			return critical("TLS with %s: %v", d.TCP, plainly(err))
		}
		defer conn.Close()
		return passing("TLS with %s: success", d.TCP)
	}
	conn, err := r.dialer().DialContext(ctx, "tcp", d.TCP)
	if err != nil {
		return critical("TCP connect %s: %v", d.TCP, plainly(err))
	}
	defer conn.Close()
	return passing("TCP connect %s: success", d.TCP)
}

// askUDP sends an empty datagram. It passes if there is an answer, and also if there is none: only a
// host that refuses the port is sure to be without the service.
func (r *Runner) askUDP(ctx context.Context, d *catalog.Definition) result {
	conn, err := r.dialer().DialContext(ctx, "udp", d.UDP)
	if err != nil {
		return critical("UDP %s: %v", d.UDP, plainly(err))
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Now()) }) // fails only if conn is closed
	defer stop()
	errOption := reportRefusals(conn.(*net.UDPConn))
	switch err := exchange(conn); {
	case err == nil, errno.Is(err, syscall.EMSGSIZE): // Windows fails if the answer is longer than the buffer
		return passing("UDP %s: answered", d.UDP)
	case !errors.Is(err, os.ErrDeadlineExceeded):
		return critical("UDP %s: %v", d.UDP, plainly(err))
	case errOption != nil || !seesRefusals():
		return result{catalog.Warning, "UDP " + d.UDP + ": no answer, and this host cannot tell whether the port is closed"}
	}
	return passing("UDP %s: no answer, but not refused", d.UDP)
}

// exchange sends an empty datagram, and waits for any answer.
func exchange(conn net.Conn) error {
	if _, err := conn.Write(nil); err != nil {
		return err
	}
	_, err := conn.Read(make([]byte, 1))
	return err
}

// plainly returns the cause of a network error, without the operation and the address, which
// readers know.
func plainly(err error) error {
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded) {
		return errors.New("timed out")
	}
	if handshake, is := errors.AsType[*tlsfiles.HandshakeError](err); is {
		return handshake
	}
	if op, is := errors.AsType[*net.OpError](err); is {
		return op.Err
	}
	return err
}
