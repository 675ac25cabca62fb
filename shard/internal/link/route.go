package link

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
	"github.com/hearsay-gossip/hearsay/shard/internal/pace"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
)

// The link between two members may break while both reach the others, so that neither is suspected. Their requests then go
// through a relay (relay.go).
//
// A late answer alone does not show a broken link, since the peer or the network may be slow, and a detour would only add load. It
// starts a race of small probes. The direct probe has a head start, and relays follow one by one. The first answer decides the route.
// If all are slow, the direct probe wins, and so does a direct path that works again.
//
// No request is sent on two routes. A change of the route ends the requests on the old one, whose senders retry as after a timeout.
// Such a request may still arrive after its retry, which the protocol tolerates on any route: writes have deduplication records, changes
// have consecutive numbers, and RPCs have terms.

const (
	// headStart is how long a probe runs before the next one begins, and how long a request may take before a race does. It exceeds the
	// round trip between regions, with a retransmission. It is also the least pause between the races for one peer.
	headStart = time.Second
	// relaysTried is how many relays take part in a race. The next race draws others.
	relaysTried = 3
	raceTimeout = (relaysTried + 2) * headStart
	// routeReview is the pause between races while a relay is in use, or a request is still late.
	routeReview = 5 * time.Second
)

// probeRPC asks whether a peer answers. Its body says that it has come through a relay.
var probeRPC = RPC[bool, struct{}]{Name: "probe"}

var errNoMember = errors.New("the sender is not a live member here")

// route is the way that the requests to a peer take.
type route struct {
	relay *Peer // nil for the direct path
	ctx   context.Context
	end   context.CancelFunc // ends the requests that are in flight
}

// Reunite ends the requests of the node that are in flight to the peer. Their senders retry.
func (p *Peer) Reunite() {
	p.routing.Lock()
	defer p.routing.Unlock()
	p.replaceRoute(p.route.Load().relay).end()
}

// replaceRoute returns the route from before. The caller holds routing, or has the only reference to the peer.
func (p *Peer) replaceRoute(relay *Peer) (old *route) {
	ctx, end := context.WithCancel(p.ctx)
	return p.route.Swap(&route{relay, ctx, end})
}

// setRoute makes further requests go through a relay, or directly if that is nil. It reports whether that is a change.
func (p *Peer) setRoute(relay *Peer) bool {
	p.routing.Lock()
	defer p.routing.Unlock()
	if p.route.Load().relay == relay {
		return false
	}
	old := p.replaceRoute(relay)
	if relay != nil {
		old.end()
		return true
	}
	go func() { // the relay probably still works, and an interrupted batch would cost the follower a new copy
		sleep.For(old.ctx, routeReview)
		old.end()
	}()
	return true
}

// isDirect reports whether the peer is reachable without a relay, as far as this member knows.
func (p *Peer) isDirect() bool { return p.ctx.Err() == nil && p.route.Load().relay == nil }

// send makes one request through a relay, or directly if that is nil.
func (p *Peer) send(ctx context.Context, relay *Peer, name string, payload []byte) ([]byte, error) {
	if relay == nil {
		return p.endpoint.method(name, 0).Call(ctx, p.endpoint.node, p.ID, payload)
	}
	return relay.askFor(ctx, name, relayed{targetRun: p.Run, target: p.ID, payload: payload})
}

// doubtRoute asks for a race. It may be called under any lock.
func (p *Peer) doubtRoute() { pace.Wake(p.doubts) }

// timeRequest counts a request as late if done is not called in time.
func (p *Peer) timeRequest() (done func()) {
	timer := time.AfterFunc(headStart, func() {
		p.late.Add(1)
		p.doubtRoute()
	})
	return func() {
		if !timer.Stop() {
			p.late.Add(-1)
		}
	}
}

// keepRoute holds a race whenever the route is in doubt, until the peer is dropped.
func (p *Peer) keepRoute() {
	for {
		var review <-chan time.Time
		if !p.isDirect() || p.late.Load() > 0 {
			review = time.After(routeReview)
		}
		select {
		case <-p.doubts:
		case <-review:
		case <-p.ctx.Done():
			return
		}
		p.chooseRoute()
		sleep.For(p.ctx, headStart)
	}
}

func (p *Peer) chooseRoute() {
	relays := p.candidates()
	if len(relays) == 0 {
		p.setRoute(nil)
		return
	}
	closeIfSilent := func() {}
	if s := p.session.Load(); s != nil { // it is a path of its own, which may work although requests do not
		closeIfSilent = s.probe()
	}
	relay := p.race(relays)
	if p.setRoute(relay) && relay != nil {
		closeIfSilent()
	}
}

// candidates returns the relays for a race, with the present one first. There are none for a peer that answers no probes.
func (p *Peer) candidates() []*Peer {
	all := p.endpoint.roster.Relays()
	if !slices.Contains(all, p) {
		return nil
	}
	all = slices.DeleteFunc(all, func(other *Peer) bool { return other == p || !other.isDirect() })
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	if i := slices.Index(all, p.route.Load().relay); i > 0 {
		all[0], all[i] = all[i], all[0]
	}
	return all[:min(len(all), relaysTried)]
}

// race returns the relay through which the peer answers first. The result is nil if it answers directly before, or not at all.
func (p *Peer) race(relays []*Peer) *Peer {
	ctx, cancel := context.WithTimeout(p.ctx, raceTimeout)
	defer cancel()
	winners := make(chan *Peer, 1+len(relays))
	probe := func(relay *Peer) {
		_, err := p.send(ctx, relay, probeRPC.Name, enclose(p.endpoint, p.Run, relay != nil))
		if err == nil || relay == nil { // a refusal on the direct path is an answer, which no relay must get around
			winners <- relay
		}
	}
	go probe(nil)
	for next := time.Tick(headStart); ; {
		select {
		case winner := <-winners:
			return winner
		case <-ctx.Done():
			return nil
		case <-next:
		}
		if len(relays) > 0 {
			go probe(relays[0])
			relays = relays[1:]
		}
	}
}

// onProbe answers a probe. A node takes no requests from one that it has not admitted, so it lets no relay bring them either.
func (e *Endpoint) onProbe(_ context.Context, from place.Status, isRelayed bool) (struct{}, error) {
	if !isRelayed {
		return struct{}{}, nil
	}
	if m, listed := e.node.LookupID(from.ID); !listed || !m.Live() {
		return struct{}{}, errNoMember
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if p := e.peers[from.Run]; p != nil && p.isDirect() { // this member's own requests probably fail too
		p.doubtRoute()
	}
	return struct{}{}, nil
}
