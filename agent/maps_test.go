package agent

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/maps"
	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

func holderConfig(t *testing.T) Config {
	t.Helper()
	cfg := config("a", secret(t))
	cfg.DNS, cfg.DataDir, cfg.Maps = NoDNS, t.TempDir(), []string{"carts"}
	return cfg
}

// awaitMap retries a call of the map carts until that is available.
func awaitMap(t *testing.T, a *Agent, call func(maps.Map) error) {
	t.Helper()
	err := launch.Await(t.Context(), patience, 10*time.Millisecond, func() error {
		m, err := a.maps.Lookup("carts")
		if err != nil {
			return err
		}
		return call(m)
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestAnAgentsMapOutlastsACrashAndAStop(t *testing.T) {
	testsize.Medium(t)
	cfg := holderConfig(t)
	a := start(t, cfg)
	awaitMap(t, a, func(m maps.Map) error { return m.Put(t.Context(), "ann", []byte("tea")) })
	stop(t, a)
	for range 2 {
		ctx, signal := context.WithCancel(t.Context())
		err := Run(ctx, cfg, func(a *Agent) {
			defer signal()
			var value []byte
			awaitMap(t, a, func(m maps.Map) (err error) {
				value, _, err = m.Get(ctx, "ann")
				return err
			})
			if string(value) != "tea" {
				t.Errorf("the value is %q", value)
			}
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestAMapThatCannotOpenLeavesTheAgentReady(t *testing.T) {
	testsize.Medium(t)
	cfg := holderConfig(t)
	if err := os.Symlink("maps", filepath.Join(cfg.DataDir, "maps")); err != nil { // a loop
		t.Skip(err)
	}
	a := start(t, cfg)
	err := launch.Await(t.Context(), patience, 10*time.Millisecond, func() error {
		if len(a.maps.Faults()) == 0 {
			return errors.New("no fault is listed")
		}
		return surface{a}.Ready()
	})
	if err != nil {
		t.Fatalf("want a fault of the map, and a ready agent: %v", err)
	}
}
