package link

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/shard/internal/field"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
)

// A request of the node costs far more than a call of the map. While a member waits for an owner's answer, it therefore collects
// further calls to that owner in a bundle, and sends them together. A call that finds nothing in flight leaves at once.
//
// A bundle is the receiver's run and the calls, and its answer is their number and a response for each. A batch is the receiver's run,
// the sender's run, and the changes.

const (
	// bundleDelay is the longest that a call waits for an earlier bundle. It matters if round trips are long, or the earlier bundle is stuck.
	bundleDelay = 4 * time.Millisecond
	// bundlePatience is how long an owner lets some calls of a bundle delay the answers to the others. Those calls then retry alone.
	bundlePatience = 250 * time.Millisecond
	// bundlesMax is how many bundles an owner serves at once. They mostly wait for followers, and share the round trips.
	bundlesMax = 4096
	// batchBytes is the size at which a batch in a request takes no further changes. Only a follower that has fallen behind gets as much.
	batchBytes = 128 << 10
	// MessageMax has room for a batch that ends with the largest value and the largest result.
	MessageMax = 2 * message.ValueMax
	// ResultMax is the size of the largest result of an operation.
	ResultMax = 64 << 10
)

// The last parts of the topics. They are part of the protocol.
const callsTopic, changesTopic = "call2", "changes2"

type bundler struct {
	mu       sync.Mutex
	inFlight int
	waiting  *bundle // nil unless inFlight > 0
}

type bundle struct {
	calls   []*message.Request
	replies []message.Reply
	bytes   int
	timer   *time.Timer
}

func (b *bundle) add(q *message.Request, reply message.Reply) *bundle {
	b.calls, b.replies = append(b.calls, q), append(b.replies, reply)
	b.bytes += q.Size()
	return b
}

func (p *Peer) callByRequest(q *message.Request, alone bool, reply message.Reply) {
	if alone {
		go p.sendBundle(new(bundle).add(q, reply))
		return
	}
	r := &p.bundler
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.waiting == nil {
		r.waiting = new(bundle)
	}
	b := r.waiting.add(q, reply)
	switch {
	case r.inFlight == 0, b.bytes >= message.Bytes:
		p.launch()
	case b.timer == nil:
		b.timer = time.AfterFunc(bundleDelay, func() {
			r.mu.Lock()
			defer r.mu.Unlock()
			if r.waiting == b {
				p.launch()
			}
		})
	}
}

// launch sends the waiting bundle. The caller holds the bundler's mu.
func (p *Peer) launch() {
	r := &p.bundler
	b := r.waiting
	if b.timer != nil {
		b.timer.Stop()
	}
	r.waiting = nil
	r.inFlight++
	go func() {
		p.sendBundle(b)
		r.mu.Lock()
		defer r.mu.Unlock()
		r.inFlight--
		if r.waiting != nil {
			p.launch()
		}
	}()
}

// sendBundle sends calls to an owner once, and replies to each.
func (p *Peer) sendBundle(b *bundle) {
	payload := field.AppendID(make([]byte, 0, 8+b.bytes), p.Run)
	for _, q := range b.calls {
		payload = q.AppendTo(payload)
	}
	answer, err := p.ask(p.ctx, callsTopic, payload, message.CallTimeout)
	in := field.Bytes{Rest: answer}
	isWhole := in.Number() == uint64(len(b.calls))
	failure := message.Interrupted
	if hasDoneNothing(err) {
		failure = message.Moved
	}
	for _, reply := range b.replies {
		r := message.ReadResponse(&in)
		if !isWhole || in.Err != nil {
			r = message.Response{Status: failure}
		}
		reply(r)
	}
}

func (p *Peer) sendBatch(b message.Batch) (message.Ack, error) {
	payload := field.AppendID(field.AppendID(nil, p.Run), p.endpoint.run)
	answer, err := p.ask(p.ctx, changesTopic, b.AppendTo(payload), RequestTimeout)
	if err != nil {
		return message.Ack{}, err
	}
	return message.ReadAck(&field.Bytes{Rest: answer}), nil
}

func (e *Endpoint) handleBundles() {
	e.handle(callsTopic, bundlesMax, func(ctx context.Context, payload []byte) ([]byte, error) {
		in := field.Bytes{Rest: payload}
		if !e.isRun(in.ID()) {
			return nil, errRunOver
		}
		var calls []message.Request
		for in.More() {
			calls = append(calls, message.ReadRequest(&in))
		}
		if in.Err != nil {
			return nil, in.Err
		}
		return encodeResponses(e.serveBundle(ctx, calls)), nil
	})
	e.handle(changesTopic, 0, func(_ context.Context, payload []byte) ([]byte, error) {
		in := field.Bytes{Rest: payload}
		if !e.isRun(in.ID()) {
			return nil, errRunOver
		}
		from := in.ID()
		b := message.ReadBatch(&in)
		if in.Err != nil {
			return nil, in.Err
		}
		return e.server.Apply(from, b).AppendTo(nil), nil
	})
}

// serveBundle returns a response for each call.
func (e *Endpoint) serveBundle(ctx context.Context, calls []message.Request) []message.Response {
	type numbered struct {
		i int
		message.Response
	}
	answered := make(chan numbered, len(calls))
	for i := range calls {
		e.server.Serve(&calls[i], func(r message.Response) { answered <- numbered{i, r} })
	}
	var impatient <-chan time.Time
	if len(calls) > 1 {
		impatient = time.After(bundlePatience)
	}
	responses := slices.Repeat([]message.Response{{Status: message.Interrupted}}, len(calls))
	for range calls {
		select {
		case r := <-answered:
			responses[r.i] = r.Response
			continue
		case <-impatient:
		case <-ctx.Done():
		case <-e.ctx.Done():
		}
		break
	}
	return responses
}

func encodeResponses(responses []message.Response) []byte {
	b := field.AppendNumbers(nil, uint64(len(responses)))
	for i, r := range responses {
		if i > 0 && len(b)+len(r.Value) > message.AnswerMax { // a read, which retries alone
			r = message.Response{Status: message.Moved}
		}
		b = r.AppendTo(b)
	}
	return b
}
