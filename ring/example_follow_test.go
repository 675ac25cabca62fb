package ring_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/ring"
	"github.com/hearsay-gossip/hearsay/seal"
)

// Two nodes agree on who keeps a key, and each learns when that changes.
func ExampleFollow() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	start := func(name string, seeds ...string) *hearsay.Node {
		cfg := hearsay.Local()
		cfg.Name, cfg.Ring, cfg.Seeds = name, seal.DevRing("example"), seeds
		cfg.Meta = map[string][]byte{"weight": []byte("100")}
		cfg.Logger = slog.New(slog.DiscardHandler)
		n, err := hearsay.Start(ctx, cfg)
		if err != nil {
			log.Fatal(err)
		}
		return n
	}
	alice := start("alice")
	defer alice.Shutdown(ctx)
	grown := make(chan struct{})
	first, err := ring.Follow(ctx, alice, ring.Options{}, func(_, after *ring.Ring) {
		if len(after.Members()) == 2 {
			close(grown)
		}
	})
	if err != nil {
		log.Fatal(err)
	}

	bob := start("bob", alice.Self().Addr.String())
	defer bob.Shutdown(ctx)
	if err := bob.WaitReady(ctx); err != nil { // else bob would take itself for the owner
		log.Fatal(err)
	}
	second, err := ring.Follow(ctx, bob, ring.Options{})
	if err != nil {
		log.Fatal(err)
	}
	<-grown
	one, _ := first.Ring().Owner([]byte("user/7"))
	two, _ := second.Ring().Owner([]byte("user/7"))
	fmt.Println(one.ID == two.ID)
	// Output: true
}
