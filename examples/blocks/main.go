// Command blocks is a toy blockchain. Each node is given the address of one other node, and finds the rest. A node
// that creates a block broadcasts it, and a node that has missed a block requests it with a query. The command runs
// its nodes on loopback with limited bandwidth, and fails unless all nodes end up with the same chain.
//
// The node that creates a block uploads it only once, and the other nodes forward the pieces to each other.
// Reaching the whole cluster therefore usually takes less than twice as long as sending the block to a single peer.
//
// Each block contains the hash of its parent, so a node can request any parent that it lacks. Once a second, each
// node also asks a peer for its latest block, and for missing transactions (see [Pool]). Any node can create a
// block, and the longest branch wins. The tests run the same [Peer] in the simulator, with packet loss, a late join,
// a fork, and a partition that is long enough to lose messages.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"time"
)

// Bounds of the flags, so that the nodes and their memory fit a laptop.
const (
	nodesMax  = 200
	blocksMax = 1000
	// sizeMax is what fits the answer to a query, almost 1 MiB, with the block's header.
	sizeMax size = 1_000_000
)

// storyMax ends a story in which something does not come about.
const storyMax = 2 * time.Minute

var errFlag = errors.New("out of range")

func main() {
	p := plan{size: 1_000_000}
	flag.IntVar(&p.nodes, "nodes", 10, "nodes, beside one that joins late")
	flag.IntVar(&p.blocks, "blocks", 5, "blocks that they make, one after another")
	flag.Var(&p.size, "size", "payload of a block: 1MB, 64KB, 500B")
	flag.IntVar(&p.mbit, "mbit", 20, "bandwidth at which each node sends, in Mbit/s; 0: no limit")
	flag.Parse()
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt)
	defer cancel()
	ctx, stop := context.WithTimeout(ctx, storyMax)
	defer stop()
	err := p.check()
	if err == nil {
		err = story(ctx, os.Stdout, p)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "blocks:", err)
		os.Exit(1)
	}
}

// check returns all that is wrong with the flags.
func (p *plan) check() error {
	var errs []error
	if p.nodes < 1 || p.nodes > nodesMax {
		errs = append(errs, fmt.Errorf("-nodes %w: %d, want 1 to %d", errFlag, p.nodes, nodesMax))
	}
	if p.blocks < 1 || p.blocks > blocksMax {
		errs = append(errs, fmt.Errorf("-blocks %w: %d, want 1 to %d", errFlag, p.blocks, blocksMax))
	}
	if p.mbit < 0 {
		errs = append(errs, fmt.Errorf("-mbit %w: %d, want 0 or more", errFlag, p.mbit))
	}
	return errors.Join(errs...)
}

// size is a number of bytes on the command line.
type size int

var units = []struct {
	suffix string
	bytes  int
}{{"MB", 1_000_000}, {"KB", 1_000}, {"B", 1}, {"", 1}}

// String implements [flag.Value].
func (s size) String() string {
	for _, u := range units {
		if int(s) >= u.bytes && int(s)%u.bytes == 0 {
			return strconv.Itoa(int(s)/u.bytes) + " " + u.suffix
		}
	}
	return "0 B"
}

// Set implements [flag.Value].
func (s *size) Set(text string) error {
	for _, u := range units {
		if digits, ok := strings.CutSuffix(text, u.suffix); ok {
			n, err := strconv.Atoi(strings.TrimSpace(digits))
			if err != nil || n < 0 || n > int(sizeMax)/u.bytes {
				return fmt.Errorf("%w: want 0B to %v", errFlag, sizeMax)
			}
			*s = size(n * u.bytes)
			return nil
		}
	}
	return nil // the last unit fits every text
}
