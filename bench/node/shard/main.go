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
	var c member.Config
	flag.IntVar(&c.Index, "index", 0, "the number of this member")
	flag.IntVar(&c.Count, "count", 3, "the number of members")
	flag.StringVar(&c.DataDir, "data-dir", "", "the `directory` for this member's files; without one, the map is in memory")
	flag.Int64Var(&c.CacheBytes, "cache-bytes", 0, "make the map a cache with this limit")
	flag.Parse()
	m, err := member.Start(context.Background(), c)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("settled")
	<-m.Node.Done()
	log.Fatal(m.Node.Err())
}
