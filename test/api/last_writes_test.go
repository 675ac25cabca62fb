package api

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/transport"
)

// putEach writes values of the given sizes one by one.
func putEach(t *testing.T, n *Node, sizes []int) {
	t.Helper()
	for i, size := range sizes {
		if _, err := n.Facts("").Put(t.Context(), fmt.Sprint(i), strings.Repeat("v", size)); err != nil {
			t.Fatal(err)
		}
		synctest.Wait() // the node sends what it may
	}
}

// closeAfterWrites lets one of some nodes write values of the given sizes, and closes it after a pause. It returns the
// fewest and the most of them that another member has in the end.
func closeAfterWrites(t *testing.T, nodes int, sizes []int, pause time.Duration) (fewest, most int) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		all := newVirtual(t).cluster(nodes)
		time.Sleep(10 * time.Second) // the streams of the joins are closed
		putEach(t, all[0], sizes)
		time.Sleep(pause)
		closeNode(t, all[0])
		time.Sleep(20 * time.Second)
		var counts []int
		for _, n := range all[1:] {
			counts = append(counts, len(slices.Collect(n.Facts("").All())))
		}
		fewest, most = slices.Min(counts), slices.Max(counts)
	})
	return fewest, most
}

// The writes wait for the pace of batches, for the window, or, after a round trip, for a stream.
func TestSmallWritesGetOutBeforeAClose(t *testing.T) {
	for _, c := range []struct{ nodes, writes, size int }{{2, 60, 10}, {2, 20, 900}, {4, 500, 10}} {
		for _, pause := range []time.Duration{0, 2500 * time.Microsecond, 4500 * time.Microsecond} {
			if got, _ := closeAfterWrites(t, c.nodes, slices.Repeat([]int{c.size}, c.writes), pause); got != c.writes {
				t.Errorf("%+v, closed after %v: a member has %d", c, pause, got)
			}
		}
	}
}

func TestCloseSendsNoWriteThatFollowsALostOne(t *testing.T) {
	small := slices.Repeat([]int{10}, 30)
	if fewest, most := closeAfterWrites(t, 3, slices.Concat(small, []int{5000}, small), 0); fewest != len(small) || most != fewest {
		t.Errorf("the members have %d to %d writes, want the %d before the large one", fewest, most, len(small))
	}
}

func TestDeletionsBehindAValueGetOutBeforeAClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := newVirtual(t).cluster(2)
		time.Sleep(10 * time.Second)
		putEach(t, all[0], slices.Repeat([]int{10}, 100))
		for i := range 99 {
			if _, err := all[0].Facts("").Delete(t.Context(), fmt.Sprint(i)); err != nil {
				t.Fatal(err)
			}
		}
		closeNode(t, all[0])
		time.Sleep(20 * time.Second)
		if left := slices.Collect(all[1].Facts("").All()); len(left) != 1 {
			t.Errorf("%d keys are left, want 1", len(left))
		}
	})
}

// fullSocket is a transport whose sends can be made to wait.
type fullSocket struct {
	transport.Transport
	isFull atomic.Bool
}

func (s *fullSocket) Send(to netip.AddrPort, datagram []byte) error {
	if s.isFull.Load() {
		time.Sleep(60 * time.Millisecond)
	}
	return s.Transport.Send(to, datagram)
}

func TestAFullSocketHardlyDelaysAClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		v.cluster(2)
		listener, err := v.network.Listen(addrOf(3))
		if err != nil {
			t.Fatal(err)
		}
		socket := &fullSocket{Transport: listener}
		n := v.start(3, func(c *Config) { c.Transport = socket })
		time.Sleep(10 * time.Second)
		putEach(t, n, slices.Repeat([]int{900}, 50))
		socket.isFull.Store(true)
		began := time.Now()
		closeNode(t, n)
		if took := time.Since(began); took != 120*time.Millisecond {
			t.Errorf("Close took %v of virtual time, want that of two sends", took)
		}
	})
}
