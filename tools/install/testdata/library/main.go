// Two nodes find each other, and one reads what the other says of itself.
package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"log"
	"log/slog"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/seal"
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	ring, err := seal.NewRing(rand.Reader)
	if err != nil {
		log.Fatal(err)
	}
	first := start(ctx, "db-1", ring)
	defer first.Close()
	events := first.Events(ctx)
	second := start(ctx, "db-2", ring, first.Self().Addr.String())
	defer second.Close()
	if err := second.Meta().Set(ctx, "role", []byte("primary")); err != nil {
		log.Fatal(err)
	}
	for e := range events {
		if e.Kind == hearsay.MetaSet {
			fmt.Println(string(first.MetaOf(e.Member.ID)["role"]))
			return
		}
	}
}

func start(ctx context.Context, name string, ring *seal.Ring, seeds ...string) *hearsay.Node {
	cfg := hearsay.Local()
	cfg.Name, cfg.Ring, cfg.Seeds = name, ring, seeds
	cfg.Logger = slog.New(slog.DiscardHandler)
	node, err := hearsay.Start(ctx, cfg)
	if err != nil {
		log.Fatal(err)
	}
	return node
}
