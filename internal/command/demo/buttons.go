package demo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/discover"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi"
	"github.com/hearsay-gossip/hearsay/internal/frontend/trace"
	"github.com/hearsay-gossip/hearsay/member"
)

// order is the request of a button. The page sends it to [httpapi.DemoPath] + action.
type order struct {
	Node string  `json:"node"` // ID; empty: any
	Loss float64 `json:"loss"` // share of packets, for "lose"
}

// state says which buttons are active.
type state struct {
	Nodes  []stateNode `json:"nodes"`
	Cut    bool        `json:"cut"`
	Loss   float64     `json:"loss"`
	Load   load        `json:"load"`
	Trails []trailHead `json:"trails"`
	Map    mapView     `json:"map"`
}

type stateNode struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	Running bool   `json:"running"`
	Paused  bool   `json:"paused"`
	Serves  bool   `json:"serves"` // the page: it cannot be ended
	Holds   bool   `json:"holds"`  // a share of the map
}

// outcome is the result of an order.
type outcome struct {
	Said  string `json:"said"`            // what was done and what to watch, in words
	Trail int    `json:"trail,omitempty"` // ID of the trail of what was told
	State state  `json:"state"`
}

// Reasons why a button does nothing.
var (
	errAction  = errors.New("there is no such button")
	errUnknown = errors.New("there is no such node")
	errServes  = errors.New("it serves this page; choose another one")
	errNone    = errors.New("no node is left for that")
	errLoss    = errors.New("loss must be within 0 and 0.9")
)

// handler answers the buttons. The agent has checked requests before, so they come from this host
// and its own page.
func (p *page) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+httpapi.DemoPath+"{$}", func(w http.ResponseWriter, _ *http.Request) {
		answer(w, http.StatusOK, p.state())
	})
	mux.HandleFunc("GET "+httpapi.DemoPath+"trails/{id}", p.serveTrail)
	mux.HandleFunc("POST "+httpapi.DemoPath+"{action}", func(w http.ResponseWriter, r *http.Request) {
		var o order
		if err := json.NewDecoder(r.Body).Decode(&o); err != nil {
			answer(w, http.StatusBadRequest, api.Problem{Error: "order: " + err.Error(), Reason: api.ReasonBadRequest})
			return
		}
		out, err := p.act(r.Context(), r.PathValue("action"), o)
		if err != nil {
			answer(w, statusOf(err), api.Problem{Error: err.Error(), Reason: api.ReasonBadRequest})
			return
		}
		out.State = p.state()
		answer(w, http.StatusOK, out)
	})
	return mux
}

func statusOf(err error) int {
	switch {
	case errors.Is(err, errAction), errors.Is(err, errUnknown):
		return http.StatusNotFound
	case errors.Is(err, errLoss):
		return http.StatusBadRequest
	}
	return http.StatusConflict
}

func answer(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // the reader has gone
}

func (p *page) state() state {
	f := p.cluster.look(entry{})
	s := state{Cut: f.cut, Loss: p.cluster.network.faults.Load().loss, Load: p.cluster.load(), Nodes: make([]stateNode, len(f.nodes)), Trails: p.cluster.heads(), Map: f.sharded}
	for i := range f.nodes {
		n := &f.nodes[i]
		s.Nodes[i] = stateNode{p.cluster.places[i].identity.ID().String(), n.name, n.running, n.frozen, n.serves, n.holds}
	}
	return s
}

// act runs the action of a button.
func (p *page) act(ctx context.Context, action string, o order) (outcome, error) {
	do := map[string]func(context.Context, order) (outcome, error){
		"kill": p.kill, "pause": p.pause, "resume": p.resume, "restart": p.restart, "cut": p.cut, "heal": p.heal, "lose": p.lose,
		"overload": p.overload, "fact": p.fact, "event": p.event, "service": p.service,
	}[action]
	if do == nil {
		return outcome{}, fmt.Errorf("%q: %w", action, errAction)
	}
	return do(ctx, o)
}

