package demo

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
)

const (
	// storyWriteEvery is the time between two writes in the story, which has only a moment for them.
	storyWriteEvery = 5 * time.Millisecond
	// writesBefore is how many writes the map acknowledges before one of its holders is killed.
	writesBefore = 100
	// storyLook is how often the story reads the status of the map.
	storyLook = 25 * time.Millisecond
)

// shard is the chapter in which a holder of a map crashes under load.
func (s *story) shard(ctx context.Context) error {
	ctx, cancel := s.within(ctx, boundMap)
	defer cancel()
	holders := holdersAmong(s.running())
	writer, victim := holders[0], holders[len(holders)-1]
	r := &s.report.Map
	r.Holders, r.Killed = len(holders), s.nameAt(victim)
	s.begin("A sharded map loses a member", wrap(fmt.Sprintf(
		"%s open the map %q, which has three copies of each key. While %s writes to it, %s is killed.",
		strings.Join(namesOf(holders, s.nameAt), ", "), mapName, s.nameAt(writer), r.Killed), textWidth)...)
	client, err := s.openMap(ctx, holders, writer)
	if err != nil {
		return err
	}
	stop := make(chan struct{})
	var loading sync.WaitGroup
	loading.Go(func() { client.load(ctx, storyWriteEvery, stop) })
	endLoad := sync.OnceFunc(func() {
		close(stop)
		loading.Wait()
	})
	defer endLoad()
	if err := until(ctx, "writing to the map", func() bool { return client.ledger.tally().Acknowledged >= writesBefore }); err != nil {
		return err
	}

	began := time.Now()
	if err := s.kill(victim); err != nil {
		return err
	}
	var moved *move
	if err := until(ctx, "restoring the copies of the map", func() bool {
		status, latest := client.look(ctx)
		moved = cmp.Or(latest, moved)
		return moved != nil && isWhole(&status, len(holders)-1)
	}); err != nil {
		return err
	}
	r.Moved, r.RestoredS = moved.shards, seconds(began, time.Now())
	s.long(line{r.RestoredS, moved.String()})

	endLoad()
	client.ledger.recheck(time.Now())
	if err := until(ctx, "reading the writes back", func() bool {
		client.readDue(ctx)
		return client.ledger.tally().Unavailable == 0
	}); err != nil {
		return err
	}
	writes := client.ledger.tally()
	r.Acknowledged, r.ReadBack = writes.Acknowledged, writes.ReadBack
	s.long(line{seconds(began, time.Now()), fmt.Sprintf("%s has read every key again: %s.", s.nameAt(writer), writes)})
	return nil
}

// openMap opens the map at its holders, and returns a client when each has its share.
func (s *story) openMap(ctx context.Context, holders []int, writer int) (*carts, error) {
	for _, i := range holders {
		if err := hold(ctx, s.node(i)); err != nil {
			return nil, fmt.Errorf("open the map at %s: %w", s.nameAt(i), err)
		}
	}
	client, err := connect(ctx, s.node(writer))
	if err != nil {
		return nil, err
	}
	err = until(ctx, "opening the map", func() bool {
		status, _ := client.look(ctx)
		return isWhole(&status, len(holders))
	})
	client.moves.begin()
	return client, err
}

// isWhole reports whether a map is at rest among some number of owners, with all its copies.
func isWhole(status *api.MapStatus, owners int) bool {
	return status.Settled && isAtRest(status) && len(ownersIn(status)) == owners && status.FewestCopies >= status.Copies
}

// until waits until a condition holds. A result that comes after the end of ctx does not count, since its calls were cut short.
func until(ctx context.Context, what string, holds func() bool) error {
	for !holds() && sleep.For(ctx, storyLook) {
	}
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("%s: %w", what, late(err))
	}
	return nil
}
