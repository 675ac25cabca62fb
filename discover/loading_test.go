package discover

import (
	"errors"
	"log/slog"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

func TestTheFirstFindWaitsForTheCatalogue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := programs(t, 2)
		if err := all[0].Register(Service{Name: "web"}); err != nil {
			t.Fatal(err)
		}
		if found := all[1].Find("web"); len(found) != 1 || all[1].Loading() != nil {
			t.Errorf("found %v: %v", found, all[1].Loading())
		}
	})
}

func TestFindStopsWaitingForANodeThatCannotLoad(t *testing.T) {
	for _, closed := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			transport, err := mem.NewNetwork(mem.Options{}).Listen(netip.MustParseAddrPort("10.0.0.1:7946"))
			if err != nil {
				t.Fatal(err)
			}
			node, err := hearsay.Start(t.Context(), hearsay.Config{
				Name: "a", Ring: seal.DevRing("test"), Seeds: []string{"10.0.0.2"}, Logger: slog.New(slog.DiscardHandler), Transport: transport,
			})
			if err != nil {
				t.Fatal(err)
			}
			defer node.Close()
			s, err := New(node)
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			begun, want, reason := time.Now(), door.SyncPatience, hearsay.ErrAlone
			if closed {
				want, reason = time.Second, hearsay.ErrClosed
				time.AfterFunc(want, func() { _ = node.Close() })
			}
			s.Find("web")
			if took := time.Since(begun).Truncate(time.Second); took != want || !errors.Is(s.Loading(), reason) {
				t.Errorf("returned after %v: %v", took, s.Loading())
			}
		})
	}
}
