// A program that was written for memberlist. It prints whether hearsay has taken its place.
package main

import (
	"fmt"
	"io"
	"log"

	"github.com/hashicorp/memberlist"
)

func main() {
	cfg := memberlist.DefaultLocalConfig()
	cfg.BindAddr, cfg.BindPort, cfg.LogOutput = "127.0.0.1", 0, io.Discard
	list, err := memberlist.Create(cfg)
	if err != nil {
		log.Fatal(err)
	}
	defer list.Shutdown()
	_, replaced := any(list).(interface{ Protocol() string })
	fmt.Println("members:", list.NumMembers(), "replaced:", replaced)
}
