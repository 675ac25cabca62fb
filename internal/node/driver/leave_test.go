package driver

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

const unsentWarning = "leaving while no other member has confirmed the last KV writes"

func writeBurst(d *Driver, count int) {
	d.Read(func(l *Loop) {
		for i := range count {
			l.Step(&core.Write{Change: facts.Change{Key: fmt.Sprint("k", i), Value: strings.Repeat("x", 10_000)}})
		}
	})
	synctest.Wait()
}

func TestLeaveSendsTheBacklogOfWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork(mem.Options{Latency: func(_, _ netip.AddrPort) time.Duration { return 100 * time.Millisecond }})
		a, log := start(t, network, 1)
		b, _ := start(t, network, 2)
		if joined, errs, err := a.Join(t.Context(), []netip.AddrPort{addrOf(2)}); joined != 1 {
			t.Fatal(errs, err)
		}
		time.Sleep(10 * time.Second)
		const count = 300
		writeBurst(a, count)
		if _, _, err := a.Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		got := 0
		b.Read(func(l *Loop) { l.Machine.EachShared("k", func(*facts.Entry) bool { got++; return true }) })
		synctest.Wait()
		if got != count || strings.Contains(log.String(), unsentWarning) {
			t.Errorf("%d of %d writes have arrived; log:\n%s", got, count, log)
		}
	})
}

func TestLeaveWarnsOfWritesThatNobodyHas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, log := startTwo(t)
		b.post(func(*Loop) { time.Sleep(leaveWait - leaveGrace/2) })
		synctest.Wait()
		writeBurst(a, 30)
		if _, _, err := a.Leave(t.Context()); !errors.Is(err, ErrUndelivered) {
			t.Errorf("Leave = %v, want ErrUndelivered", err)
		}
		synctest.Wait()
		if !strings.Contains(log.String(), unsentWarning) {
			t.Errorf("no warning in:\n%s", log)
		}
	})
}

func TestLeaveDoesNotRelyOnAFailingDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, _ := startTwo(t)
		a.Read(func(l *Loop) { l.diskWorks = func() bool { return false } })
		b.post(func(*Loop) { time.Sleep(leaveWait - leaveGrace/2) })
		synctest.Wait()
		writeBurst(a, 1)
		if _, _, err := a.Leave(t.Context()); !errors.Is(err, ErrUndelivered) {
			t.Errorf("Leave = %v, want ErrUndelivered", err)
		}
	})
}
