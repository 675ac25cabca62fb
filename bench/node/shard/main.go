// Command shard is a member of the workload shards. It prints a line when it has its keys.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"

	"github.com/hearsay-gossip/hearsay/bench/shards/member"
)

func main() {
	index := flag.Int("index", 0, "the number of this member")
	count := flag.Int("count", 3, "the number of members")
	dataDir := flag.String("data-dir", "", "the `directory` for this member's files; without one, the map is in memory")
	flag.Parse()
	n, _, err := member.Start(context.Background(), *index, *count, *dataDir)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("settled")
	<-n.Done()
	log.Fatal(n.Err())
}
