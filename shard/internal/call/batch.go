package call

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/hearsay-gossip/hearsay/shard/internal/field"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/pace"
	"github.com/hearsay-gossip/hearsay/shard/internal/roster"
)

// A batch consists of ordinary calls, which share their first attempt: each owner gets one request with all calls for its shards. A call that
// this does not settle goes on alone, as if its first attempt had failed. That is so if its shard has moved, if its owner runs release 0.12,
// or if its key must be loaded. Each write has its own client session, so its retry is
// recognized like that of a single write, also after a partition.

const (
	// batchCalls is how many calls are in flight together. Each write leaves a deduplication record, which the next batch uses again.
	batchCalls = 4096
	// requestBytes is the size at which a request takes no further calls. Other calls wait while the owner executes it, and with
	// the largest value at its end, it still fits into a request of the node.
	requestBytes = 192 << 10
	// dotBytes is the most that an entry of a vector takes in a request.
	dotBytes = 18
	// aloneAtOnce is how many calls of a batch go on alone at a time. It is enough for them to share round trips and syncs.
	aloneAtOnce = 512
	// partsAtOnce is how many requests fetch the values that have not fit into one response. An owner queues little more than that.
	partsAtOnce = 4
)

// batch is some calls, with the responses to their first attempt.
type batch struct {
	calls     []message.Request
	responses []message.Response
}

// parcel is the calls of a batch that travel in one request.
type parcel struct {
	owner *roster.Peer // nil for this member
	calls []int        // their indexes in the batch
	bytes int
}

// encodings has the buffers for parcels. The garbage collector frees them when a map is idle.
var encodings = sync.Pool{New: func() any { return new([]byte) }}

// attemptAll makes the first attempt at some calls. op is [message.Reads] or [message.Writes].
func (c *Caller) attemptAll(ctx context.Context, op message.Op, calls []message.Request, fallback fallback) batch {
	b := batch{calls, slices.Repeat([]message.Response{{Status: message.Moved}}, len(calls))}
	if ctx.Err() != nil {
		return b
	}
	parcels := c.pack(calls, fallback)
	_ = pace.Each(ctx, len(parcels), len(parcels), func(ctx context.Context, i int) error { // it fails only if the function does
		c.send(ctx, op, parcels[i], b, fallback)
		return nil
	})
	return b
}

// pack divides calls among their owners. It leaves out those that have no owner which takes batches, those that bypass the cache,
// and those that wait for a deferred deletion.
func (c *Caller) pack(calls []message.Request, fallback fallback) (parcels []*parcel) {
	view, now := c.Roster.View(), c.now()
	open := map[uint64]*parcel{}
	for i := range calls {
		q := &calls[i]
		bypasses := fallback == bypassCache && c.cannotAnswer(q, now)
		if len(q.Key) > message.KeyMax || bypasses || c.deferred.holdsBack(q) {
			continue
		}
		owner := view.Owner(q.Shard)
		p := open[owner]
		if p == nil || p.bytes >= requestBytes {
			if !view.Statuses[owner].TakesSpans() {
				continue
			}
			p = &parcel{owner: view.Peers[owner]}
			open[owner], parcels = p, append(parcels, p)
		}
		if c.Holder != nil && p.owner != nil {
			q.Promised, _ = c.Holder.Standing(q.Shard)
		}
		p.calls, p.bytes = append(p.calls, i), p.bytes+q.Size()+len(q.Seen)*dotBytes
	}
	return parcels
}

// send sends a parcel once, and sets the responses of its calls. If those have not all fit into the response, it sends the rest in
// parcels of the size that has.
func (c *Caller) send(ctx context.Context, op message.Op, p *parcel, b batch, fallback fallback) {
	r := c.attemptParcel(ctx, op, p, b, fallback)
	if r.Status == message.Moved { // the owner has done nothing
		return
	}
	rest, isWellFormed := p.unpack(r.Value, b)
	if r.Status != message.OK || !isWellFormed {
		for _, i := range p.calls {
			b.responses[i] = message.Response{Status: message.Interrupted}
		}
		return
	}
	answered := len(p.calls) - len(rest)
	if answered == 0 || len(rest) == 0 {
		return
	}
	parts := slices.Collect(slices.Chunk(rest, answered))
	_ = pace.Each(ctx, len(parts), partsAtOnce, func(ctx context.Context, i int) error { // the calls that an error leaves go on alone
		c.send(ctx, op, &parcel{owner: p.owner, calls: parts[i]}, b, fallback)
		return ctx.Err()
	})
}

