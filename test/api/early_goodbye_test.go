package api

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/transport"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

// lateAnswers is a transport whose dialled connections delay each read.
type lateAnswers struct {
	transport.Transport
	delay time.Duration
}

type lateConn struct {
	net.Conn
	delay time.Duration
}

func (l lateAnswers) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	conn, err := l.Transport.Dial(ctx, to)
	if err != nil {
		return nil, err
	}
	return lateConn{conn, l.delay}, nil
}

func (c lateConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	time.Sleep(c.delay)
	return n, err
}

func TestANodeThatStopsDuringItsJoinIsNeverReportedAsFailed(t *testing.T) {
	testsize.Medium(t)
	const delay = 10 * time.Millisecond
	for _, pause := range []time.Duration{0, 20 * delay} {
		t.Run(fmt.Sprintf("closed %v after Leave", pause), func(t *testing.T) {
			admitted := 0
			for runs := delay / 2; runs < 10*delay; runs += delay {
				synctest.Test(t, func(t *testing.T) {
					v := newVirtual(t)
					tr, err := v.network.Listen(addrOf(2))
					mustSucceed(t, err)
					seed := v.start(1, onLAN)
					n := v.start(2, onLAN, func(c *Config) { c.Transport = lateAnswers{tr, delay} })
					time.Sleep(runs)
					_, err = n.Leave(t.Context())
					time.Sleep(pause)
					mustSucceed(t, err, n.Close())
					time.Sleep(time.Second)
					m, listed := seed.LookupID(n.Self().ID)
					if !listed {
						return
					}
					admitted++
					if m.State != member.Left {
						t.Errorf("it left after %v, and the seed lists it as %s", runs, m.State)
					}
				})
			}
			if admitted == 0 {
				t.Error("no run lasted until the seed had admitted the node")
			}
		})
	}
}

func TestShutdownDoesNotWaitForASilentSeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		v.network = mem.NewNetwork(mem.Options{Ignore: func(_, _ netip.AddrPort) bool { return true }})
		n := v.start(2, onLAN)
		time.Sleep(100 * time.Millisecond)
		began := time.Now()
		mustSucceed(t, n.Shutdown(t.Context()))
		if took := time.Since(began); took != 0 {
			t.Errorf("Shutdown took %v", took)
		}
	})
}
