package api

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/nettest"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

func listenOn(t testing.TB, n *Node, name string) net.Listener {
	t.Helper()
	listener, err := n.Listen(name)
	if err != nil {
		t.Fatal(err)
	}
	return listener
}

// connectNodes returns the two ends of a new connection.
func connectNodes(t testing.TB, from, to *Node) (near, far net.Conn) {
	t.Helper()
	listener := listenOn(t, to, "pair")
	defer listener.Close()
	near, err := from.Dial(t.Context(), to.Self().ID, "pair")
	if err != nil {
		t.Fatal(err)
	}
	if far, err = listener.Accept(); err != nil {
		t.Fatal(err)
	}
	return near, far
}

// carries checks that some text gets from one end to the other.
func carries(t *testing.T, from, to net.Conn, text string) {
	t.Helper()
	got := make([]byte, len(text))
	_, err := io.WriteString(from, text)
	if err == nil {
		_, err = io.ReadFull(to, got)
	}
	if err != nil || string(got) != text {
		t.Errorf("sent %q, got %q and %v", text, got, err)
	}
}

// blockedCalls reads and writes until both fail, and returns a function that waits for their errors. The peer must not read.
func blockedCalls(conn net.Conn) (wait func() (read, write error)) {
	var errRead, errWrite error
	var calls sync.WaitGroup
	calls.Go(func() { _, errRead = conn.Read(make([]byte, 1)) })
	calls.Go(func() { _, errWrite = conn.Write(make([]byte, 5<<20)) })
	synctest.Wait()
	return func() (error, error) {
		calls.Wait()
		return errRead, errWrite
	}
}

func withoutKeys(_ int, c *Config) { c.Ring, c.Insecure = nil, true }

func TestConnectionsPassNettest(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	for _, insecure := range []bool{false, true} {
		t.Run(fmt.Sprint("insecure=", insecure), func(t *testing.T) {
			nodes := sockets(t, 2, func(c *Config) {
				if insecure {
					withoutKeys(0, c)
				}
			})
			nettest.TestConn(t, func() (c1, c2 net.Conn, stop func(), err error) {
				c1, c2 = connectNodes(t, nodes[0], nodes[1])
				return c1, c2, func() { _, _ = c1.Close(), c2.Close() }, nil
			})
		})
	}
}

func TestBothEndsOfAConnectionKnowTheirPeer(t *testing.T) {
	for _, config := range []func(int, *Config){nil, withoutKeys} {
		synctest.Test(t, func(t *testing.T) {
			c := hearsaytest.New(t, hearsaytest.Options{Nodes: 2, Config: config})
			for to := range 2 { // a node may dial itself
				near, far := connectNodes(t, c.Node(0), c.Node(to))
				dialer := Addr{ID: c.Node(0).Self().ID, Name: "n0", Listener: "pair"}
				acceptor := Addr{ID: c.Node(to).Self().ID, Name: fmt.Sprint("n", to), Listener: "pair"}
				got := [4]net.Addr{near.LocalAddr(), near.RemoteAddr(), far.LocalAddr(), far.RemoteAddr()}
				if want := [4]net.Addr{dialer, acceptor, acceptor, dialer}; got != want {
					t.Errorf("the addresses are %v, want %v", got, want)
				}
				time.Sleep(time.Minute)
				carries(t, near, far, "ping")
				carries(t, far, near, "pong")
			}
		})
	}
}

func TestListenAndDialSayWhyTheyFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 3})
		n, long := c.Node(0), strings.Repeat("x", 512)
		listener := listenOn(t, c.Node(1), long)
		dial := func(to member.NodeID, name string) error { return errorOf(n.Dial(t.Context(), to, name)) }
		expect := func(err, want error) {
			t.Helper()
			if !errors.Is(err, want) {
				t.Errorf("got %v, want %v", err, want)
			}
		}
		peer := c.Node(1).Self().ID
		for _, name := range []string{"", long, long + "x"} {
			expect(errorOf(c.Node(1).Listen(name)), ErrListenerName)
		}
		expect(dial(peer, ""), ErrListenerName)
		expect(dial(peer, "other"), ErrNotListening)
		expect(dial(identity(9).ID(), long), ErrUnknownMember)
		expect(c.Stop(2), nil)
		expect(dial(c.Node(2).Self().ID, long), ErrGone)

		waiting, err := n.Dial(t.Context(), peer, long)
		mustSucceed(t, err, listener.Close())
		expect(errorOf(waiting.Read(make([]byte, 1))), io.ErrUnexpectedEOF)
		expect(errorOf(listener.Accept()), net.ErrClosed)
		expect(dial(peer, long), ErrNotListening)

		listener = listenOn(t, n, long)
		expect(errorOf(n.Leave(t.Context())), nil)
		expect(dial(peer, long), ErrLeft)
		expect(n.Close(), nil)
		expect(dial(peer, long), ErrClosed)
		expect(errorOf(listener.Accept()), net.ErrClosed)
		expect(errorOf(n.Listen("api")), ErrClosed)
	})
}

