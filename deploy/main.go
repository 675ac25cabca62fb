// Command deploy makes what operators install, from the commit that is checked out: programs
// for each platform, packages, a container image, checksums, and a list of the modules inside.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"

	"github.com/hearsay-gossip/hearsay/deploy/pack"
)

func main() {
	checkout := flag.String("checkout", "..", "the `directory` of hearsay's repository")
	out := flag.String("out", "../dist", "the `directory` for the results, which replace those of an earlier run")
	list := flag.String("platforms", "", "some of the platforms, such as linux/amd64, separated by commas or spaces (default: all)")
	flag.Parse()
	platforms, err := pack.PlatformsIn(*list)
	if err != nil {
		fmt.Fprintln(os.Stderr, "deploy:", err)
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := pack.Release(ctx, *checkout, *out, platforms); err != nil {
		fmt.Fprintln(os.Stderr, "deploy:", err)
		os.Exit(1)
	}
}
