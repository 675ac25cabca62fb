package udp

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/hearsay-gossip/hearsay/internal/transport/transporttest"
	"github.com/hearsay-gossip/hearsay/transport"
)

// opener opens a transport that the test closes.
type opener func(t testing.TB, bind string) *Transport

// listenPortable opens a transport that sends only through package net, as other systems do.
func listenPortable(t testing.TB, bind string) *Transport {
	tr := listen(t, bind)
	tr.prompt = nil
	return tr
}

func onBothPaths(t *testing.T, test func(*testing.T, opener)) {
	t.Run("prompt", func(t *testing.T) { test(t, listen) })
	t.Run("portable", func(t *testing.T) { test(t, listenPortable) })
}

func needIPv6(t *testing.T) {
	probe, err := net.Listen("tcp", "[::1]:0")
	if err != nil {
		t.Skipf("no IPv6 here: %v", err)
	}
	_ = probe.Close()
}

// isolate moves the test's goroutine into a new network namespace, which ends with its thread.
func isolate(t *testing.T) {
	runtime.LockOSThread()
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Skipf("no network namespace here: %v", err)
	}
	configure(t, "ip link set lo up")
}

// configure runs a command of iproute2 in the namespace of [isolate]. It skips the test only if the program is
// missing or lacks the right.
func configure(t *testing.T, command string) {
	t.Helper()
	words := strings.Fields(command)
	cmd := exec.CommandContext(t.Context(), words[0], words[1:]...)
	cmd.Env = append(os.Environ(), "LC_ALL=C")
	out, err := cmd.CombinedOutput()
	if errors.Is(err, exec.ErrNotFound) || strings.Contains(string(out), "Operation not permitted") {
		t.Skipf("%s: %v: %s", command, err, out)
	}
	if err != nil {
		t.Fatalf("%s: %v: %s", command, err, out)
	}
}

// carry sends a datagram to an IP address of a transport, and returns the sender that this reports.
func carry(t *testing.T, from, to *Transport, ip string) netip.AddrPort {
	t.Helper()
	if err := from.Send(netip.AddrPortFrom(netip.MustParseAddr(ip), to.Addr().Port()), []byte("hello")); err != nil {
		t.Fatal(err)
	}
	// If the datagram is lost, this fails one test, where a hang would stop all tests of the package.
	defer time.AfterFunc(time.Minute, func() { _ = to.Close() }).Stop()
	buf := make([]byte, 10)
	n, sender, err := to.Receive(buf)
	if err != nil || string(buf[:n]) != "hello" {
		t.Fatalf("Receive = %q, %v", buf[:n], err)
	}
	return sender
}

// TestConformance covers the path of promptSender.
func TestThePortablePathConforms(t *testing.T) {
	for _, bind := range []string{"127.0.0.1:0", "[::1]:0"} {
		t.Run(bind, func(t *testing.T) {
			if bind == "[::1]:0" {
				needIPv6(t)
			}
			transporttest.Run(t, func(t *testing.T) (a, b transport.Transport) {
				return listenPortable(t, bind), listenPortable(t, bind)
			})
		})
	}
}

func TestSendSetsNoDeadlineWhileTheBufferHasRoom(t *testing.T) {
	tr := listen(t, "127.0.0.1:0")
	carry(t, tr, tr, "127.0.0.1")
	if tr.patience.renewed.Load() != 0 {
		t.Error("a deadline was set, whose timer will wake the process")
	}
}

func TestADualStackSocketAlternatesBetweenFamilies(t *testing.T) {
	needIPv6(t)
	onBothPaths(t, func(t *testing.T, open opener) {
		both := open(t, ":0")
		for _, bind := range []string{"[::1]:0", "127.0.0.1:0", "[::1]:0"} {
			other := open(t, bind)
			ip := other.Addr().Addr()
			if got := carry(t, other, both, ip.String()); got != other.Addr() {
				t.Errorf("received from %v, want %v", got, other.Addr())
			}
			if got, want := carry(t, both, other, ip.String()), netip.AddrPortFrom(ip, both.Addr().Port()); got != want {
				t.Errorf("sent from %v, want %v", got, want)
			}
		}
	})
}

func TestAnIPv4SocketRefusesAnIPv6Address(t *testing.T) {
	onBothPaths(t, func(t *testing.T, open opener) {
		err := open(t, "127.0.0.1:0").Send(netip.MustParseAddrPort("[::1]:9"), []byte("x"))
		if _, ok := errors.AsType[*net.OpError](err); !ok {
			t.Errorf("Send = %v, want a *net.OpError", err)
		}
	})
}

