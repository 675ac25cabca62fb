package link

import (
	"context"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/typed"
)

// RequestTimeout only has to end requests that hang. Those to a member that fails end when it is suspected.
const RequestTimeout = time.Minute

// errRunOver answers a request for a run that has ended. Members recognize it by its text.
var errRunOver = errors.New("the map was closed")

// RPC is a kind of request whose body and answer are JSON.
type RPC[In, Out any] struct {
	Name    string
	Limit   int           // of the RPCs that a member answers at once; 0 means that of package typed
	Timeout time.Duration // 0 means RequestTimeout
}

// envelope has the sender's status, so that the receiver judges an RPC by the same facts.
type envelope[T any] struct {
	To   uint64 // 0 for a member whose run is unknown
	From place.Status
	Body T
}

// Handle answers the RPCs of this kind.
func (r RPC[In, Out]) Handle(e *Endpoint, f func(ctx context.Context, from place.Status, body In) (Out, error)) {
	e.handle(r.Name, r.Limit, func(ctx context.Context, payload []byte) ([]byte, error) {
		from, body, err := open[In](e, payload)
		if err != nil {
			return nil, err
		}
		answer, err := f(ctx, from, body)
		if err != nil {
			return nil, err
		}
		return json.Marshal(answer)
	})
}

func open[T any](e *Endpoint, payload []byte) (from place.Status, body T, err error) {
	var rpc envelope[T]
	if err := json.Unmarshal(payload, &rpc); err != nil {
		return from, body, err
	}
	if !e.isRun(rpc.To) {
		return from, body, errRunOver
	}
	e.roster.Learn(rpc.From)
	return rpc.From, rpc.Body, nil
}

func enclose[T any](e *Endpoint, to uint64, body T) []byte {
	payload, _ := json.Marshal(envelope[T]{to, e.roster.Self(), body}) // all RPCs encode
	return payload
}

// Send sends an RPC to a peer, and returns the answer.
func (r RPC[In, Out]) Send(ctx context.Context, p *Peer, body In) (answer Out, err error) {
	timeout := r.Timeout
	if timeout == 0 {
		timeout = RequestTimeout
	}
	text, err := p.ask(ctx, r.Name, enclose(p.endpoint, p.Run, body), timeout)
	if err == nil {
		err = json.Unmarshal(text, &answer)
	}
	return answer, err
}

// SendToStranger sends an RPC to a member of the cluster that may not have the map open. With detour, it goes through a random relay if
// there is one, which works only for [Greeting].
func (r RPC[In, Out]) SendToStranger(ctx context.Context, e *Endpoint, to member.NodeID, body In, detour bool) (answer Out, err error) {
	var relays []*Peer
	if detour {
		relays = slices.DeleteFunc(e.roster.Relays(), func(p *Peer) bool { return p.ID == to || !p.isDirect() })
	}
	var text []byte
	payload := enclose(e, 0, body)
	if len(relays) > 0 {
		text, err = relays[rand.IntN(len(relays))].askFor(ctx, r.Name, relayed{target: to, payload: payload})
	} else {
		text, err = e.method(r.Name, 0).Call(ctx, e.node, to, payload)
	}
	if err == nil {
		err = json.Unmarshal(text, &answer)
	}
	return answer, err
}

// verbatim passes bytes as they are.
type verbatim struct{}

func (verbatim) Encode(b []byte) ([]byte, error) { return b, nil }
func (verbatim) Decode(b []byte) ([]byte, error) { return b, nil }

func (e *Endpoint) method(name string, limit int) typed.Method[[]byte, []byte] {
	return typed.Method[[]byte, []byte]{
		Topic: e.topic + "/" + name, Limit: limit, InCodec: verbatim{}, OutCodec: verbatim{},
		Errors: []error{errRunOver, errNotRelayed, errTargetClosed},
	}
}

// handle answers the requests of a topic, and relays those for others. Their senders retry elsewhere, so a node that leaves does not
// owe them the answers.
func (e *Endpoint) handle(name string, limit int, f func(context.Context, []byte) ([]byte, error)) {
	e.method(name, limit).Handle(door.WithoutDebt(e.ctx), e.node, f)
	e.relay(name, limit)
}

// ask makes a request of the node. It gives up as soon as the peer is no longer reachable, has been reunited with this member, or
// gets another route.
func (p *Peer) ask(ctx context.Context, name string, payload []byte, timeout time.Duration) ([]byte, error) {
	e := p.endpoint
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	defer p.timeRequest()()
	way := p.route.Load()
	defer context.AfterFunc(way.ctx, cancel)()
	relay := way.relay
	if relay != nil && !relay.isDirect() { // the next race will find another
		relay = nil
	}
	answer, err := p.send(ctx, relay, name, payload)
	switch {
	case isClosed(err):
		e.roster.NoteClosed(p)
	case err != nil && !errors.Is(err, context.Canceled):
		e.NoteObstacle(p, err)
		if relay != nil {
			p.doubtRoute()
		}
	}
	return answer, err
}

// isClosed reports whether the error of a request says that the receiver's run has ended. A run has its handlers before anybody knows of it.
func isClosed(err error) bool { return IsAny(err, errRunOver, hearsay.ErrNoHandler) }

// hasDoneNothing reports whether the error of a request says that the request has had no effect, and will have none.
func hasDoneNothing(err error) bool {
	return isClosed(err) || IsAny(err, errNotRelayed, hearsay.ErrHandlerBusy, hearsay.ErrUnknownMember, hearsay.ErrLeft)
}

// IsAny reports whether an error wraps any of some others.
func IsAny(err error, targets ...error) bool {
	for _, target := range targets {
		if errors.Is(err, target) {
			return true
		}
	}
	return false
}
