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
	flag.Parse()
	n, _, err := member.Start(context.Background(), *index)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("settled")
	<-n.Done()
	log.Fatal(n.Err())
}
