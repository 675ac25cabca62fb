package demo

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/discover"
	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
)

// What runs on the nodes of a live demonstration: a few services, a few keys, and a map under load. The node that serves the page
// is the client of the map, since it is never ended.

// settings are the keys with which the KV store begins.
var settings = [][2]string{{"config/currency", "EUR"}, {"config/theme", "dark"}}

// The status of the map is read less often while it is at rest.
const (
	lookAtRest = 500 * time.Millisecond
	lookMoving = 100 * time.Millisecond
)

// holders returns the nodes that hold the map.
func (p *page) holders() []int {
	var mortal []int
	for i := range p.cluster.places {
		if i != server {
			mortal = append(mortal, i)
		}
	}
	return holdersAmong(mortal)
}

// servicesAt returns the services that a node offers whenever it starts. Each has instances on both sides of a partition.
func (p *page) servicesAt(i int) []discover.Service {
	nodes := len(p.cluster.places)
	var all []discover.Service
	offer := func(name, tag string, at ...int) {
		if slices.Contains(at, i) {
			all = append(all, discover.Service{Name: name, Port: servicePort + nodes*len(all) + i, Tags: []string{tag}})
		}
	}
	offer("web", "public", 2, nodes/2+1, nodes-1)
	offer("payments", "internal", 1, nodes-2)
	offer(mapName, "internal", p.holders()...)
	return all
}

// equip gives a node that has just started its services, and its share of the map.
func (p *page) equip(ctx context.Context, i int, node *hearsay.Node) error {
	p.cluster.places[i].presetOnly.Store(true)
	for _, s := range p.servicesAt(i) {
		services, err := p.servicesOf(node)
		if err != nil {
			return err
		}
		if err := services.Register(s); err != nil {
			return err
		}
	}
	if slices.Contains(p.holders(), i) {
		return hold(ctx, node)
	}
	return nil
}

// work writes the first keys, and starts the load, which runs until [page.rest] is called.
func (p *page) work(ctx context.Context) error {
	node := p.cluster.node(server)
	var errs []error
	for _, s := range settings {
		_, err := node.Facts("").Put(ctx, s[0], s[1])
		errs = append(errs, err)
	}
	p.cluster.trails.clear() // nobody was there to be told
	client, err := connect(ctx, node)
	if err := errors.Join(append(errs, err)...); err != nil {
		return err
	}
	ctx, p.stopWork = context.WithCancel(context.WithoutCancel(ctx))
	p.carts.Store(client)
	p.working.Go(func() {
		if !p.awaitHolders(ctx, client) {
			return
		}
		client.moves.begin()
		p.working.Go(func() { client.load(ctx, writeEvery, nil) })
		for pause := lookAtRest; sleep.For(ctx, pause); {
			pause = lookMoving
			if status, _ := client.look(ctx); isAtRest(&status) || len(ownersIn(&status)) == 0 {
				pause = lookAtRest
			}
		}
	})
	return nil
}

// awaitHolders waits until the map is at rest among all holders, other than those that the viewer has already put out of reach.
// It reports false if ctx has ended.
func (p *page) awaitHolders(ctx context.Context, client *carts) bool {
	for sleep.For(ctx, lookMoving) {
		status, _ := client.look(ctx)
		owned, f := ownersIn(&status), p.cluster.look(entry{})
		isAwaited := func(i int) bool {
			n := &f.nodes[i]
			isOutOfReach := n.frozen || !n.ended.IsZero() || n.side != f.nodes[server].side
			return owned[n.name] == 0 && !isOutOfReach
		}
		if isAtRest(&status) && !slices.ContainsFunc(p.holders(), isAwaited) {
			return true
		}
	}
	return false
}

// rest ends the load.
func (p *page) rest() {
	if p.stopWork != nil {
		p.stopWork()
	}
	p.working.Wait()
}

// mapView is the map and its load, as a viewer sees them.
type mapView struct {
	Name    string     `json:"name"`
	Summary string     `json:"summary"`
	Settled bool       `json:"settled"`
	News    string     `json:"news"` // the last move and the present copies; empty if there was none, or the map is not at rest
	Shares  []mapShare `json:"shares"`
	Writes  tally      `json:"writes"`
	Moves   []mapMove  `json:"moves"` // the oldest first
}

// mapShare is how many shards a holder owns, as far as the client of the map can tell.
type mapShare struct {
	Name   string `json:"name"`
	Shards int    `json:"shards"`
	State  string `json:"state"` // as in the status of the map; empty if that does not list the holder
}

type mapMove struct {
	ID   int       `json:"id"`
	Time time.Time `json:"time"`
	Text string    `json:"text"`
}

func (p *page) mapView() mapView {
	v := mapView{Name: mapName, Summary: "starting", Shares: []mapShare{}, Moves: []mapMove{}}
	client := p.carts.Load()
	if client == nil {
		return v
	}
	status, moved := client.moves.latest()
	v.Summary, v.Settled, v.Writes = cmp.Or(status.Summary, v.Summary), status.Settled, client.ledger.tally()
	for _, i := range p.holders() {
		share := mapShare{Name: p.cluster.nameAt(i)}
		for _, m := range status.Members {
			if m.Name == share.Name {
				share.Shards, share.State = m.Owned, m.State
			}
		}
		v.Shares = append(v.Shares, share)
	}
	if len(moved) > 0 && isAtRest(&status) {
		v.News = moved[len(moved)-1].route() + " " + copiesIn(&status)
	}
	for i := range moved {
		v.Moves = append(v.Moves, mapMove{moved[i].id, moved[i].at, moved[i].String()})
	}
	return v
}
