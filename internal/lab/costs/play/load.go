package play

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
	"github.com/hearsay-gossip/hearsay/internal/lab/costs/cell"
)

// busyDeliveries returns how many messages a second arrive in a busy cluster, at all nodes together. The bound keeps
// large cells affordable.
func busyDeliveries(c cell.Cell) float64 { return float64(min(40*(c.Nodes-1), 240)) }

// load is the work of an application: messages, confirmed writes and changes of metadata.
type load struct {
	*run
	topic   string
	readers []*hearsay.Node
	stop    context.CancelFunc

	mu                         sync.Mutex
	offered, accepted, refused int
	delays, writes             []time.Duration
	ledger                     ledger
}

// startLoad lets up to three nodes work in turn. The last node is never among them.
func (r *run) startLoad(topic string, readers []*hearsay.Node) *load {
	ctx, stop := context.WithCancel(r.ctx)
	l := &load{run: r, topic: topic, readers: readers, stop: stop}
	if r.cell.Load == "idle" {
		return l
	}
	for i, node := range readers {
		self := node.Self().ID
		node.Handle(r.ctx, topic, func(_ context.Context, m hearsay.Message) {
			if m.Topic == topic && m.OriginID != self {
				stamp := binary.BigEndian.Uint64(m.Payload)
				l.ledger.deliver(stamp, i)
				l.note(&l.delays, time.Unix(0, int64(stamp)))
			}
		})
	}
	every := func(pause time.Duration, f func(node *hearsay.Node, turn int)) {
		// The jitter keeps calls out of step with the timers of the protocol.
		for turn := 0; sleep.For(ctx, pause*9/10+rand.N(pause/5)); turn++ {
			go f(r.nodes[turn%min(3, len(r.nodes)-1)], turn)
		}
	}
	pause := time.Duration(float64(len(r.nodes)-1) / busyDeliveries(r.cell) * float64(time.Second))
	if r.cell.Load == "light" {
		pause *= 12
	}
	go every(pause, l.broadcast)
	if r.cell.Has("facts") {
		go every(3*time.Second, l.write)
	}
	if r.cell.Has("meta") {
		go every(7*time.Second, func(node *hearsay.Node, turn int) { must(node.SetMeta(r.ctx, "turn", fmt.Append(nil, turn))) })
	}
	return l
}

func (l *load) broadcast(node *hearsay.Node, _ int) {
	ctx, cancel := context.WithTimeout(l.ctx, cell.CallDeadline)
	defer cancel()
	payload := make([]byte, l.cell.Payload)
	stamp := uint64(time.Now().UnixNano())
	binary.BigEndian.PutUint64(payload, stamp)
	l.count(&l.offered)
	if _, err := node.Broadcast(ctx, hearsay.Message{Topic: l.topic, Payload: payload}); err != nil {
		l.count(&l.refused)
		return
	}
	l.ledger.expect(stamp, len(l.readers)-1)
	l.count(&l.accepted)
}

// write measures the time until a write is confirmed and all nodes have it, so that giving up early gains nothing.
func (l *load) write(node *hearsay.Node, turn int) {
	began, key := time.Now(), fmt.Sprint("key", turn)
	_, err := node.Facts(l.topic).Put(l.ctx, key, "value")
	must(err)
	_, err = node.Facts(l.topic).Confirm(l.ctx)
	must(err)
	arrived := each(l.readers, func(reader *hearsay.Node) bool {
		_, found := reader.Facts(l.topic).Get(key)
		return found
	})
	for !arrived() && time.Since(began) < patience {
		time.Sleep(pollAfter(began))
	}
	l.note(&l.writes, began)
}

func (l *load) count(counter *int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	*counter++
}

func (l *load) note(times *[]time.Duration, began time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	*times = append(*times, time.Since(began))
}

// finish ends the load, waits for its messages, and notes its figures. It returns the share of accepted messages.
func (l *load) finish() float64 {
	l.stop()
	if l.cell.Load == "idle" {
		return 1
	}
	l.until(func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		return l.offered == l.accepted+l.refused && l.ledger.complete()
	})
	l.mu.Lock()
	defer l.mu.Unlock()
	l.figures["lost"] = float64(l.ledger.settle())
	l.figures["refused"] = float64(l.offered - l.accepted)
	l.figures["p50-ms"] = percentile(l.delays, 50)
	l.figures["p99-ms"] = percentile(l.delays, 99)
	if l.cell.Has("facts") {
		l.figures["write-ms"] = percentile(l.writes, 50)
	}
	l.delays = nil // they are not the heap of a node
	return float64(max(l.accepted, 1)) / float64(max(l.offered, 1))
}

func percentile(times []time.Duration, percent int) float64 {
	if len(times) == 0 {
		return millis(patience)
	}
	slices.Sort(times)
	return millis(times[(len(times)-1)*percent/100])
}
