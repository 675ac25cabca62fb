package call

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

const (
	// batchBytes is the size of the values at which a batch takes no further writes. Two batches exist at a time.
	batchBytes = 4 << 20
	// linger is how long the first write of a batch waits for more. A slow source thus has its keys written as they come.
	linger = time.Millisecond
)

// Writer makes any number of puts and deletions in batches. It gathers one batch while the one before is in flight, so two writes of
// a key never overtake each other. Only one goroutine may call its methods.
type Writer struct {
	caller *Caller
	ctx    context.Context
	timer  *time.Timer // sends a batch that does not fill up

	mu   sync.Mutex
	next gathered

	turn      chan struct{} // a lock, which is held while a batch is in flight, and guards the following fields
	sent      gathered      // the last batch
	done      int
	uncertain bool // a write may have taken effect
	err       error
	hasFailed atomic.Bool // err is set
}

// gathered is the writes of a batch. Of equal keys, it keeps only the last.
type gathered struct {
	calls    []message.Request
	indexOf  map[string]int
	values   []byte // the memory for those of the calls
	replaced int    // the writes that later ones have made needless
}

// NewWriter returns a writer, which must be closed.
func (c *Caller) NewWriter(ctx context.Context) *Writer {
	w := &Writer{caller: c, ctx: ctx, turn: make(chan struct{}, 1)}
	w.timer = time.AfterFunc(linger, w.flush)
	return w
}

// Put adds a write, and copies its value. After an error, the caller should stop, and pass that to [Writer.Close].
func (w *Writer) Put(key string, value []byte, expiry message.Expiry) error {
	if err := checkSize(key, value); err != nil {
		return err
	}
	q := w.caller.request(message.Put, key)
	q.Expiry = expiry
	return w.add(q, value)
}

var errEarlierWrite = errors.New("an earlier write has failed")

func (w *Writer) add(q message.Request, value []byte) error {
	w.mu.Lock()
	isFirst := len(w.next.calls) == 0
	w.next.add(q, value)
	isFull := len(w.next.calls) >= batchCalls || len(w.next.values) >= batchBytes
	w.mu.Unlock()
	switch {
	case isFull:
		w.turn <- struct{}{}
		go w.send(w.take())
	case isFirst:
		w.timer.Reset(linger)
	}
	if w.hasFailed.Load() {
		return errEarlierWrite
	}
	return nil
}

func (g *gathered) add(q message.Request, value []byte) {
	g.values = append(g.values, value...)
	q.Value = g.values[len(g.values)-len(value):]
	if i, isRepeated := g.indexOf[q.Key]; isRepeated {
		g.calls[i] = q
		g.replaced++
		return
	}
	if g.indexOf == nil {
		g.indexOf = map[string]int{}
	}
	g.indexOf[q.Key] = len(g.calls)
	g.calls = append(g.calls, q)
}

// take returns the gathered writes, and begins another batch in the memory of the one before. The caller has the turn.
func (w *Writer) take() gathered {
	w.mu.Lock()
	defer w.mu.Unlock()
	clear(w.next.indexOf)
	w.sent, w.next = w.next, gathered{calls: w.sent.calls[:0], values: w.sent.values[:0], indexOf: w.next.indexOf}
	return w.sent
}

// flush sends what has gathered, after the batch that is in flight.
func (w *Writer) flush() {
	w.turn <- struct{}{}
	w.send(w.take())
}

// send writes a batch unless an earlier one has failed, and then ends the caller's turn.
func (w *Writer) send(g gathered) {
	defer func() { <-w.turn }()
	if w.err != nil || len(g.calls) == 0 {
		return
	}
	done, uncertain, err := w.caller.writeBatch(w.ctx, g.calls)
	if err == nil {
		done += g.replaced
	}
	w.done, w.uncertain, w.err = w.done+done, w.uncertain || uncertain || done > 0, err
	w.hasFailed.Store(err != nil)
}

// Close waits for all writes. It returns how many have succeeded, without the deletions that have found no key. The error is that of
// the first write that has failed, or else that of the source, which may be nil. It wraps [ErrUncertain] if any write may have taken effect.
func (w *Writer) Close(errSource error) (done int, _ error) {
	w.timer.Stop()
	w.flush()
	w.turn <- struct{}{}
	defer func() { <-w.turn }()
	return w.done, Uncertain(cmp.Or(w.err, errSource), w.uncertain)
}

// writeBatch makes some puts or deletions, whose keys all differ. It counts those that succeed, and reports whether any
// of the others may have taken effect.
func (c *Caller) writeBatch(ctx context.Context, calls []message.Request) (done int, uncertain bool, _ error) {
	c.writing.Add(1)
	defer c.endWrite()
	if c.isEnding.Load() {
		return 0, false, ErrClosed
	}
	began := c.now()
	for i := range calls {
		c.shards[calls[i].Shard].beginWrite(&calls[i])
	}
	b := c.attemptAll(ctx, message.Writes, calls, waitForOwner)
	var succeeded atomic.Int64
	var isUncertain atomic.Bool
	note := func(q *message.Request, r *message.Response, err error) error {
		kind := putCall
		if q.Op == message.Delete {
			kind = deleteCall
		}
		c.count(kind, q.Shard, began, &err)
		if err == nil && !r.WasMissing {
			succeeded.Add(1)
		} else if errors.Is(err, ErrUncertain) {
			isUncertain.Store(true)
		}
		return err
	}
	settle := func(i int) error { return note(&calls[i], &b.responses[i], errorOf(&b.responses[i])) }
	err := c.finishAll(ctx, b, settle, func(ctx context.Context, i int) error {
		q := &calls[i]
		r, uncertain, err := c.retry(ctx, q, waitForOwner)
		uncertain = uncertain || wasInterrupted(b.responses[i])
		c.shards[q.Shard].end(q, &r, uncertain)
		return note(q, &r, Uncertain(err, uncertain))
	})
	for i := range calls {
		c.near.drop(calls[i].Key)
	}
	uncertain = isUncertain.Load() || slices.ContainsFunc(b.responses, wasInterrupted)
	return int(succeeded.Load()), uncertain, err
}

func wasInterrupted(r message.Response) bool { return r.Status == message.Interrupted }

// DeleteAll removes the keys that have a prefix, and returns their number.
func (c *Caller) DeleteAll(ctx context.Context, prefix string) (n int, _ error) {
	err := c.invalidate(ctx, target{key: prefix, isPrefix: true}, func(ctx context.Context) (err error) {
		n, err = c.deleteAll(ctx, prefix)
		return err
	})
	return n, err
}

func (c *Caller) deleteAll(ctx context.Context, prefix string) (int, error) {
	defer c.near.dropAll(prefix) // the owners may have evicted some of those keys
	wasOutnumbered := c.isOutnumbered()
	w := c.NewWriter(ctx)
	err := c.scan(ctx, prefix, "", message.Deletes, func(key string, _ replica.Record) bool {
		return w.add(c.request(message.Delete, strings.Clone(key)), nil) == nil
	})
	n, err := w.Close(err)
	if err == nil && (wasOutnumbered || c.isOutnumbered()) { // the silent members may have keys even if these have none
		err = errUnconfirmed
	}
	return n, err
}
