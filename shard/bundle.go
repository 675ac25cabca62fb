package shard

import (
	"context"
	"time"

	"github.com/hearsay-gossip/hearsay"
)

// A request of the node costs far more than a call of the map. While a member waits for an owner's answer, it therefore collects
// further calls to that owner in a bundle, and sends them together. A call that finds nothing in flight leaves at once.

const (
	// bundleDelay is the longest that a call waits for an earlier bundle. It matters if round trips are long, or the earlier bundle is stuck.
	bundleDelay = time.Millisecond
	// bundlePatience is how long an owner lets some calls of a bundle delay the answers to the others. Those calls then retry alone.
	bundlePatience = 250 * time.Millisecond
)

// requests are calls for one run of an owner. The answer has a response for each.
type requests struct {
	to  uint64
	all []request
}

// bundle is calls that wait to be sent together.
type bundle struct {
	all       []request
	bytes     int
	timer     *time.Timer
	responses []response
	answered  chan struct{} // closed when responses is set
}

// sendBundled sends a request to an owner, with others if there are any.
func (h *host) sendBundled(ctx context.Context, p *peer, q request, timeout time.Duration) response {
	p.bundleMu.Lock()
	if p.inFlight == 0 {
		p.inFlight++
		p.bundleMu.Unlock()
		defer h.landed(p)
		return h.sendRequests(ctx, p, []request{q}, timeout)[0]
	}
	b := p.bundle
	if b == nil {
		b = &bundle{answered: make(chan struct{})}
		p.bundle = b
		b.timer = time.AfterFunc(bundleDelay, func() {
			p.bundleMu.Lock()
			defer p.bundleMu.Unlock()
			if p.bundle == b {
				h.launch(p)
			}
		})
	}
	i := len(b.all)
	b.all = append(b.all, q)
	b.bytes += q.size()
	if b.bytes >= messageBytes {
		h.launch(p)
	}
	p.bundleMu.Unlock()

	select {
	case <-b.answered:
		return b.responses[i]
	case <-ctx.Done():
		return response{status: statusInterrupted}
	}
}

// launch sends the waiting bundle. The caller holds the peer's bundleMu.
func (h *host) launch(p *peer) {
	b := p.bundle
	b.timer.Stop()
	p.bundle = nil
	p.inFlight++
	go func() {
		b.responses = h.sendRequests(p.ctx, p, b.all, callTimeout)
		close(b.answered)
		h.landed(p)
	}()
}

func (h *host) landed(p *peer) {
	p.bundleMu.Lock()
	defer p.bundleMu.Unlock()
	p.inFlight--
	if p.bundle != nil {
		h.launch(p)
	}
}

// sendRequests sends requests to an owner once, and returns a response for each.
func (h *host) sendRequests(ctx context.Context, p *peer, all []request, timeout time.Duration) []response {
	responses, err := ask(ctx, h, p, h.methods.call, requests{p.run, all}, timeout)
	if err == nil && len(responses) == len(all) {
		return responses
	}
	failure := statusInterrupted
	if isAny(err, errRunOver, hearsay.ErrNoHandler, hearsay.ErrHandlerBusy, hearsay.ErrUnknownMember, hearsay.ErrLeft) {
		failure = statusMoved
	}
	responses = make([]response, len(all))
	for i := range responses {
		responses[i].status = failure
	}
	return responses
}

// serveBundle is [host.serve] for the calls of a bundle.
func (h *host) serveBundle(ctx context.Context, all []request) []response {
	if len(all) == 1 {
		return []response{h.serve(ctx, all[0])}
	}
	outcomes := make([]outcome, len(all))
	h.mu.Lock()
	for i, q := range all {
		outcomes[i] = h.begin(h.shardOf(q.key), q)
	}
	h.mu.Unlock()

	ctx, cancel := context.WithTimeout(ctx, bundlePatience)
	defer cancel()
	responses, size := make([]response, len(all)), 0
	for i, o := range outcomes {
		r := h.finish(ctx, o)
		if size+len(r.version)+len(r.value) > mergedMax { // a read, which retries alone
			r = response{status: statusMoved}
		}
		responses[i], size = r, size+len(r.version)+len(r.value)
	}
	return responses
}
