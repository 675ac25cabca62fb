// Command run simulates stores of shared facts until an invariant is violated. Then it makes the
// plan smaller, prints what happened in it, and writes it to a file.
//
//	go run ./internal/sim/stores/run [-seed 1] [-runs 1000] [-near PLAN]
//	go run ./internal/sim/stores/run PLAN ...
package main

import (
	"flag"
	"fmt"
	"os"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/sim/check"
	"github.com/hearsay-gossip/hearsay/internal/sim/stores"
	"github.com/hearsay-gossip/hearsay/internal/sim/swarm"
)

func main() {
	seed := flag.Uint64("seed", 1, "random seed of the first run")
	runs := flag.Int("runs", 1000, "how many")
	near := flag.String("near", "", "file of a plan that is played with other luck each time")
	flag.Parse()
	var err error
	if flag.NArg() > 0 {
		err = replay(flag.Args())
	} else {
		err = search(*near, swarm.Seed(*seed), *runs)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "stores:", err)
		os.Exit(1)
	}
}

func search(near string, seed swarm.Seed, runs int) error {
	plan, err := stores.Near(near)
	if err != nil {
		return err
	}
	start := time.Now()
	sum := stores.Search(plan, seed, runs)
	fmt.Printf("%d runs, %.0f virtual hours, in %.1f s\n", sum.Runs, sum.Time.Hours(), time.Since(start).Seconds())
	for i, count := range sum.Checks {
		if count > 0 {
			fmt.Printf("  %-4s %12d checks\n", check.Invariant(i), count)
		}
	}
	if sum.Found == nil {
		return nil
	}
	fmt.Println(sum.Found, "\nshrinking …")
	small := stores.Shrink(plan(swarm.Seed(sum.Found.Seed)), sum.Found)
	name := fmt.Sprintf("%v-%v.json", sum.Found.Invariant, small.Seed)
	if err := os.WriteFile(name, small.Encode(), 0o644); err != nil {
		return err
	}
	fmt.Println("written to", name)
	return play(small)
}

func replay(files []string) error {
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		plan, err := stores.Parse(text)
		if err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
		if err := play(plan); err != nil {
			return err
		}
	}
	return nil
}

// play tells what happens in a plan, and returns what it violates.
func play(plan *stores.Plan) error {
	if v := stores.Run(plan, func(line string) { fmt.Println(line) }).Found; v != nil {
		return v
	}
	return nil
}
