// Command ratelimit limits each client's request rate across a whole cluster. It keeps the rules as typed values in
// the KV store, and counts requests in counters that expire with their time window. Rules and counts survive a restart
// of all nodes. The command reads lines from standard input: "CLIENT" makes a request, and "CLIENT LIMIT SECONDS"
// sets a rule.
//
// The limit is approximate, because each node decides without consulting the others. During a partition, a client
// may be able to use its full allowance on each side.
package main

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/seal"
)

func main() {
	cfg := hearsay.LAN()
	cfg.Ring = seal.DevRing("ratelimit") // for one machine; see seal.LoadRing
	flag.StringVar(&cfg.Name, "name", "a", "name of this node")
	flag.StringVar(&cfg.Bind, "bind", "127.0.0.1:7946", "address of this node")
	flag.StringVar(&cfg.DataDir, "data", "data", "directory in which the node keeps its state")
	join := flag.String("join", "", "addresses of other nodes, separated by spaces")
	flag.Parse()
	cfg.Seeds = strings.Fields(*join)

	ctx := context.Background()
	node, err := hearsay.Start(ctx, cfg)
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
	limiter := NewLimiter(node, time.Now)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var client string
		var rule Rule
		answer, allowed := "rule set", true
		switch fields, _ := fmt.Sscan(lines.Text(), &client, &rule.Limit, &rule.Seconds); fields {
		case 1:
			answer = "allowed"
			allowed, err = limiter.Allow(ctx, client)
		case 3:
			err = limiter.SetRule(ctx, client, rule)
		default:
			continue
		}
		if err != nil {
			answer = err.Error()
		} else if !allowed {
			answer = "refused"
		}
		fmt.Println(answer)
	}
}
