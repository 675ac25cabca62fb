package link

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/shard/internal/field"
)

// A relay is a holder that passes a request on to its target, and the answer back. It sends the request once, unchanged and directly,
// and only on the topics of its own map. The target cannot tell it from a direct request, and so judges it by the same rules.
//
// Each topic has a twin for relayed requests, with limits of its own. Calls that wait for a commit thus cannot take the room of
// the changes on which that commit depends.

const (
	// relaySuffix makes the twin of a topic. It is part of the protocol.
	relaySuffix = "+"
	// relayBytesMax is how many bytes of the requests of one topic a relay holds. It has room for 32 of the largest.
	relayBytesMax = 32 * MessageMax
)

// Greeting is the name of the only RPC that a relay passes on to a member which is not its peer. It carries no keys.
const Greeting = "greet"

// The errors by which a relay says that the target has done nothing. Members recognize them by their texts.
var (
	errNotRelayed   = errors.New("the request was not passed on")
	errTargetClosed = errors.New("the target has closed the map")
)

// relayed is a request on its way to a relay: the runs of the relay and the target, the target's ID, and then the payload.
type relayed struct {
	relayRun  uint64
	targetRun uint64 // 0 for a stranger
	target    member.NodeID
	payload   []byte
}

func (r relayed) encode() []byte {
	b := field.AppendID(field.AppendID(nil, r.relayRun), r.targetRun)
	return append(field.AppendText(b, r.target[:]), r.payload...)
}

// decodeRelayed returns a request whose payload shares its memory with the input.
func decodeRelayed(b []byte) (relayed, error) {
	in := field.Bytes{Rest: b}
	r := relayed{relayRun: in.ID(), targetRun: in.ID()}
	id := in.Text()
	if in.Err != nil || len(id) != len(r.target) {
		return relayed{}, field.ErrMalformed
	}
	r.target, r.payload = member.NodeID(id), in.Rest
	return r, nil
}

// askFor has the peer pass a request on. The error means what it would for a direct request, so that no failure of the relay
// passes for one of the target.
func (p *Peer) askFor(ctx context.Context, name string, r relayed) ([]byte, error) {
	e := p.endpoint
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(p.route.Load().ctx, cancel)()
	r.relayRun = p.Run
	answer, err := e.method(name+relaySuffix, 0).Call(ctx, e.node, p.ID, r.encode())
	switch {
	case err == nil, ctx.Err() != nil && errors.Is(err, ctx.Err()):
		return answer, err
	case errors.Is(err, errTargetClosed):
		return nil, hearsay.ErrNoHandler
	case hasDoneNothing(err):
		return nil, fmt.Errorf("%w: %s", errNotRelayed, err.Error())
	}
	return nil, errors.New("through a relay: " + err.Error())
}

// relay passes on the requests of a topic, of which it holds some number at most.
func (e *Endpoint) relay(name string, limit int) {
	var held atomic.Int64
	e.method(name+relaySuffix, limit).Handle(door.WithoutDebt(e.ctx), e.node, func(ctx context.Context, request []byte) ([]byte, error) {
		defer held.Add(-int64(len(request)))
		if held.Add(int64(len(request))) > relayBytesMax {
			return nil, errNotRelayed
		}
		r, err := decodeRelayed(request)
		if err != nil {
			return nil, err
		}
		return e.passOn(ctx, name, r)
	})
}

func (e *Endpoint) passOn(ctx context.Context, name string, r relayed) ([]byte, error) {
	wanted, isAllowed := e.wayTo(name, r)
	if !isAllowed {
		return nil, errNotRelayed
	}
	// The node runs fewer handlers of a topic if they miss their deadlines. A silent target must not delay the requests to others.
	timeout := RequestTimeout
	if deadline, has := ctx.Deadline(); has {
		timeout = time.Until(deadline) / 10 * 9
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	defer context.AfterFunc(wanted, cancel)()
	answer, err := e.method(name, 0).Call(ctx, e.node, r.target, r.payload)
	switch {
	case isClosed(err):
		return nil, errTargetClosed
	case hasDoneNothing(err):
		return nil, errNotRelayed
	}
	return answer, err
}

// wayTo reports whether this member passes a request on. If so, the context ends when it can no longer expect an answer.
func (e *Endpoint) wayTo(name string, r relayed) (_ context.Context, isAllowed bool) {
	if !e.isRun(r.relayRun) {
		return nil, false
	}
	if r.targetRun == 0 {
		return e.ctx, name == Greeting
	}
	e.mu.Lock()
	target := e.peers[r.targetRun]
	e.mu.Unlock()
	if target == nil || target.ID != r.target || !target.isDirect() {
		return nil, false
	}
	return target.route.Load().ctx, true
}
