package demo

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/mapstatus"
	"github.com/hearsay-gossip/hearsay/shard"
)

const (
	mapName = "carts"
	// holdersMax is how many nodes hold the map. Each side of a partition then has enough for all copies.
	holdersMax = 6
	// writeEvery is the time between two writes of the load.
	writeEvery = 100 * time.Millisecond
	// callers is how many calls may be under way. The load slows down when all of them wait, as on an overloaded link.
	callers = 4
	// callBound is how long a call waits for the owner of its key. That outlasts the detection of a crash.
	callBound = 3 * time.Second
)

// mapOptions needs no careful Merge, because each key is written only once.
var mapOptions = shard.Options[int]{Merge: shard.Later[int], MaxBytes: 1 << 20}

// holdersAmong chooses the holders of the map, at even distances.
func holdersAmong(nodes []int) []int {
	holders := make([]int, min(holdersMax, len(nodes)))
	for k := range holders {
		holders[k] = nodes[k*len(nodes)/len(holders)]
	}
	return holders
}

// hold makes a node a holder of the map, until the node ends.
func hold(ctx context.Context, node *hearsay.Node) error {
	_, err := shard.Open(ctx, node, mapName, mapOptions)
	return err
}

// store is the part of [shard.Map] that the load calls.
type store interface {
	Put(ctx context.Context, key string, value int) error
	Get(ctx context.Context, key string) (value int, found bool, err error)
	Delete(ctx context.Context, key string) error
}

// carts is a client of the map. It has no copies, so each of its reads is answered by the owner of the key.
type carts struct {
	node   *hearsay.Node
	store  store
	ledger ledger
	moves  moves
}

// connect returns a client that works until its node ends.
func connect(ctx context.Context, node *hearsay.Node) (*carts, error) {
	m, err := shard.Connect(ctx, node, mapName, mapOptions)
	if err != nil {
		return nil, fmt.Errorf("connect to the map: %w", err)
	}
	return &carts{node: node, store: m}, nil
}

// load writes and reads until stop is closed or ctx ends. After stop, it finishes the calls that are under way.
func (c *carts) load(ctx context.Context, every time.Duration, stop <-chan struct{}) {
	tick := time.Tick(every)
	var all sync.WaitGroup
	for range callers {
		all.Go(func() {
			for {
				select {
				case <-tick:
					c.write(ctx)
					c.readDue(ctx)
				case <-stop:
					return
				case <-ctx.Done():
					return
				}
			}
		})
	}
	all.Wait()
}

func keyOf(number int) string { return "cart-" + strconv.Itoa(number) }

func (c *carts) write(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, callBound)
	defer cancel()
	number := c.ledger.next()
	err := c.store.Put(ctx, keyOf(number), number)
	c.ledger.wrote(time.Now(), number, err)
}

// readDue reads the writes that are due now.
func (c *carts) readDue(ctx context.Context) {
	now := time.Now()
	for ctx.Err() == nil {
		w := c.ledger.take(now)
		if w == nil {
			return
		}
		c.read(ctx, w)
	}
}

func (c *carts) read(ctx context.Context, w *write) {
	ctx, cancel := context.WithTimeout(ctx, callBound)
	defer cancel()
	value, exists, err := c.store.Get(ctx, keyOf(w.number))
	result := missing
	switch {
	case err != nil:
		result = unavailable
	case exists && value == w.number:
		result = found
	}
	if isLast := c.ledger.read(time.Now(), w, result); isLast {
		_ = c.store.Delete(ctx, keyOf(w.number)) // this only keeps the map small
	}
}

// look asks the holders for the status of the map, as "hearsay map status" does, and returns the shards that have moved since the
// last look, if any. All writes are read again after a move.
func (c *carts) look(ctx context.Context) (api.MapStatus, *move) {
	status, err := mapstatus.Reader{Node: c.node}.One(ctx, mapName, func(string) bool { return true })
	if err != nil { // no holder is known yet
		status = api.MapStatus{Name: mapName, Summary: "starting"}
	}
	moved := c.moves.observe(time.Now(), &status)
	if moved != nil {
		c.ledger.recheck(moved.at)
	}
	return status, moved
}
