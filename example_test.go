package hearsay_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/seal"
)

// A node that joins has the cluster's data when WaitReady returns.
func ExampleNode_WaitReady() {
	ctx := context.Background()
	alice, err := hearsay.Start(ctx, hearsay.Config{Name: "alice", Bind: "127.0.0.1:0", Ring: seal.DevRing("dev")})
	if err != nil {
		log.Fatal(err)
	}
	defer alice.Shutdown(ctx)
	if _, err := alice.Facts("config").Put(ctx, "mode", "dark"); err != nil {
		log.Fatal(err)
	}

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
	mode, found := bob.Facts("config").Get("mode")
	fmt.Println(mode.Value, found)
	// Output: dark true
}

// Shutdown works after the program's context has ended. Its error tells you whether data may be lost.
func ExampleNode_Shutdown() {
	ctx, stop := context.WithCancel(context.Background())
	node, err := hearsay.Start(ctx, hearsay.Config{Name: "alice", Bind: "127.0.0.1:0", Ring: seal.DevRing("dev")})
	if err != nil {
		log.Fatal(err)
	}
	stop() // as a signal would do

	switch err := node.Shutdown(ctx); {
	case errors.Is(err, hearsay.ErrUndelivered):
		fmt.Println("the last writes or broadcasts may be lost")
	case err != nil:
		fmt.Println(err)
	default:
		fmt.Println("stopped")
	}
	// Output: stopped
}

// Calling Leave before Shutdown gives the node more time to deliver its unsent data.
func ExampleNode_Leave() {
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

	patient, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	report, err := bob.Leave(patient)
	fmt.Println(report.Acked, "of", report.Asked, "members confirmed the leave:", err)
	// Output: 1 of 1 members confirmed the leave: <nil>
}

// If a node cannot join, the error says why. Here the two nodes have different encryption keys.
func ExampleNode_Join() {
	ctx := context.Background()
	alice, err := hearsay.Start(ctx, hearsay.Config{Name: "alice", Bind: "127.0.0.1:0", Ring: seal.DevRing("dev")})
	if err != nil {
		log.Fatal(err)
	}
	defer alice.Shutdown(ctx)
	bob, err := hearsay.Start(ctx, hearsay.Config{Name: "bob", Bind: "127.0.0.1:0", Ring: seal.DevRing("staging")})
	if err != nil {
		log.Fatal(err)
	}
	defer bob.Shutdown(ctx)

	_, err = bob.Join(ctx, alice.Self().Addr.String())
	reason, _ := seal.ReasonOf(err)
	fmt.Println(reason)
	// Output: wrong_cluster
}

// Only nodes that publish the role "db" may join.
func ExampleConfig_admit() {
	ctx := context.Background()
	onlyDatabases := func(c hearsay.Candidate) error {
		if string(c.Meta["role"]) != "db" {
			return errors.New("not a database")
		}
		return nil
	}
	db, err := hearsay.Start(ctx, hearsay.Config{
		Name: "db-1", Bind: "127.0.0.1:0", Ring: seal.DevRing("dev"),
		Meta: map[string][]byte{"role": []byte("db")}, Admit: onlyDatabases,
	})
	if err != nil {
		log.Fatal(err)
	}
	defer db.Shutdown(ctx)
	cache, err := hearsay.Start(ctx, hearsay.Config{Name: "cache-1", Bind: "127.0.0.1:0", Ring: seal.DevRing("dev")})
	if err != nil {
		log.Fatal(err)
	}
	defer cache.Shutdown(ctx)

	_, err = cache.Join(ctx, db.Self().Addr.String())
	fmt.Println(errors.Is(err, hearsay.ErrNotAdmitted))
	// Output: true
}

// Choose the targets of requests from AvailableMembers, and read their ports from their metadata.
func ExampleNode_AvailableMembers() {
	ctx := context.Background()
	alice, err := hearsay.Start(ctx, hearsay.Config{
		Name: "alice", Bind: "127.0.0.1:0", Ring: seal.DevRing("dev"),
		Meta: map[string][]byte{"port": []byte("8080")},
	})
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

	for _, m := range bob.AvailableMembers() {
		if !m.Self {
			fmt.Printf("%s serves on port %s\n", m.Name, bob.MetaOf(m.ID)["port"])
		}
	}
	// Output: alice serves on port 8080
}