// choose returns the node that an order names, or a random one that fits.
func (p *page) choose(o order, fits func(*seen) bool) (i int, name string, err error) {
	f := p.cluster.look(entry{})
	if o.Node != "" {
		id, err := member.ParseNodeID(o.Node)
		i, ours := p.cluster.find(id)
		if err != nil || !ours {
			return 0, "", errUnknown
		}
		return i, f.nodes[i].name, nil
	}
	var all []int
	for i := range f.nodes {
		if fits(&f.nodes[i]) {
			all = append(all, i)
		}
	}
	if len(all) == 0 {
		return 0, "", errNone
	}
	i = all[rand.IntN(len(all))]
	return i, f.nodes[i].name, nil
}

func works(n *seen) bool { return n.running && !n.frozen }

// victim returns a node that may be ended or paused.
func (p *page) victim(o order) (i int, name string, err error) {
	f := p.cluster.look(entry{})
	candidates := slices.DeleteFunc(p.cluster.running(), func(i int) bool { return i == server })
	victims := namesOf(f.victimsAmong(candidates), p.cluster.nameAt)
	i, name, err = p.choose(o, func(n *seen) bool { return slices.Contains(victims, n.name) })
	if err == nil && i == server {
		err = fmt.Errorf("%s: %w", name, errServes)
	}
	return i, name, err
}

// ifHolds returns a sentence to append if a node holds the map, and else nothing.
func (p *page) ifHolds(i int, sentence string) string {
	if slices.Contains(p.holders(), i) {
		return " " + sentence
	}
	return ""
}

func (p *page) kill(_ context.Context, o order) (outcome, error) {
	i, name, err := p.victim(o)
	if err != nil {
		return outcome{}, err
	}
	if p.cluster.node(i) == nil {
		return outcome{}, fmt.Errorf("%s: %w", name, errDown)
	}
	return outcome{Said: name + " has crashed. Soon a probe fails, and a suspicion spreads." + p.ifHolds(i, "Its shards of the map move to other nodes.") +
		" Then set a key and restart " + name +
		", to see how it catches up."}, p.cluster.kill(i)
}

func (p *page) pause(_ context.Context, o order) (outcome, error) {
	i, name, err := p.victim(o)
	if err != nil {
		return outcome{}, err
	}
	return outcome{Said: name + " is paused. The others will suspect it, and declare it dead unless it resumes in time. Set a key now, and watch the write bypass the paused node."},
		p.cluster.freeze(i, true)
}

func (p *page) resume(_ context.Context, o order) (outcome, error) {
	i, name, err := p.choose(o, func(n *seen) bool { return n.frozen })
	if err != nil {
		return outcome{}, err
	}
	return outcome{Said: name + " has resumed. If the others list it as suspect or dead, it tells them that it is alive."}, p.cluster.freeze(i, false)
}

func (p *page) restart(ctx context.Context, o order) (outcome, error) {
	i, name, err := p.choose(o, func(n *seen) bool { return !n.running })
	if err != nil {
		return outcome{}, err
	}
	return outcome{Said: name + " is back. It knows a few addresses; all other nodes hear of it by gossip." + p.ifHolds(i, "It takes its shards of the map back.")},
		p.cluster.start(context.WithoutCancel(ctx), i)
}

func (p *page) cut(context.Context, order) (outcome, error) {
	if p.cluster.look(entry{}).cut {
		return outcome{}, errCut
	}
	p.cluster.cut()
	return outcome{Said: "The network is partitioned, and each half will declare the other dead. Set a key now, then heal the partition."}, nil
}

func (p *page) heal(context.Context, order) (outcome, error) {
	if !p.cluster.look(entry{}).cut {
		return outcome{}, errWhole
	}
	p.cluster.heal()
	return outcome{Said: "The partition has healed. Nodes periodically contact members that they list as dead, and sync with any member that responds."}, nil
}

// lossMost is the largest share of loss.
const lossMost = 0.9

func (p *page) lose(_ context.Context, o order) (outcome, error) {
	if !(o.Loss >= 0 && o.Loss <= lossMost) {
		return outcome{}, errLoss
	}
	p.cluster.network.lose(o.Loss)
	if o.Loss == 0 {
		return outcome{Said: "Packet loss is turned off."}, nil
	}
	return outcome{Said: fmt.Sprintf("%.0f %% of all packets are lost now, at random. Set a key, and watch the repair.", 100*o.Loss)}, nil
}

