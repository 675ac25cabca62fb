// Command ring is a small replicated cache in the style of Dynamo. A consistent-hash ring assigns each key to three
// home nodes in different zones. Without flags, the command runs six nodes on loopback, kills and restarts a node,
// and checks that no data was lost. With -name it runs a single node, which serves the cache over HTTP:
//
//	go run ./examples/ring -name ann -zone north -bind 127.0.0.1:7001 -http 127.0.0.1:8001
//	go run ./examples/ring -name bob -zone south -join 127.0.0.1:7001 -http 127.0.0.1:8002
//	go run ./examples/ring -name cat -zone west  -join 127.0.0.1:7001 -http 127.0.0.1:8003
//	curl -X PUT --data-binary blue http://127.0.0.1:8001/keys/color
//	curl http://127.0.0.1:8003/keys/color
//
// # How it works
//
//   - Sloppy quorum: a write goes to the key's three homes, and succeeds after two acknowledgments. If a home is
//     suspect or does not respond within a second, the write also goes to a stand-in.
//   - Hinted handoff: a stand-in remembers which home a write was meant for, and hands the write over when that
//     home recovers.
//   - Rebalancing: when a member dies, the next member on the ring takes over its keys, and receives copies from the
//     other homes. A member that returns gets its keys back in the same way. A former home drops a key once all
//     current homes have it.
//   - Read repair: a read that finds an outdated replica updates that replica.
//
// The nodes talk to each other over HTTP, as a database with its own protocol would. A new program can hand its
// data over with hearsay.Node.Request instead, and can avoid moving it during a restart with ring.Options.Grace.
//
// # What is promised
//
// An acknowledged write survives the loss of one replica, provided that no second replica is lost before the cache
// has made a new copy. Suspicions and partitions lose no writes: once all handoffs have finished, a read returns the
// acknowledged value or a newer value. The tests check this in the simulator, with skewed clocks. The cache has
// these limits:
//
//   - Of two concurrent writes, the later timestamp wins, even if the hosts' clocks disagree.
//   - You may not see your own write immediately. During a partition, and briefly after each membership change, a
//     read may go to other replicas than the write did, and return an old value or nothing.
//   - A write that fails with [ErrReplicas] may still take effect.
//   - There is no deletion, expiry, memory limit or persistence.
//   - There is no authentication, so serve the HTTP interface only on loopback.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/seal"
)

// keys are the ring keys of all nodes of the example; in production seal.NewRing makes them, once
// for all nodes.
var keys = seal.DevRing("ring-example")

// leaveTimeout bounds the goodbye of a node that is interrupted; the others
// confirm it within milliseconds.
const leaveTimeout = 5 * time.Second

func main() {
	var s setup
	flag.StringVar(&s.name, "name", "", "run one node of this name, until interrupted")
	flag.StringVar(&s.zone, "zone", "", "the zone in which it is")
	flag.StringVar(&s.listen, "http", "127.0.0.1:0", "where it serves the cache")
	flag.StringVar(&s.bind, "bind", "", "where it gossips; default a free port of 127.0.0.1")
	join := flag.String("join", "", "addresses of other nodes, with commas between")
	flag.Parse()
	if flag.NArg() > 0 || s.name == "" && flag.NFlag() > 0 {
		fmt.Fprintln(os.Stderr, "ring: the flags are for one node, which needs -name; there are no arguments")
		os.Exit(2)
	}
	s.keys = keys
	if *join != "" {
		s.seeds = strings.Split(*join, ",")
	}
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt)
	defer cancel()
	if err := run(ctx, s); err != nil && !errors.Is(err, context.Canceled) {
		fmt.Fprintln(os.Stderr, "ring:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, s setup) error {
	if s.name == "" {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
		defer cancel()
		return story(ctx, os.Stdout)
	}
	a, err := start(ctx, s)
	if err != nil {
		return err
	}
	fmt.Printf("%s serves %s/keys/NAME; others join with -join %s\n", s.name, a.url, a.node.Self().Addr)
	<-ctx.Done()
	leaving, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveTimeout)
	defer cancel()
	_, err = a.node.Leave(leaving)
	return errors.Join(err, a.close())
}