func TestALinkLocalSenderHasItsZoneAndCanBeAnswered(t *testing.T) {
	onBothPaths(t, func(t *testing.T, open opener) {
		isolate(t)
		configure(t, "ip address add fe80::1/64 dev lo nodad")
		// The kernel adds the route to a new address in the background, and drops datagrams to it until then.
		configure(t, "ip route add local fe80::1 dev lo metric 1024")
		a, b := open(t, "[::]:0"), open(t, "[::]:0")
		for _, ip := range []string{"fe80::1%lo", "::1", "fe80::1%lo"} {
			from := carry(t, a, b, ip)
			if want := netip.AddrPortFrom(netip.MustParseAddr(ip), a.Addr().Port()); from != want {
				t.Fatalf("received from %v, want %v", from, want)
			}
			carry(t, b, a, from.Addr().String())
		}
	})
}

func TestSendReportsAMissingRoute(t *testing.T) {
	onBothPaths(t, func(t *testing.T, open opener) {
		isolate(t)
		tr := open(t, "0.0.0.0:0")
		err := tr.Send(peer, []byte("x"))
		if op, ok := errors.AsType[*net.OpError](err); !ok || op.Addr.String() != peer.String() || !errors.Is(err, unix.ENETUNREACH) {
			t.Errorf("Send = %v, want ENETUNREACH with the address", err)
		}
		if got := tr.Stats().SendErrors; got != 1 {
			t.Errorf("SendErrors = %d, want 1", got)
		}
	})
}

func TestErrorsNameTheNetworkOfTheSocket(t *testing.T) {
	onBothPaths(t, func(t *testing.T, open opener) {
		isolate(t)
		for bind, want := range map[string]string{"0.0.0.0:0": "udp4", ":0": "udp"} {
			err := open(t, bind).Send(peer, []byte("x"))
			if op, ok := errors.AsType[*net.OpError](err); !ok || op.Net != want {
				t.Errorf("bound to %s: Send = %v, want an error of %s", bind, err, want)
			}
		}
	})
}

func TestSendGivesUpOnAFullBufferAndRecovers(t *testing.T) {
	onBothPaths(t, func(t *testing.T, open opener) {
		isolate(t)
		configure(t, "tc qdisc add dev lo root tbf rate 8bit burst 2000 limit 100000000") // what waits here counts for the socket
		tr, sink, packet := open(t, "127.0.0.1:0"), open(t, "127.0.0.1:0"), make([]byte, 1232)
		var err error
		for sent := 0; err == nil && sent < 10_000; sent++ {
			err = tr.Send(sink.Addr(), packet)
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("Send = %v, want the end of the deadline", err)
		}
		configure(t, "tc qdisc del dev lo root")
		carry(t, tr, tr, "127.0.0.1")
	})
}

func TestCloseEndsReadsAndSendsInProgress(t *testing.T) {
	onBothPaths(t, func(t *testing.T, open opener) {
		for round := range 20 {
			tr := open(t, "127.0.0.1:0")
			untilClosed := func(call func() error) {
				err := call()
				for err == nil {
					err = call()
				}
				if !errors.Is(err, net.ErrClosed) {
					t.Errorf("a call ended with %v, want net.ErrClosed", err)
				}
			}
			var calls sync.WaitGroup
			reading := make(chan struct{})
			received := sync.OnceFunc(func() { close(reading) })
			calls.Go(func() {
				buf := make([]byte, 10)
				untilClosed(func() error {
					_, _, err := tr.Receive(buf)
					received()
					return err
				})
			})
			send := func() error { return tr.Send(tr.Addr(), []byte("x")) }
			if err := send(); err != nil {
				t.Fatal(err)
			}
			for range round % 3 { // without senders, the read waits
				calls.Go(func() { untilClosed(send) })
			}
			<-reading
			if err := tr.Close(); err != nil {
				t.Error(err)
			}
			calls.Wait()
		}
	})
}

// A link-local address needs its zone, which only package net resolves.
func TestAnAddressWithAZoneIsLeftToPackageNet(t *testing.T) {
	needIPv6(t)
	tr := listen(t, "[::1]:0")
	to := netip.AddrPortFrom(netip.IPv6Loopback().WithZone("lo"), uint16(tr.prompt.local.Port))
	if done, err := tr.prompt.try(to, []byte("x")); done {
		t.Errorf("the datagram was sent without its zone: %v", err)
	}
}
