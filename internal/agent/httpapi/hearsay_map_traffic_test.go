package httpapi

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/agent/maps"
	"github.com/hearsay-gossip/hearsay/internal/base/bubble"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

// meter counts the bytes that a node reads from streams. Its statistics leave out those of maps.
type meter struct {
	transport.Transport
	read atomic.Int64
}

func (m *meter) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	return m.adopt(m.Transport.Dial(ctx, to))
}

func (m *meter) Accept() (net.Conn, error) { return m.adopt(m.Transport.Accept()) }

func (m *meter) adopt(c net.Conn, err error) (net.Conn, error) {
	if err != nil {
		return nil, err
	}
	return meteredConn{c, &m.read}, nil
}

type meteredConn struct {
	net.Conn
	read *atomic.Int64
}

func (c meteredConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.read.Add(int64(n))
	return n, err
}

// meteredAgent is one of two agents that hold a map with large values.
type meteredAgent struct {
	*mapAgent
	meter *meter
	dial  func() net.Conn
	lines []string // of a listing, without the last
}

const (
	meteredValueBytes = 100_000
	currentLine       = `{"current":true}` + "\n"
)

func withMeteredAgent(t *testing.T, keys int, test func(*testing.T, meteredAgent)) {
	t.Helper()
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		var a meteredAgent
		network := mem.NewNetwork(mem.Options{})
		for i := range 2 {
			port, err := network.Listen(bubble.Addr(1 + i))
			check(t, err)
			a.meter = &meter{Transport: port}
			node, err := hearsay.Start(context.Background(), hearsay.Config{
				Name: fmt.Sprint("n", i), Ring: seal.DevRing("test"), Transport: a.meter, Logger: discard,
				Seeds: []string{bubble.Addr(1).String()}[:i],
			})
			check(t, err)
			t.Cleanup(func() { _ = node.Close() })
			all := maps.Start(node, []maps.Config{{Name: "m", MaxBytes: 64 << 20}})
			t.Cleanup(all.StopOpening)
			a.mapAgent = &mapAgent{t: t, server: New(Config{Node: node, Agent: newFake(), Maps: all, Metrics: http.NotFoundHandler(), Logger: discard})}
		}
		time.Sleep(time.Minute) // until both own shards
		var batch strings.Builder
		for k := range keys {
			fmt.Fprintf(&batch, `{"key":"%03d","value":"%s"}`+"\n", k, strings.Repeat("v", meteredValueBytes))
		}
		a.want(200, "PUT", "keys?ttl=1h", batch.String())
		a.lines = strings.SplitAfter(a.want(200, "GET", "keys", "").Body.String(), "\n")[:keys]
		a.dial = a.listen()
		test(t, a)
	})
}

// cost returns how many bytes the agent gets from the other one, until a listing or a watch has had some lines.
func (a meteredAgent) cost(query string, want []string) int64 {
	a.t.Helper()
	time.Sleep(time.Second)
	before := a.meter.read.Load()
	var body *bufio.Reader
	if rest, isWatch := strings.CutPrefix(query, "watch&"); isWatch {
		body, want = openWatch(a.t, a.dial(), rest), append(slices.Clip(want), currentLine)
	} else {
		body = bufio.NewReader(a.want(200, "GET", "keys?"+query, "").Body)
	}
	for _, line := range want {
		if got, err := body.ReadString('\n'); got != line {
			a.t.Fatalf("%s: the line is %.200q with the error %v, want %.200q", query, got, err, line)
		}
	}
	bytes := a.meter.read.Load() - before
	a.t.Logf("%s: %d bytes", query, bytes)
	return bytes
}

func TestOwnersSendNoValuesForKeysOnly(t *testing.T) {
	withMeteredAgent(t, 20, func(t *testing.T, a meteredAgent) {
		var bare []string
		value := regexp.MustCompile(`,"value":"v*"`)
		for _, line := range a.lines {
			bare = append(bare, value.ReplaceAllString(line, ""))
		}
		for query, want := range map[string][]string{"keys-only": bare, "keys-only&after=009": bare[10:], "watch&keys-only": bare} {
			if bytes := a.cost(query, want); bytes >= meteredValueBytes {
				t.Errorf("%s takes %d bytes", query, bytes)
			}
		}
		a.cost("watch&", a.lines) // it shares its list of keys with the other watch
	})
}

func TestALargeWatchFetchesItsValuesOnce(t *testing.T) {
	withMeteredAgent(t, 200, func(t *testing.T, a meteredAgent) {
		const spare = 2 << 20 // for the two pages that may be under way when the member stops asking for values
		listing, watch := a.cost("", a.lines), a.cost("watch&", a.lines)
		if watch > listing+spare {
			t.Errorf("a watch takes %d bytes, and a listing %d", watch, listing)
		}
	})
}