// overloadFor is long enough to watch, and too short for the nodes to take the delay for the usual one.
const overloadFor = 10 * time.Second

func (p *page) overload(context.Context, order) (outcome, error) {
	p.cluster.network.link.fill(len(p.cluster.places), overloadFor)
	return outcome{Said: fmt.Sprintf("Another program saturates the link that all nodes share, for %v. Every response is delayed, and retransmissions would only "+
		"lengthen the queue. So the nodes fall back to plain gossip, and recover when the queue has drained.", overloadFor)}, nil
}

const (
	// topic is the topic of the messages that the page sends, and prefix begins the facts that it sets.
	topic  = "demo"
	prefix = "demo/"
	// spreadBound is how long a button waits until all nodes have what it told. Those across a
	// partition get it later.
	spreadBound = 1500 * time.Millisecond
)

func (p *page) fact(ctx context.Context, o order) (outcome, error) {
	return p.tell(ctx, o, trace.Fact, works, func(_ int, node *hearsay.Node, text string) (string, error) {
		_, err := node.Facts(prefix).Put(ctx, "greeting", text)
		return fmt.Sprintf("set the key %sgreeting to %q", prefix, text), err
	})
}

func (p *page) event(ctx context.Context, o order) (outcome, error) {
	return p.tell(ctx, o, trace.Message, works, func(_ int, node *hearsay.Node, text string) (string, error) {
		_, err := node.Broadcast(ctx, hearsay.Message{Topic: topic, Payload: []byte(text)})
		return fmt.Sprintf("sent the message %q", text), err
	})
}

func (p *page) service(ctx context.Context, o order) (outcome, error) {
	mortal := func(n *seen) bool { return works(n) && !n.serves }
	return p.tell(ctx, o, trace.Metadata, mortal, func(i int, node *hearsay.Node, text string) (string, error) {
		p.cluster.places[i].presetOnly.Store(false)
		services, err := p.servicesOf(node)
		if err == nil { // the text makes each registration a change
			err = services.Register(discover.Service{Name: "web", Port: servicePort + i, Tags: []string{"demo"}, Meta: map[string]string{"greeting": text}})
		}
		return "offers the service web now", err
	})
}

// tell lets a node tell a new text, and waits until that has spread.
func (p *page) tell(ctx context.Context, o order, kind trace.Kind, fits func(*seen) bool, say func(int, *hearsay.Node, string) (string, error)) (outcome, error) {
	c := p.cluster
	i, name, err := p.choose(o, fits)
	if err != nil {
		return outcome{}, err
	}
	instead := ""
	if chosen := c.look(entry{}).nodes[i]; !works(&chosen) { // the reader has just killed or paused it
		instead = name + " is not running, so "
		if i, name, err = p.choose(order{}, fits); err != nil {
			return outcome{}, err
		}
	}
	node, running := c.node(i), c.running()
	if node == nil || !slices.Contains(running, i) {
		return outcome{}, fmt.Errorf("%s: %w", name, errDown)
	}
	before := c.trails.latest()
	did, err := say(i, node, fmt.Sprintf("hello %d", p.next()))
	if err != nil {
		return outcome{}, fmt.Errorf("%s: %w", name, err)
	}
	ctx, cancel := context.WithTimeout(ctx, spreadBound)
	defer cancel()
	id, reached := c.trails.await(ctx, before, kind, c.places[i].identity.ID(), len(running))
	spread := fmt.Sprintf("All %d running nodes have it.", len(running))
	switch {
	case len(running) == 1:
		spread = "No other node is running."
	case reached < len(running):
		spread = fmt.Sprintf("%d of %d nodes have it so far. The others get it when they can be reached.", reached, len(running))
	}
	return outcome{Said: fmt.Sprintf("%s%s %s. %s", instead, name, did, spread), Trail: id}, nil
}

// servicePort is the port of the first node's service. Nothing listens there.
const servicePort = 8001
