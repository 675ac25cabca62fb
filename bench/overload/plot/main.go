// Command plot draws the results of the workload overload.
//
//	go run . overload -keep overload.json
//	go run ./overload/plot < overload.json > overload.svg
package main

import (
	"flag"
	"fmt"
	"os"

	"github.com/hearsay-gossip/hearsay/bench/overload"
)

func main() {
	other := flag.String("other", "other", "the `label` of the system other")
	flag.Parse()
	if flag.NArg() > 0 {
		fmt.Fprintln(os.Stderr, "plot takes no arguments: it reads the results from standard input")
		os.Exit(2)
	}
	svg, err := overload.Plot(os.Stdin, *other)
	if err == nil {
		_, err = os.Stdout.WriteString(svg)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
