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
	"github.com/hearsay-gossip/hearsay/agent/httpapi"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/discover"
	"github.com/hearsay-gossip/hearsay/member"
)

// order is the request of a button. The page sends it to [httpapi.DemoPath] + action.
type order struct {
	Node string  `json:"node"` // ID; empty: any
	Loss float64 `json:"loss"` // share of packets, for "lose"
}

// state says which buttons are active.
type state struct {
	Nodes []stateNode `json:"nodes"`
	Cut   bool        `json:"cut"`
	Loss  float64     `json:"loss"`
}

type stateNode struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	Running bool   `json:"running"`
	Paused  bool   `json:"paused"`
	Serves  bool   `json:"serves"` // the page: it cannot be ended
}

// outcome is the result of an order.
type outcome struct {
	Said   string `json:"said"` // what was done and what to watch, in words
	Spread []step `json:"spread,omitempty"`
	State  state  `json:"state"`
}

// step says when a text reached a node.
type step struct {
	ID      string  `json:"id"`
	AfterMS float64 `json:"after_ms"`
	Hops    int     `json:"hops"` // members it came over; -1: not known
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
	s := state{Cut: f.cut, Loss: p.cluster.network.faults.Load().loss, Nodes: make([]stateNode, len(f.nodes))}
	for i := range f.nodes {
		n := &f.nodes[i]
		s.Nodes[i] = stateNode{p.cluster.places[i].identity.ID().String(), n.name, n.running, n.frozen, n.serves}
	}
	return s
}

