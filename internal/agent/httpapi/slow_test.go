package httpapi

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/pace"
)

// pipes is a listener without sockets, for use in virtual time. Its connections are
// unbuffered.
type pipes chan net.Conn

// localPipe is a pipe whose client is on this host.
type localPipe struct{ net.Conn }

func (localPipe) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1} }

func (p pipes) Accept() (net.Conn, error) {
	if conn, open := <-p; open {
		return localPipe{conn}, nil
	}
	return nil, net.ErrClosed
}

func (p pipes) Close() error {
	close(p)
	return nil
}

func (pipes) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} }

// dial serves a fake over pipes, and returns one connection to it.
func dial(t *testing.T, set func(*Config)) (conn net.Conn, f *fake, stop func()) {
	f = newFake()
	cfg := Config{Node: f, Agent: f, Metrics: http.NotFoundHandler(), Logger: discard}
	if set != nil {
		set(&cfg)
	}
	s := New(cfg)
	l := make(pipes)
	served := make(chan error, 1)
	go func() { served <- s.Serve(l) }()
	conn, theirs := net.Pipe()
	l <- theirs
	return conn, f, func() {
		if err := errors.Join(s.Shutdown(t.Context()), <-served); err != nil {
			t.Error(err)
		}
	}
}

// A slow reader may need longer than the write timeout for a large event. It is cut off
// only if it reads nothing for that long.
func TestAReaderIsCutOffWhenItTakesNothingNotWhenItIsSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reader, f, stop := dial(t, nil)
		defer stop()
		if err := reader.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
		if _, err := fmt.Fprintf(reader, "GET %sevents HTTP/1.1\r\nHost: localhost\r\n\r\n", api.Prefix); err != nil {
			t.Fatal(err)
		}
		large := hearsay.Event{Kind: hearsay.MetaSet, Member: f.Self(), Value: bytes.Repeat([]byte{0xff}, 4<<20)}
		go func() { f.events <- large }()
		const perSecond = 100_000
		for second := range len(large.Value) / perSecond {
			if n, err := io.CopyN(io.Discard, reader, perSecond); err != nil {
				t.Fatalf("read %d bytes in second %d, then %v", n, second, err)
			}
			time.Sleep(time.Second)
		}
		time.Sleep(pace.PartTimeout)
		if n, err := io.Copy(io.Discard, reader); err != nil || n > pace.PartMax {
			t.Errorf("after a pause, read %d bytes, then %v", n, err)
		}
	})
}

// A response of any size may take any time, as long as the client keeps reading.
func TestALongAnswerIsReadToItsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size, perSecond = 100 << 20, 1 << 20
		large := func(w http.ResponseWriter, _ *http.Request) {
			if n, err := w.Write(make([]byte, size)); n != size || err != nil {
				t.Errorf("%d bytes are written, then %v", n, err)
			}
		}
		conn, _, stop := dial(t, func(c *Config) { c.Metrics = http.HandlerFunc(large) })
		defer stop()
		if _, err := io.WriteString(conn, "GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
		resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		for second := range size / perSecond {
			if n, err := io.CopyN(io.Discard, resp.Body, perSecond); err != nil {
				t.Fatalf("read %d bytes in second %d, then %v", n, second, err)
			}
			time.Sleep(time.Second)
		}
		if n, err := io.Copy(io.Discard, resp.Body); n != 0 || err != nil {
			t.Errorf("the answer ends with %d bytes more, and %v", n, err)
		}
		conn.Close()
	})
}

func TestABodyMayBeSlowAndNotStop(t *testing.T) {
	const size, perSecond = 2 << 20, 100_000
	tests := map[string]struct {
		sent, status int
	}{
		"whole":   {size, http.StatusServiceUnavailable}, // the fake sends nothing
		"stopped": {size / 2, http.StatusRequestTimeout},
		"begun":   {1, http.StatusRequestTimeout},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				conn, _, stop := dial(t, func(c *Config) { c.MessageMax = size })
				defer stop()
				if _, err := fmt.Fprintf(conn, "PUT %smessages/x HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n", api.Prefix, size); err != nil {
					t.Fatal(err)
				}
				for sent := 0; sent < tt.sent; sent += perSecond {
					if _, err := conn.Write(make([]byte, min(perSecond, tt.sent-sent))); err != nil {
						t.Fatalf("after %d bytes: %v", sent, err)
					}
					time.Sleep(time.Second)
				}
				resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
				if err != nil {
					t.Fatal(err)
				}
				defer resp.Body.Close()
				if resp.StatusCode != tt.status {
					t.Errorf("status %d, want %d", resp.StatusCode, tt.status)
				}
				conn.Close()
			})
		})
	}
}

func TestAStalledClientDoesNotMakeAShutdownFail(t *testing.T) {
	s, addr := start(t, newFake(), func(*Config) {})
	conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", addr)
	check(t, err)
	defer conn.Close()
	checkRows(t, addr, []row{{"accepted after it", "GET", "/healthz", "", 200, ""}})
	ended, end := context.WithCancel(t.Context())
	end()
	check(t, s.Shutdown(ended))
}
