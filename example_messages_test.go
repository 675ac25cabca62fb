package hearsay_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/seal"
)

// A handler first checks for loss reports. A node also receives its own broadcasts.
func ExampleNode_Handle() {
	ctx := context.Background()
	node, err := hearsay.Start(ctx, hearsay.Config{Name: "alice", Bind: "127.0.0.1:0", Ring: seal.DevRing("dev")})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Shutdown(ctx)

	received := make(chan string, 16)
	node.Handle(ctx, "deploy", func(_ context.Context, m hearsay.Message) {
		if m.Missed > 0 || m.Lagged > 0 {
			received <- "messages were lost"
			return
		}
		received <- m.OriginName + " deploys " + string(m.Payload)
	})
	if _, err := node.Broadcast(ctx, hearsay.Message{Topic: "deploy", Payload: []byte("v2")}); err != nil {
		log.Fatal(err)
	}
	fmt.Println(<-received)
	// Output: alice deploys v2
}

// A handler that is registered in Subscribe misses nothing during startup. With DataDir, it also receives the
// messages that were sent during a short, clean restart.
func ExampleConfig_subscribe() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "data")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)

	received := make(chan string, 16)
	subscribe := func(node *hearsay.Node) {
		node.Handle(ctx, "invalidate", func(_ context.Context, m hearsay.Message) {
			if m.Missed > 0 || m.Lagged > 0 { // as after a crash
				received <- "clear the whole cache"
				return
			}
			received <- "drop " + string(m.Payload)
		})
	}
	node, err := hearsay.Start(ctx, hearsay.Config{
		Name: "alice", Bind: "127.0.0.1:0", Ring: seal.DevRing("dev"),
		DataDir: dir, Subscribe: subscribe,
	})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Shutdown(ctx)

	if _, err := node.Broadcast(ctx, hearsay.Message{Topic: "invalidate", Payload: []byte("user/7")}); err != nil {
		log.Fatal(err)
	}
	fmt.Println(<-received)
	// Output: drop user/7
}

// The receipt counts the members that have received the message, including the sender.
func ExampleNode_Broadcast() {
	ctx := context.Background()
	alice, err := hearsay.Start(ctx, hearsay.Config{Name: "alice", Bind: "127.0.0.1:0", Ring: seal.DevRing("dev")})
	if err != nil {
		log.Fatal(err)
	}
	defer alice.Shutdown(ctx)
	bob, err := hearsay.Start(ctx, hearsay.Config{
		Name: "bob", Bind: "127.0.0.1:0", Ring: seal.DevRing("dev"),
		Seeds: []string{alice.Self().Addr.String()},
	})
	if err != nil {
		log.Fatal(err)
	}
	defer bob.Shutdown(ctx)
	if err := bob.WaitReady(ctx); err != nil {
		log.Fatal(err)
	}

	receipt, err := bob.Broadcast(ctx, hearsay.Message{Topic: "deploy", Payload: []byte("v2")})
	if err != nil {
		log.Fatal(err)
	}
	progress, err := receipt.Wait(ctx)
	fmt.Println("reached", progress.Reached, "of", progress.Live, err)
	// Output: reached 2 of 2 <nil>
}

// Send returns when Alice's node has the message. To learn that her handler has run, use Query.
func ExampleNode_Send() {
	ctx := context.Background()
	alice, err := hearsay.Start(ctx, hearsay.Config{Name: "alice", Bind: "127.0.0.1:0", Ring: seal.DevRing("dev")})
	if err != nil {
		log.Fatal(err)
	}
	defer alice.Shutdown(ctx)
	received := make(chan hearsay.Message, 16)
	alice.Handle(ctx, "hint", func(_ context.Context, m hearsay.Message) { received <- m })

	bob, err := hearsay.Start(ctx, hearsay.Config{
		Name: "bob", Bind: "127.0.0.1:0", Ring: seal.DevRing("dev"),
		Seeds: []string{alice.Self().Addr.String()},
	})
	if err != nil {
		log.Fatal(err)
	}
	defer bob.Shutdown(ctx)
	if err := bob.WaitReady(ctx); err != nil {
		log.Fatal(err)
	}
	if err := bob.Send(ctx, alice.Self().ID, "hint", []byte("shard 7 is busy")); err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s\n", (<-received).Payload)
	// Output: shard 7 is busy
}

// Bob asks all members for their version, and takes the first answer.
func ExampleNode_Query() {
	ctx := context.Background()
	alice, err := hearsay.Start(ctx, hearsay.Config{Name: "alice", Bind: "127.0.0.1:0", Ring: seal.DevRing("dev")})
	if err != nil {
		log.Fatal(err)
	}
	defer alice.Shutdown(ctx)
	alice.HandleQueries(ctx, "version", func(context.Context, hearsay.Question) ([]byte, error) {
		return []byte("v2"), nil
	})

	bob, err := hearsay.Start(ctx, hearsay.Config{
		Name: "bob", Bind: "127.0.0.1:0", Ring: seal.DevRing("dev"),
		Seeds: []string{alice.Self().Addr.String()},
	})
	if err != nil {
		log.Fatal(err)
	}
	defer bob.Shutdown(ctx)
	if err := bob.WaitReady(ctx); err != nil {
		log.Fatal(err)
	}
	answers, err := bob.Query(ctx, hearsay.Query{Topic: "version"})
	if err != nil {
		log.Fatal(err)
	}
	defer answers.Close()
	for answer := range answers.All() {
		fmt.Printf("%s runs %s\n", answer.Name, answer.Payload)
		break // otherwise the loop waits for more answers until the timeout
	}
	// Output: alice runs v2
}

// Bob hands a value over to Alice, and deletes his copy only when her handler has confirmed that it has stored the
// value. After an error he may not know the outcome, so he keeps his copy and can try again.
func ExampleNode_Request() {
	ctx := context.Background()
	alice, err := hearsay.Start(ctx, hearsay.Config{Name: "alice", Bind: "127.0.0.1:0", Ring: seal.DevRing("dev")})
	if err != nil {
		log.Fatal(err)
	}
	defer alice.Shutdown(ctx)
	var stored sync.Map
	alice.HandleQueries(ctx, "store", func(_ context.Context, q hearsay.Question) ([]byte, error) {
		key, value, _ := strings.Cut(string(q.Payload), "=")
		stored.Store(key, value) // a repeated request does no harm
		return nil, nil
	})

	bob, err := hearsay.Start(ctx, hearsay.Config{
		Name: "bob", Bind: "127.0.0.1:0", Ring: seal.DevRing("dev"),
		Seeds: []string{alice.Self().Addr.String()},
	})
	if err != nil {
		log.Fatal(err)
	}
	defer bob.Shutdown(ctx)
	if err := bob.WaitReady(ctx); err != nil {
		log.Fatal(err)
	}
	carts := map[string]string{"cart-17": "3 apples"}
	owner, _ := bob.Lookup("alice")
	if _, err := bob.Request(ctx, owner.ID, "store", []byte("cart-17="+carts["cart-17"])); err == nil {
		delete(carts, "cart-17")
	}
	value, _ := stored.Load("cart-17")
	fmt.Println("alice has", value, "and bob has", len(carts), "carts")
	// Output: alice has 3 apples and bob has 0 carts
}
