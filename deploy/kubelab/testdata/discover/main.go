// Command discover stands in for the tool of a cloud. Its one instance is the host of the control plane.
package main

import (
	"fmt"
	"log"
	"os"
	"slices"
)

func main() {
	if !slices.Contains(os.Args, "addrs") || !slices.Contains(os.Args, "tag_value=hearsay") {
		log.Fatalf("unexpected arguments: %q", os.Args)
	}
	fmt.Println("172.30.0.100")
}
