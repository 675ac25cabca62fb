// Command maelstrom is a node for Maelstrom, a test workbench for distributed systems. It exchanges JSON on standard
// input and output, and serves the workloads broadcast, g-set, unique-ids and echo. It uses only hearsay's broadcast
// protocol, package internal/core/broadcast, without failure detection, sockets or encryption. The member list is fixed, so a
// partitioned node is never declared dead.
//
// A node acknowledges a broadcast as soon as it accepts it, and includes the value in all later reads. Duplicates are
// detected by message ID, so a value that clients broadcast twice appears twice. The node ignores the topology that
// Maelstrom suggests, and loses its state when it restarts, which Maelstrom allows.
//
// Maelstrom requires Java. To pass flags to the node, wrap it in a script. All nodes need the same flags.
//
//	go build -o node ./test/maelstrom
//	printf '#!/bin/sh\nexec "$(dirname "$0")/node" -batch 300ms\n' > node.sh && chmod +x node.sh
//	maelstrom test -w broadcast --bin ./node.sh --node-count 25 --time-limit 20 --rate 100 --latency 100 --nemesis partition
//
// "go test ./test/maelstrom -v" runs challenges 3c to 3e of Gossip Glomers (https://fly.io/dist-sys/) in virtual
// time, without Maelstrom, and prints the messages per request and the latency. The node passes 3d with -batch 300ms,
// and 3e with -batch 1300ms. It also passes 3d without a hub, with -ack-delay 30s. That delay is longer than the
// test, so all acknowledgments are piggybacked and nothing is retransmitted. Nodes then discover lost messages from
// gaps in the sequence numbers, and by comparing with their peers.
package main

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"time"
)

func main() {
	cfg := Config{Log: slog.New(slog.NewTextHandler(os.Stderr, nil)), Rand: rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))}
	flag.DurationVar(&cfg.Batch, "batch", 0, "how long broadcasts wait for company at the hub; 0: none, and no hub")
	flag.DurationVar(&cfg.AckDelay, "ack-delay", AckDelay, "how long an ack waits for a message to ride on")
	flag.DurationVar(&cfg.Compare, "compare", Compare, "how often a node compares what it has with another")
	flag.Parse()
	if flag.NArg() > 0 || cfg.Batch < 0 || cfg.AckDelay < 0 || cfg.Compare <= 0 {
		fmt.Fprintln(os.Stderr, "maelstrom: durations must not be negative, -compare not zero, and there are no arguments")
		os.Exit(2)
	}
	if err := run(NewNode(cfg), os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "maelstrom:", err)
		os.Exit(1)
	}
}

// run drives a node by the clock until its input ends. It hands in all lines that have
// arrived before it tells the time, so that the resulting messages can be combined.
func run(node *Node, in io.Reader, out io.Writer) error {
	start := time.Now()
	lines := make(chan []byte)
	failed := make(chan error, 1)
	done := make(chan struct{})
	defer close(done)
	go func() {
		failed <- read(in, lines, done)
		close(lines)
	}()
	w := bufio.NewWriter(out)
	timer := time.NewTimer(0)
	for {
		select {
		case line, open := <-lines:
			if !open {
				return <-failed
			}
			node.Line(time.Since(start), line)
		case <-timer.C:
		}
		at, any := node.Deadline()
		if now := time.Since(start); any && at <= now {
			node.Tick(now)
			at, any = node.Deadline()
		}
		for _, line := range node.Output() {
			_, _ = w.Write(append(line, '\n')) // Flush reports it
		}
		if err := w.Flush(); err != nil {
			return fmt.Errorf("write output: %w", err)
		}
		if any {
			timer.Reset(time.Until(start.Add(at)))
		}
	}
}

// read passes on lines, of any length, until the input ends or done is closed.
func read(in io.Reader, lines chan<- []byte, done <-chan struct{}) error {
	for r := bufio.NewReader(in); ; {
		line, err := r.ReadBytes('\n')
		if len(line) > 0 {
			select {
			case lines <- line:
			case <-done:
				return nil
			}
		}
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return fmt.Errorf("read input: %w", err)
		}
	}
}
