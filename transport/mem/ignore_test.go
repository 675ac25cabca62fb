package mem_test

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/transport/mem"
)

func TestAnIgnoredDialGetsNoAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork(mem.Options{Ignore: func(_, _ netip.AddrPort) bool { return true }})
		tr, err := network.Listen(netip.MustParseAddrPort("10.0.0.1:1"))
		if err != nil {
			t.Fatal(err)
		}
		nobody := netip.MustParseAddrPort("10.0.0.2:1")
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := tr.Dial(ctx, nobody); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("until the deadline: %v", err)
		}
		time.AfterFunc(time.Minute, func() { tr.Close() })
		if _, err := tr.Dial(t.Context(), nobody); !errors.Is(err, net.ErrClosed) {
			t.Errorf("until the transport is closed: %v", err)
		}
	})
}