func TestAConnectionEndsWithItsPeer(t *testing.T) {
	testsize.Medium(t)
	for name, tt := range map[string]struct {
		nodes int
		fail  func(*hearsaytest.Cluster)
	}{
		"leaves and stays open": {3, func(c *hearsaytest.Cluster) { _, _ = c.Node(1).Leave(context.Background()) }},
		"falls silent":          {3, func(c *hearsaytest.Cluster) { c.Partition([]int{1}) }},
		"is one of a pair":      {2, func(c *hearsaytest.Cluster) { c.Partition([]int{1}) }},
		"is with the majority":  {3, func(c *hearsaytest.Cluster) { c.Partition([]int{0}) }},
		"restarts unnoticed": {3, func(c *hearsaytest.Cluster) {
			c.CutLink(0, 1) // so the end of its socket does not arrive
			c.Crash(1)
			c.Start(1)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := hearsaytest.New(t, hearsaytest.Options{Nodes: tt.nodes, Disks: true})
				near, _ := connectNodes(t, c.Node(0), c.Node(1))
				peer, wait := c.Node(1).Self(), blockedCalls(near)
				tt.fail(c)
				c.Await("the peer to be gone", func() bool {
					m, _ := c.Node(0).LookupID(peer.ID)
					return !m.Live() || m.Unreachable || m.Epoch != peer.Epoch
				})
				defer time.AfterFunc(time.Second, func() { _ = near.Close() }).Stop()
				if read, write := wait(); !errors.Is(read, ErrGone) || !errors.Is(write, ErrGone) {
					t.Errorf("Read: %v, Write: %v", read, write)
				}
			})
		})
	}
}

func TestASlowReaderGetsAllThatItsPeerWroteAndLearnsWhetherThatWasAll(t *testing.T) {
	for name, tt := range map[string]struct {
		end  func(*hearsaytest.Cluster, net.Conn)
		want error
	}{
		"close":          {func(_ *hearsaytest.Cluster, conn net.Conn) { _ = conn.Close() }, nil},
		"close and stop": {func(c *hearsaytest.Cluster, conn net.Conn) { _, _ = conn.Close(), c.Stop(1) }, nil},
		"stop":           {func(c *hearsaytest.Cluster, _ net.Conn) { _ = c.Stop(1) }, ErrGone},
		"crash":          {func(c *hearsaytest.Cluster, _ net.Conn) { c.Crash(1) }, ErrGone},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := hearsaytest.New(t, hearsaytest.Options{Nodes: 3})
				near, far := connectNodes(t, c.Node(0), c.Node(1))
				sent := bytes.Repeat([]byte("0123456789abcdef"), 1<<18) // it fills the stream, so the end has to wait
				mustSucceed(t, errorOf(far.Write(sent)))
				tt.end(c, far)
				time.Sleep(time.Minute)
				if got, err := io.ReadAll(near); !bytes.Equal(got, sent) || !errors.Is(err, tt.want) {
					t.Errorf("got %d of %d bytes and %v, want %v", len(got), len(sent), err, tt.want)
				}
			})
		})
	}
}

