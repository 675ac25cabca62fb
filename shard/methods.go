package shard

import (
	"context"
	"errors"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/typed"
)

// methods are the requests between the members of a map. Each names the run for which it is meant, since a member
// that has restarted or reopened the map has nothing of its earlier run.
type methods struct {
	call    typed.Method[requests, []response]
	changes typed.Method[batch, []byte]
	greet   typed.Method[letter[reunion], []card]
	claim   typed.Method[letter[[]claim], promises]
	offer   typed.Method[letter[[]offer], []verdict]
	copy    typed.Method[letter[offer], copied]
	fetch   typed.Method[letter[pageRequest], []byte]
	report  typed.Method[letter[report], []advice]
}

// letter is a request with the sender's card, so that the receiver judges it by the same facts.
type letter[T any] struct {
	To   uint64 // 0 in a greeting of a member whose run is unknown
	From card
	Body T
}

// errRunOver answers a request for a run that has ended.
var errRunOver = errors.New("the map was closed")

const (
	// messageBytes is the size at which a request takes no further changes or vectors. The node lets messages of up to 32 KiB
	// pass larger ones.
	messageBytes = 24 << 10
	// messageMax has room for a batch that ends with the largest value.
	messageMax = 2 * ValueMax
	// requestTimeout only has to end requests that hang. Those to a member that fails end when it is suspected.
	requestTimeout = time.Minute
	// callsMax is how many bundles of calls an owner serves at once. They mostly wait for followers, and share the round trips.
	callsMax = 4096
	// copiesAtOnce is how many snapshots a member fetches at a time, as an owner and as a follower. It bounds the memory of a hand-over.
	copiesAtOnce = 4
)

func newMethods(prefix string) methods {
	var m methods
	declare(&m.call, prefix+"/call")
	declare(&m.changes, prefix+"/changes")
	declare(&m.greet, prefix+"/greet")
	declare(&m.claim, prefix+"/claim")
	declare(&m.offer, prefix+"/offer")
	declare(&m.copy, prefix+"/copy")
	declare(&m.fetch, prefix+"/fetch")
	declare(&m.report, prefix+"/report")
	m.call.InCodec, m.call.OutCodec, m.call.Limit = requestCodec, responseCodec, callsMax
	m.changes.InCodec, m.changes.OutCodec = batchCodec, rawCodec[[]byte]{}
	m.copy.Limit = copiesAtOnce
	m.fetch.OutCodec = rawCodec[[]byte]{}
	return m
}

func declare[In, Out any](m *typed.Method[In, Out], topic string) {
	m.Topic, m.Errors = topic, []error{errRunOver}
}

func (h *host) handleMethods() {
	h.methods.call.Handle(h.ctx, h.node, func(ctx context.Context, r requests) ([]response, error) {
		if !h.isRun(r.to) {
			return nil, errRunOver
		}
		return h.serveBundle(ctx, r.all), nil
	})
	h.methods.changes.Handle(h.ctx, h.node, func(_ context.Context, b batch) ([]byte, error) {
		if !h.isRun(b.to) {
			return nil, errRunOver
		}
		return h.onChanges(b)
	})
	handle(h, h.methods.greet, h.onGreeting)
	handle(h, h.methods.claim, h.onClaims)
	handle(h, h.methods.offer, h.onOffers)
	handle(h, h.methods.copy, h.onCopy)
	handle(h, h.methods.fetch, h.onFetch)
	handle(h, h.methods.report, h.onReport)
}

func (h *host) isRun(run uint64) bool { return h.ctx.Err() == nil && (run == h.run || run == 0) }

func handle[In, Out any](h *host, m typed.Method[letter[In], Out], f func(ctx context.Context, from card, body In) (Out, error)) {
	m.Handle(h.ctx, h.node, func(ctx context.Context, l letter[In]) (none Out, _ error) {
		if !h.isRun(l.To) {
			return none, errRunOver
		}
		h.learn(l.From)
		return f(ctx, l.From, l.Body)
	})
}

// send sends a letter to a peer, and returns the answer.
func send[In, Out any](ctx context.Context, h *host, p *peer, m typed.Method[letter[In], Out], body In) (Out, error) {
	h.mu.Lock()
	l := letter[In]{To: p.run, From: h.self, Body: body}
	h.mu.Unlock()
	return ask(ctx, h, p, m, l, requestTimeout)
}

// ask calls a method of a peer. It gives up as soon as the peer is no longer reachable, or its link ends.
func ask[In, Out any](ctx context.Context, h *host, p *peer, m typed.Method[In, Out], in In, timeout time.Duration) (Out, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	defer context.AfterFunc(p.link.Load().ctx, cancel)()
	out, err := m.Call(ctx, h.node, p.id, in)
	if isAny(err, errRunOver, hearsay.ErrNoHandler) { // a run has its handlers before anybody knows of it
		h.noteClosed(p)
	} else if err != nil && !errors.Is(err, context.Canceled) {
		h.mu.Lock()
		h.obstacle = obstacle{p.id, err}
		h.mu.Unlock()
	}
	return out, err
}