// Place shards on LiveMembers, so that they do not move during a partition. Package ring does this with consistent
// hashing, which also moves fewer shards when a member joins.
func ExampleNode_LiveMembers() {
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

	var owners []string
	for _, m := range bob.LiveMembers() {
		owners = append(owners, m.Name)
	}
	slices.Sort(owners) // each node lists the members in a different order
	for shard := range 3 {
		fmt.Println("shard", shard, "is on", owners[shard%len(owners)])
	}
	// Output:
	// shard 0 is on alice
	// shard 1 is on bob
	// shard 2 is on alice
}

// Alice learns that Bob has joined, and then that he has left.
func ExampleNode_HandleEvents() {
	ctx := context.Background()
	alice, err := hearsay.Start(ctx, hearsay.Config{Name: "alice", Bind: "127.0.0.1:0", Ring: seal.DevRing("dev")})
	if err != nil {
		log.Fatal(err)
	}
	defer alice.Shutdown(ctx)
	news := make(chan string, 16)
	alice.HandleEvents(ctx, func(_ context.Context, e hearsay.Event) {
		switch e.Kind {
		case hearsay.Joined, hearsay.Recovered:
			news <- e.Member.Name + " is up"
		case hearsay.Died, hearsay.Left:
			news <- e.Member.Name + " is down"
		case hearsay.Resync:
			news <- "events were lost, so read AvailableMembers again"
		}
	})

	bob, err := hearsay.Start(ctx, hearsay.Config{
		Name: "bob", Bind: "127.0.0.1:0", Ring: seal.DevRing("dev"),
		Seeds: []string{alice.Self().Addr.String()},
	})
	if err != nil {
		log.Fatal(err)
	}
	if err := bob.WaitReady(ctx); err != nil {
		log.Fatal(err)
	}
	fmt.Println(<-news)
	if err := bob.Shutdown(ctx); err != nil {
		log.Fatal(err)
	}
	fmt.Println(<-news)
	// Output:
	// bob is up
	// bob is down
}

// Each node publishes its own metadata, and the other members receive an event for each change.
func ExampleNode_SetMeta() {
	ctx := context.Background()
	alice, err := hearsay.Start(ctx, hearsay.Config{Name: "alice", Bind: "127.0.0.1:0", Ring: seal.DevRing("dev")})
	if err != nil {
		log.Fatal(err)
	}
	defer alice.Shutdown(ctx)
	versions := make(chan string, 16)
	alice.HandleEvents(ctx, func(_ context.Context, e hearsay.Event) {
		if e.Kind == hearsay.MetaSet && e.Key == "version" {
			versions <- e.Member.Name + " runs " + string(e.Value)
		}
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
	if err := bob.SetMeta(ctx, "version", []byte("1.2.3")); err != nil {
		log.Fatal(err)
	}
	fmt.Println(<-versions)
	// Output: bob runs 1.2.3
}

// The prefix is part of each key. Package view has more examples for the KV store.
func ExampleNode_Facts() {
	ctx := context.Background()
	node, err := hearsay.Start(ctx, hearsay.Config{Name: "alice", Bind: "127.0.0.1:0", Ring: seal.DevRing("dev")})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Shutdown(ctx)

	if _, err := node.Facts("app").Put(ctx, "color", "blue"); err != nil {
		log.Fatal(err)
	}
	for fact := range node.Facts("").All() {
		fmt.Println(fact.Key, "=", fact.Value)
	}
	// Output: app/color = blue
}

// WaitReplicated waits until a write is durable. A real cluster would ask for two or three copies.
func ExampleNode_WaitReplicated() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "data")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	node, err := hearsay.Start(ctx, hearsay.Config{
		Name: "alice", Bind: "127.0.0.1:0", Ring: seal.DevRing("dev"),
		DataDir: dir,
	})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Shutdown(ctx)

	dot, err := node.Facts("orders").Put(ctx, "17", "paid")
	if err != nil {
		log.Fatal(err)
	}
	if err := node.WaitReplicated(ctx, dot, 1); err != nil {
		log.Fatal(err)
	}
	fmt.Println("disks that have the write:", node.Saved(dot))
	// Output: disks that have the write: 1
}
