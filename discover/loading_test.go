package discover

import (
	"context"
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

// startAt starts the services of a node, whose seed may not be running.
func startAt(t *testing.T, network *mem.Network, host string, seeds ...string) (*hearsay.Node, *Services) {
	t.Helper()
	transport, err := network.Listen(netip.MustParseAddrPort(host + ":7946"))
	if err != nil {
		t.Fatal(err)
	}
	node, err := hearsay.Start(t.Context(), hearsay.Config{
		Name: host, Ring: seal.DevRing("test"), Seeds: seeds, Logger: slog.New(slog.DiscardHandler), Transport: transport,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Close() })
	s, err := New(node)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return node, s
}

func TestANodeThatCannotLoadReportsNoServiceAsMissing(t *testing.T) {
	for name, count := range map[string]func(*Services) int{
		"Find":  func(s *Services) int { return len(s.Find("web")) },
		"All":   func(s *Services) int { return len(s.All("web")) },
		"Names": func(s *Services) int { return len(s.Names()) },
	} {
		synctest.Test(t, func(t *testing.T) {
			network := mem.NewNetwork(mem.Options{})
			_, s := startAt(t, network, "10.0.0.1", "10.0.0.2")
			found := make(chan int, 1)
			go func() { found <- count(s) }()
			time.Sleep(3 * door.SyncPatience)
			if len(found) > 0 || !errors.Is(s.Stalled(), hearsay.ErrAlone) {
				t.Fatalf("%s has returned %d times without its seed: %v", name, len(found), s.Stalled())
			}
			_, seed := startAt(t, network, "10.0.0.2")
			if err := seed.Register(Service{Name: "web"}); err != nil {
				t.Fatal(err)
			}
			if n := <-found; n != 1 {
				t.Errorf("%s has %d results", name, n)
			}
		})
	}
}

func TestANodeThatCannotLoadFindsItsOwnInstances(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, s := startAt(t, mem.NewNetwork(mem.Options{}), "10.0.0.1", "10.0.0.2")
		if err := s.Register(Service{Name: "web"}); err != nil {
			t.Fatal(err)
		}
		begun := time.Now()
		found := s.Find("web")
		if took := time.Since(begun).Truncate(time.Second); len(found) != 1 || took != door.SyncPatience {
			t.Errorf("found %v after %v", found, took)
		}
	})
}

func TestStoppingEndsTheWaitOfFind(t *testing.T) {
	for _, how := range []string{"Services.Close", "Node.Close", "Node.Leave"} {
		synctest.Test(t, func(t *testing.T) {
			node, s := startAt(t, mem.NewNetwork(mem.Options{}), "10.0.0.1", "10.0.0.2")
			begun := time.Now()
			time.AfterFunc(time.Minute, map[string]func(){
				"Services.Close": s.Close,
				"Node.Close":     func() { _ = node.Close() },
				"Node.Leave":     func() { _, _ = node.Leave(t.Context()) },
			}[how])
			s.Find("web")
			if took := time.Since(begun).Truncate(time.Second); took != time.Minute || s.Stalled() == nil {
				t.Errorf("%s: returned after %v: %v", how, took, s.Stalled())
			}
		})
	}
}

// reloading is the catalog of a node that becomes unready when a watch has begun.
type reloading struct {
	backend
	hasBegun bool
}

func (*reloading) Loading() error { return hearsay.ErrAlone }

func (r *reloading) WaitSynced(ctx context.Context) bool {
	if r.hasBegun {
		<-ctx.Done()
	}
	r.hasBegun = true
	return ctx.Err() == nil
}

func TestAWatchEndsWithItsContextWhileTheNodeLoadsAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, loaded := startAt(t, mem.NewNetwork(mem.Options{}), "10.0.0.1")
		s := &Services{catalog: &reloading{backend: loaded.catalog}}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for found := range s.Watch(ctx, "web") {
			t.Errorf("the watch has yielded %v", found)
		}
	})
}
