// A program that imports the resolver for gRPC, and nothing else.
package main

import (
	"fmt"

	"github.com/hearsay-gossip/hearsay/discover/grpcdiscover"
)

func main() { fmt.Println(grpcdiscover.New(nil).Scheme()) }