func TestAWriteThatTimesOutDeliversExactlyWhatItCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 2})
		near, far := connectNodes(t, c.Node(0), c.Node(1))
		var written int
		for range 2 { // the second one waits for the rest of the first
			began := time.Now()
			mustSucceed(t, near.SetWriteDeadline(began.Add(time.Second)))
			n, err := near.Write(make([]byte, 5<<20))
			if !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(began) != time.Second {
				t.Fatalf("got %v after %v", err, time.Since(began))
			}
			written += n
		}
		mustSucceed(t, far.SetReadDeadline(time.Now().Add(time.Second)), near.SetWriteDeadline(time.Time{}))
		if n, _ := io.Copy(io.Discard, far); int(n) != written {
			t.Errorf("%d bytes were written, and %d have arrived", written, n)
		}
		mustSucceed(t, far.SetReadDeadline(time.Time{}))
		carries(t, near, far, "more")
	})
}

func TestCloseWriteLeavesTheOtherDirectionOpen(t *testing.T) {
	for _, change := range []func(*Config){func(*Config) {}, func(c *Config) { withoutKeys(0, c) }} {
		nodes := sockets(t, 2, change)
		near, far := connectNodes(t, nodes[0], nodes[1])
		mustSucceed(t, errorOf(io.WriteString(near, "request")), near.(interface{ CloseWrite() error }).CloseWrite())
		if _, err := io.WriteString(near, "more"); err == nil {
			t.Error("a later Write has succeeded")
		}
		if got, err := io.ReadAll(far); string(got) != "request" || err != nil {
			t.Errorf("got %q and %v", got, err)
		}
		carries(t, far, near, "response")
	}
}

func TestCloseEndsCallsThatWaitForEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 2})
		near, _ := connectNodes(t, c.Node(0), c.Node(1))
		first, second := blockedCalls(near), blockedCalls(near)
		began := time.Now()
		mustSucceed(t, near.Close())
		for _, wait := range []func() (error, error){first, second} {
			if read, write := wait(); !errors.Is(read, net.ErrClosed) || !errors.Is(write, net.ErrClosed) || time.Since(began) > 0 {
				t.Errorf("after %v, Read: %v, Write: %v", time.Since(began), read, write)
			}
		}
	})
}

func TestAKeyRotationBreaksNoConnection(t *testing.T) {
	for _, latency := range []time.Duration{time.Millisecond, 150 * time.Millisecond} {
		for _, pause := range []time.Duration{0, 10 * time.Second} {
			synctest.Test(t, func(t *testing.T) {
				c := hearsaytest.New(t, hearsaytest.Options{Nodes: 2, Latency: latency})
				near, far := connectNodes(t, c.Node(0), c.Node(1))
				for _, ring := range replacement(t, seal.DevRing("hearsaytest")) {
					setRing(t, ring, c.Node(0), c.Node(1))
					time.Sleep(pause)
				}
				carries(t, near, far, "at once")
				time.Sleep(10 * time.Second)
				carries(t, far, near, "later")
			})
		}
	}
}

func TestNothingPassesAConnectionWhosePeerHasOnlyARemovedKey(t *testing.T) {
	for keeper := range 2 {
		synctest.Test(t, func(t *testing.T) {
			c := hearsaytest.New(t, hearsaytest.Options{Nodes: 2})
			var ends [2]net.Conn
			ends[0], ends[1] = connectNodes(t, c.Node(0), c.Node(1))
			own, intruder := ends[keeper], ends[1-keeper]
			var errRead error
			var reading sync.WaitGroup
			reading.Go(func() { _, errRead = own.Read(make([]byte, 1)) })
			synctest.Wait()
			for _, ring := range replacement(t, seal.DevRing("hearsaytest")) {
				setRing(t, ring, c.Node(keeper))
			}
			began := time.Now()
			mustSucceed(t, errorOf(io.WriteString(intruder, "forged")))
			_, errWrite := io.WriteString(own, "secret")
			reading.Wait()
			if !errors.Is(errRead, seal.UnknownKey) || !errors.Is(errWrite, seal.UnknownKey) || time.Since(began) > time.Second {
				t.Errorf("after %v, Read: %v, Write: %v", time.Since(began), errRead, errWrite)
			}
			if got, err := io.ReadAll(intruder); len(got) > 0 || err == nil {
				t.Errorf("the intruder has read %q and %v", got, err)
			}
		})
	}
}

func TestANodeThatIsNoMemberCannotConnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		n := v.start(1)
		listenOn(t, n, "api")
		proof, err := seal.NewStreams(seal.StreamConfig{Identity: identity(2), Ring: seal.DevRing("test")})
		mustSucceed(t, err)
		raw, err := listenAt(t, v, 2).Dial(t.Context(), addrOf(1))
		mustSucceed(t, err)
		conn, err := proof.ProgramClient(t.Context(), raw, n.Self().ID)
		mustSucceed(t, err)
		defer raw.Close()
		mustSucceed(t, errorOf(io.WriteString(conn, "\x00\x00\x00\x00\x00\x00\x00\x01"+"\x00\x03api")))
		const notListed = 3
		if answer, err := io.ReadAll(conn); len(answer) != 9 || answer[8] != notListed {
			t.Errorf("the answer is %x; error %v", answer, err)
		}
	})
}

func TestANodeCanDialBeforeGossipHasSpreadItsJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 2, Config: func(i int, cfg *Config) { cfg.Seeds = cfg.Seeds[:min(i, 1)] }})
		c.CutOneWay(0, 1)
		joiner := c.Node(c.Add())
		c.Await("the join", func() bool { return len(joiner.Members()) == 3 })
		time.AfterFunc(500*time.Millisecond, c.Heal)
		near, far := connectNodes(t, joiner, c.Node(1))
		carries(t, near, far, "hello")
	})
}

// acceptAll keeps accepting, and never closes a connection.
func acceptAll(listener net.Listener) {
	for {
		if _, err := listener.Accept(); err != nil {
			return
		}
	}
}

// dialUntilRefused returns the connections that a node gets before it meets a limit.
func dialUntilRefused(t *testing.T, from, to *Node, name string) (conns []net.Conn) {
	t.Helper()
	for {
		conn, err := from.Dial(t.Context(), to.Self().ID, name)
		if errors.Is(err, ErrTooManyConnections) {
			return conns
		}
		mustSucceed(t, err)
		if len(conns) > 5000 {
			t.Fatal("there is no limit")
		}
		conns = append(conns, conn)
	}
}

func TestTheLimitsOfANameDisturbNothingElse(t *testing.T) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 6, Config: withoutKeys})
		server := c.Node(0)
		listener := listenOn(t, server, "api")
		backlog := dialUntilRefused(t, c.Node(1), server, "api")
		got := []int{len(backlog)}
		go acceptAll(listener)
		for i := 1; i < 6; i++ {
			got = append(got, len(dialUntilRefused(t, c.Node(i), server, "api")))
		}
		if want := "[256 768 1024 1024 1024 0]"; fmt.Sprint(got) != want {
			t.Errorf("got %v connections, want %v", got, want)
		}
		near, far := connectNodes(t, c.Node(1), server)
		carries(t, near, far, "another name")
		joiner := c.Node(c.Add())
		mustSucceed(t, errorOf(joiner.Join(t.Context(), server.Self().Addr.String())))

		mustSucceed(t, c.Stop(1))
		time.Sleep(5 * time.Second)
		if freed := len(dialUntilRefused(t, c.Node(5), server, "api")); freed != 1024 {
			t.Errorf("the stop of a member has freed %d connections", freed)
		}
	})
}

// meteredStreams counts the writes to the streams that it dials.
type meteredStreams struct {
	transport.Transport
	writes *atomic.Int64
}

func (m meteredStreams) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	conn, err := m.Transport.Dial(ctx, to)
	return meteredStream{conn, m.writes}, err
}

type meteredStream struct {
	net.Conn
	writes *atomic.Int64
}

func (m meteredStream) Write(b []byte) (int, error) {
	m.writes.Add(1)
	return m.Conn.Write(b)
}

func TestALargeWriteTakesOneSystemCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var writes atomic.Int64
		place, err := mem.NewNetwork(mem.Options{}).Listen(addrOf(1))
		mustSucceed(t, err)
		n := loopback(t, 1, func(c *Config) { c.Transport, c.Advertise = meteredStreams{place, &writes}, "" })
		near, far := connectNodes(t, n, n)
		go func() { _, _ = io.Copy(io.Discard, far) }()
		writes.Store(0)
		mustSucceed(t, errorOf(near.Write(make([]byte, 128<<10))))
		if got := writes.Load(); got != 1 {
			t.Errorf("it took %d", got)
		}
	})
}