func (c *Caller) attemptParcel(ctx context.Context, op message.Op, p *parcel, b batch, fallback fallback) message.Response {
	encoded := encodings.Get().(*[]byte)
	defer encodings.Put(encoded)
	*encoded = (*encoded)[:0]
	for _, i := range p.calls {
		*encoded = b.calls[i].AppendTo(*encoded)
	}
	first := &b.calls[p.calls[0]]
	q := &message.Request{Op: op, Key: first.Key, Shard: first.Shard, Value: *encoded} // if it is abandoned, it counts for that key
	var r message.Response
	var unanswered *pending
	if fallback == bypassCache {
		reads := make([]*message.Request, len(p.calls))
		for k, i := range p.calls {
			reads[k] = &b.calls[i]
		}
		r, unanswered = c.attemptRead(ctx, p.owner, q, false, c.now(), reads...)
	} else {
		r, unanswered = c.attempt(ctx, p.owner, q, message.CallTimeout, false)
	}
	if unanswered != nil && op.Writes() {
		c.abandon(unanswered, p.owner, q, true)
	}
	return r
}

// unpack sets the responses of the parcel's calls, and returns the calls that have got none.
func (p *parcel) unpack(outcomes string, b batch) (rest []int, isWellFormed bool) {
	isAnswered := make([]bool, len(p.calls))
	in := field.Reader[string]{Rest: outcomes}
	for in.More() {
		number := in.Index()
		if number >= len(p.calls) {
			return nil, false
		}
		b.responses[p.calls[number]], isAnswered[number] = message.ReadResponse(&in), true
	}
	for number, i := range p.calls {
		if !isAnswered[number] {
			rest = append(rest, i)
		}
	}
	return rest, in.Err == nil
}

// finishAll calls settle with the index of each call whose response is final. Unless that fails for any, it then calls alone for
// the others, concurrently. It returns the first error.
func (c *Caller) finishAll(ctx context.Context, b batch, settle func(i int) error, alone func(ctx context.Context, i int) error) (err error) {
	var open []int
	for i := range b.calls {
		q, r := &b.calls[i], &b.responses[i]
		if !isFinal(r) {
			open = append(open, i)
			continue
		}
		c.shards[q.Shard].end(q, r, false)
		err = cmp.Or(err, settle(i))
	}
	if err != nil || len(open) == 0 {
		return err
	}
	return pace.Each(ctx, len(open), aloneAtOnce, func(ctx context.Context, k int) error { return alone(ctx, open[k]) })
}

// GetAll returns the entries of some keys, in their order.
func (c *Caller) GetAll(ctx context.Context, keys []string, expiry message.Expiry) ([]message.Entry, error) {
	entries := make([]message.Entry, len(keys))
	for first := 0; first < len(keys); first += batchCalls {
		end := min(first+batchCalls, len(keys))
		if err := c.getBatch(ctx, keys[first:end], expiry, entries[first:end]); err != nil {
			return nil, err
		}
	}
	return entries, nil
}

func (c *Caller) getBatch(ctx context.Context, keys []string, expiry message.Expiry, entries []message.Entry) error {
	type asked struct {
		entry *message.Entry
		read  nearRead
	}
	calls, places, began := make([]message.Request, 0, len(keys)), make([]asked, 0, len(keys)), c.now()
	for i, key := range keys {
		if e := c.getNear(ctx, key, began); e != nil {
			entries[i] = *e
			continue
		}
		calls, places = append(calls, c.requestToGet(key, expiry)), append(places, asked{&entries[i], c.near.beginRead(key, began)})
	}
	b := c.attemptAll(ctx, message.Reads, calls, c.fallbackOfReads())
	settle := func(i int) (err error) {
		defer c.count(getCall, calls[i].Shard, began, &err)
		r, to := &b.responses[i], places[i]
		if err := errorOf(r); err != nil {
			return err
		}
		r.Value = strings.Clone(r.Value) // the program may keep one value of many
		*to.entry, err = c.entryIn(calls[i].Key, r)
		c.keepNear(to.read, *to.entry)
		return err
	}
	return c.finishAll(ctx, b, settle, func(ctx context.Context, i int) (err error) {
		*places[i].entry, err = c.Get(ctx, calls[i].Key, expiry)
		return err
	})
}

// Len returns the sum of the numbers of keys that the shards have.
func (c *Caller) Len(ctx context.Context) (n int, _ error) {
	calls := make([]message.Request, len(c.shards))
	for shard := range calls {
		calls[shard] = message.Request{Op: message.Count, Shard: shard}
	}
	b := c.attemptAll(ctx, message.Reads, calls, waitForOwner)
	settle := func(shard int) error { return errorOf(&b.responses[shard]) }
	err := c.finishAll(ctx, b, settle, func(ctx context.Context, shard int) (err error) {
		b.responses[shard], err = c.do(ctx, &calls[shard])
		return err
	})
	if err != nil {
		return 0, err
	}
	for _, r := range b.responses {
		count := field.Reader[string]{Rest: r.Value}
		n += count.Index()
	}
	return n, nil
}
