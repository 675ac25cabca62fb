// Command metadata is the part of a clustered database by which its nodes know of
// each other: load, schema, tokens and status, each published by the node that it
// is about, with the generation of its run and a version. It runs a few nodes on
// the loopback interface and prints what one of them knows.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strconv"
	"text/tabwriter"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/seal"
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := demo(ctx, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "metadata:", err)
		os.Exit(1)
	}
}

// database is a node of it.
type database struct {
	Gossip
	node *hearsay.Node
}

var ring = seal.DevRing("metadata") // in production: seal.NewRing, once for all nodes

// start runs a node that publishes its states. Its identity outlives the run, so
// that others know it again.
func start(ctx context.Context, i int, epoch uint64, seeds ...string) (*database, error) {
	cfg := hearsay.Local()
	cfg.Name, cfg.Ring, cfg.Seeds, cfg.Logger = fmt.Sprint("db-", i), ring, seeds, slog.New(slog.DiscardHandler)
	cfg.Identity, cfg.Epoch = seal.IdentityFromSeed([32]byte{byte(i)}), epoch // in production: seal.LoadIdentity
	n, err := hearsay.Start(ctx, cfg)
	if err != nil {
		return nil, err
	}
	db := &database{Gossip{node: n}, n}
	return db, errors.Join(
		db.Publish(ctx, status, "bootstrapping"),
		db.Publish(ctx, tokens, fmt.Sprint(i*100, ",", i*100+50)),
		db.Publish(ctx, schema, "1"),
		db.Publish(ctx, load, strconv.Itoa(i*1000)),
		db.Publish(ctx, status, "normal"),
	)
}

// demo runs three nodes, migrates their schema, and starts one of them again.
func demo(ctx context.Context, out io.Writer) error {
	var all []*database
	var seeds []string
	for i := 1; i <= 3; i++ {
		db, err := start(ctx, i, 1, seeds...)
		if db != nil {
			defer db.node.Close()
		}
		if err != nil {
			return err
		}
		all = append(all, db)
		seeds = []string{all[0].node.Self().Addr.String()}
	}
	first, last := all[0], all[2]
	wait := func(what string, holds func() bool) error {
		if err := first.until(ctx, holds); err != nil {
			return fmt.Errorf("%s: %w", what, err)
		}
		fmt.Fprintf(out, "%s:\n", what)
		return first.print(out)
	}
	if err := wait("all three are normal", func() bool { return first.count(status, "normal") == 3 }); err != nil {
		return err
	}
	for _, db := range all {
		if err := db.Publish(ctx, schema, "2"); err != nil {
			return err
		}
	}
	if err := wait("all have schema 2", func() bool {
		newest, agreed := first.Schema()
		return newest == 2 && agreed && len(first.Endpoints()) == 3
	}); err != nil {
		return err
	}
	if err := last.node.Close(); err != nil {
		return err
	}
	again, err := start(ctx, 3, 2, seeds...)
	if again != nil {
		defer again.node.Close()
	}
	if err != nil {
		return err
	}
	return wait("db-3 is back, and what it said before is void", func() bool {
		e := first.Endpoints()[2]
		return e.Generation == 2 && e.States[status].Text == "normal"
	})
}

// until waits for a condition on what the node knows.
func (db *database) until(ctx context.Context, holds func() bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	events := db.node.Events(ctx) // before the first look, so that nothing is missed
	if holds() {
		return nil
	}
	for range events {
		if holds() {
			return nil
		}
	}
	return context.Cause(ctx)
}

// count returns how many nodes have a state.
func (db *database) count(state, text string) int {
	n := 0
	for _, e := range db.Endpoints() {
		if e.States[state].Text == text {
			n++
		}
	}
	return n
}

func (db *database) print(out io.Writer) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "  NODE\tUP\tGENERATION\tVERSION\tSTATUS\tLOAD\tSCHEMA\tTOKENS")
	for _, e := range db.Endpoints() {
		fmt.Fprintf(w, "  %s\t%v\t%d\t%d", e.Name, e.Up, e.Generation, e.Version())
		for _, state := range []string{status, load, schema, tokens} {
			fmt.Fprintf(w, "\t%s", e.States[state].Text)
		}
		fmt.Fprintln(w)
	}
	return w.Flush()
}
