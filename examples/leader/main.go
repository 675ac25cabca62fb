// Command leader elects a leader. Gossip cannot: two halves of a cut network would each
// have one. So hearsay finds and connects the peers, and hashicorp/raft elects one of them. The
// command runs three nodes on the loopback interface, ends the leader, and says who follows it.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"os"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/seal"
)

// voters is how many nodes elect. A majority of them must live.
const voters = 3

func main() {
	if err := demo(context.Background(), os.Stdout); err != nil {
		log.Fatal(err)
	}
}

// demo elects a leader twice.
func demo(ctx context.Context, out io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	var electors []*Elector
	cfg := hearsay.Local()
	cfg.Ring, cfg.Logger = seal.DevRing("leader"), slog.New(slog.DiscardHandler)
	for i := range voters {
		cfg.Name = fmt.Sprintf("node-%d", i+1)
		e, err := NewElector(ctx, cfg)
		if err != nil {
			return err
		}
		defer e.Close()
		electors = append(electors, e)
		cfg.Seeds = []string{electors[0].node.Self().Addr.String()}
	}
	for _, e := range electors {
		if err := e.Begin(ctx, voters); err != nil {
			return err
		}
	}
	leader, err := leaderOf(ctx, electors)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "%d nodes have elected a leader\n", voters)
	if err := electors[leader].Close(); err != nil {
		return err
	}
	if _, err = leaderOf(ctx, slices.Delete(electors, leader, leader+1)); err != nil {
		return err
	}
	fmt.Fprintln(out, "it has ended, and the others have elected another one")
	return nil
}

// leaderOf waits until the nodes agree on one of them, and returns its index.
func leaderOf(ctx context.Context, electors []*Elector) (int, error) {
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	for {
		name := electors[0].Leader()
		if !slices.ContainsFunc(electors, func(e *Elector) bool { return e.Leader() != name }) {
			if i := slices.IndexFunc(electors, func(e *Elector) bool { return e.Name() == name }); i >= 0 {
				return i, nil
			}
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return 0, fmt.Errorf("no leader: %w", ctx.Err())
		}
	}
}
