package hearsay_test

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/seal"
)

// This program joins a cluster, writes a greeting to the KV store, and prints the greetings of all nodes as they
// arrive. Run it in two terminals:
//
//	go run . -name alice -bind 127.0.0.1:7001
//	go run . -name bob -bind 127.0.0.1:7002 -join 127.0.0.1:7001
func Example() {
	name := flag.String("name", "", "unique name of this node")
	bind := flag.String("bind", "127.0.0.1:0", "address to listen on")
	join := flag.String("join", "", "address of a running node")
	flag.Parse()

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()

	node, err := hearsay.Start(ctx, hearsay.Config{
		Name:  *name,
		Bind:  *bind,
		Seeds: strings.Fields(*join),
		Ring:  seal.DevRing("dev"), // a publicly known encryption key, for development only
	})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Shutdown(ctx) // leaves the cluster gracefully, even after ctx is canceled

	if err := greet(ctx, node, *name); err != nil {
		log.Print(err)
	}
}

func greet(ctx context.Context, node *hearsay.Node, name string) error {
	if err := node.WaitReady(ctx); err != nil { // wait for a copy of the cluster's data
		return err
	}
	greetings := node.Facts("greetings")
	if _, err := greetings.Put(ctx, name, "hello from "+name); err != nil {
		return err
	}
	for change := range greetings.Watch(ctx, "") { // current values, then changes until Ctrl-C
		if change.Kind == hearsay.ChangeSet {
			fmt.Println(change.Fact.Value)
		}
	}
	return nil
}