// act runs the action of a button.
func (p *page) act(ctx context.Context, action string, o order) (outcome, error) {
	do := map[string]func(context.Context, order) (outcome, error){
		"kill": p.kill, "pause": p.pause, "resume": p.resume, "restart": p.restart, "cut": p.cut, "heal": p.heal, "lose": p.lose,
		"fact": p.fact, "event": p.event, "service": p.service,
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
	i, name, err = p.choose(o, func(n *seen) bool { return works(n) && !n.serves })
	if err == nil && i == server {
		err = fmt.Errorf("%s: %w", name, errServes)
	}
	return i, name, err
}

func (p *page) kill(_ context.Context, o order) (outcome, error) {
	i, name, err := p.victim(o)
	if err != nil {
		return outcome{}, err
	}
	if p.cluster.node(i) == nil {
		return outcome{}, fmt.Errorf("%s: %w", name, errDown)
	}
	return outcome{Said: name + " has crashed, without a goodbye. The others probe each other all the time. Soon one of them gets no answer from " + name +
		", asks others to try, and tells all that it suspects " + name + "."}, p.cluster.kill(i)
}

func (p *page) pause(_ context.Context, o order) (outcome, error) {
	i, name, err := p.victim(o)
	if err != nil {
		return outcome{}, err
	}
	return outcome{Said: name + " is paused: it is alive, but does nothing. The others will suspect it. If you resume it soon, it denies that. Otherwise it is declared dead."},
		p.cluster.freeze(i, true)
}

func (p *page) resume(_ context.Context, o order) (outcome, error) {
	i, name, err := p.choose(o, func(n *seen) bool { return n.frozen })
	if err != nil {
		return outcome{}, err
	}
	return outcome{Said: name + " goes on. If the others suspect it, or list it as dead, it denies that."}, p.cluster.freeze(i, false)
}

func (p *page) restart(ctx context.Context, o order) (outcome, error) {
	i, name, err := p.choose(o, func(n *seen) bool { return !n.running })
	if err != nil {
		return outcome{}, err
	}
	return outcome{Said: name + " is back. It knows a few addresses; all other nodes hear of it by gossip."}, p.cluster.start(context.WithoutCancel(ctx), i)
}

func (p *page) cut(context.Context, order) (outcome, error) {
	if p.cluster.look(entry{}).cut {
		return outcome{}, errCut
	}
	p.cluster.cut()
	return outcome{Said: "The network is cut in two: no packet passes. Neither half can know whether the other has crashed. Each will declare the other dead, and go on."}, nil
}

func (p *page) heal(context.Context, order) (outcome, error) {
	if !p.cluster.look(entry{}).cut {
		return outcome{}, errWhole
	}
	p.cluster.heal()
	return outcome{Said: "The network is whole again. The nodes have to find that out: now and then they contact members that they list as dead, until one answers."}, nil
}

// lossMost is the largest share of loss.
const lossMost = 0.9

func (p *page) lose(_ context.Context, o order) (outcome, error) {
	if !(o.Loss >= 0 && o.Loss <= lossMost) {
		return outcome{}, errLoss
	}
	p.cluster.network.lose(o.Loss)
	if o.Loss == 0 {
		return outcome{Said: "No packet is lost any more."}, nil
	}
	return outcome{Said: fmt.Sprintf("%.0f %% of all packets are lost now, at random. Lost packets are sent again. Set a fact, and see which nodes it reaches.", 100*o.Loss)}, nil
}

func (p *page) fact(ctx context.Context, o order) (outcome, error) {
	return p.tell(ctx, o, func(node *hearsay.Node, text string) (string, error) {
		_, err := node.Facts(prefix).Put(ctx, "greeting", text)
		return fmt.Sprintf("set the fact %sgreeting to %q", prefix, text), err
	})
}

func (p *page) event(ctx context.Context, o order) (outcome, error) {
	return p.tell(ctx, o, func(node *hearsay.Node, text string) (string, error) {
		_, err := node.Broadcast(ctx, hearsay.Message{Topic: topic, Payload: []byte(text)})
		return fmt.Sprintf("told all others %q", text), err
	})
}

// tell lets a node tell a text, and watches how it spreads.
func (p *page) tell(ctx context.Context, o order, say func(*hearsay.Node, string) (string, error)) (outcome, error) {
	i, name, err := p.choose(o, works)
	if err != nil {
		return outcome{}, err
	}
	node := p.cluster.node(i)
	running := p.cluster.running()
	if node == nil || !slices.Contains(running, i) {
		return outcome{}, fmt.Errorf("%s: %w", name, errDown)
	}
	text := fmt.Sprintf("hello %d", p.next())
	one := p.spreads.expect(text, len(running))
	did, err := say(node, text)
	arrived := p.spreads.await(ctx, text, one)
	if err != nil {
		return outcome{}, fmt.Errorf("%s: %w", name, err)
	}
	out := outcome{}
	var latest time.Duration
	hops := 0
	for node, a := range arrived {
		after := max(a.at.Sub(one.began), 0)
		latest, hops = max(latest, after), max(hops, a.hops)
		out.Spread = append(out.Spread, step{p.cluster.places[node].identity.ID().String(), float64(after.Microseconds()) / 1000, a.hops})
	}
	reached := fmt.Sprintf("All %d nodes have it after %s.", len(running), span(latest.Seconds()))
	if len(arrived) < len(running) {
		reached = fmt.Sprintf("%d of %d nodes have it after %s. The others get it when they can be reached.", len(arrived), len(running), span(latest.Seconds()))
	}
	if hops > 1 {
		reached += fmt.Sprintf(" On the way to the last one, %d others passed it on.", hops-1)
	}
	out.Said = fmt.Sprintf("%s %s. %s", name, did, reached)
	return out, nil
}

func (p *page) service(_ context.Context, o order) (outcome, error) {
	i, name, err := p.choose(o, func(n *seen) bool { return works(n) && !n.serves }) // so that it can be killed
	if err != nil {
		return outcome{}, err
	}
	node := p.cluster.node(i)
	if node == nil || !slices.Contains(p.cluster.running(), i) {
		return outcome{}, fmt.Errorf("%s: %w", name, errDown)
	}
	services, err := p.servicesOf(node)
	if err == nil {
		err = services.Register(discover.Service{Name: "web", Port: servicePort + i, Tags: []string{"demo"}})
	}
	if err != nil {
		return outcome{}, fmt.Errorf("%s: %w", name, err)
	}
	here := []step{{ID: p.cluster.places[i].identity.ID().String()}} // the picture lights it up
	return outcome{Spread: here, Said: name + " offers the service web now, and each node can find it. If " + name + " dies, it is no longer found there."}, nil
}

// servicePort is the port of the first node's service. Nothing listens there.
const servicePort = 8001
