package pace

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// connect returns a connection, and a channel for the error with which its client stops reading.
func connect(t *testing.T) (*Conn, <-chan error) {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	check(t, err)
	defer l.Close()
	client, err := new(net.Dialer).DialContext(t.Context(), "tcp", l.Addr().String())
	check(t, err)
	conn, err := l.Accept()
	check(t, err)
	ended := make(chan error, 1)
	go func() {
		_, err := io.Copy(io.Discard, client)
		ended <- errors.Join(err, client.Close())
	}()
	return NewConn(conn), ended
}

func TestADeepQueueFixesTheSendBuffer(t *testing.T) {
	c, _ := connect(t)
	defer c.Close()
	raw, err := c.tcp.SyscallConn()
	check(t, err)
	for _, delay := range []time.Duration{0, queueMax, 2 * queueMax} {
		c.path = func(*net.TCPConn) pathState { return pathState{queue: delay} }
		for range GatherMax / PartMax {
			_, err := c.Write(make([]byte, PartMax))
			check(t, err)
		}
		check(t, raw.Control(func(fd uintptr) {
			size, err := unix.GetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_SNDBUF)
			if fixed := size == 2*SendBuffer; err != nil || fixed != (delay > queueMax) { // Linux doubles it
				t.Errorf("behind a queue of %v the buffer has %d bytes: %v", delay, size, err)
			}
		}))
	}
}

func TestAClientOfHTTP10CanTellThatAnAnswerWasCutShort(t *testing.T) {
	for name, tt := range map[string]struct {
		meanwhile func(*Conn) error
		want      error
	}{
		"complete":        {func(*Conn) error { return nil }, nil},
		"the agent stops": {(*Conn).Close, unix.ECONNRESET},
		"a timeout":       {func(c *Conn) error { return c.SetWriteDeadline(time.Unix(1, 0)) }, unix.ECONNRESET},
	} {
		c, ended := connect(t)
		r := httptest.NewRequestWithContext(NewContext(t.Context(), c), http.MethodGet, "/", nil)
		r.ProtoMinor = 0
		Handler(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			check(t, tt.meanwhile(c))
			_, _ = c.Write(make([]byte, PartMax))
		})).ServeHTTP(httptest.NewRecorder(), r)
		_ = c.Close()
		if err := <-ended; !errors.Is(err, tt.want) {
			t.Errorf("%s: the client gets %v, want %v", name, err, tt.want)
		}
	}
}

func TestAWriteOutlastsItsDeadlineWhileTheLinkDelivers(t *testing.T) {
	c, _ := connect(t)
	defer c.Close()
	for _, step := range []struct {
		path pathState
		want error
	}{
		{pathState{moving: true, acked: PartMax}, nil},
		{pathState{moving: true, acked: 2 * PartMax}, nil},
		{pathState{moving: true, acked: 3*PartMax - 1}, os.ErrDeadlineExceeded},
		{pathState{acked: 9 * PartMax}, os.ErrDeadlineExceeded},
	} {
		c.path = func(*net.TCPConn) pathState { return step.path }
		check(t, c.SetWriteDeadline(time.Unix(1, 0)))
		if _, err := c.Write(make([]byte, PartMax)); !errors.Is(err, step.want) {
			t.Errorf("%+v: %v, want %v", step.path, err, step.want)
		}
	}
}

func TestTheKernelReportsWhatAClientHasAcknowledged(t *testing.T) {
	c, ended := connect(t)
	defer c.Close()
	_, err := c.Write(make([]byte, PartMax))
	check(t, errors.Join(err, c.tcp.CloseWrite()))
	check(t, <-ended)
	_, err = io.Copy(io.Discard, c) // the client's FIN acknowledges everything
	check(t, err)
	if got := c.path(c.tcp); got.acked < PartMax || got.moving {
		t.Errorf("%+v, want at least %d bytes acknowledged and none in flight", got, PartMax)
	}
}
