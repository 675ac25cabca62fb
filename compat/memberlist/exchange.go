package memberlist

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// exchanges are the exchanges of the delegates' whole states, which memberlist calls
// push/pull: one node sends its state, the other returns its own, and both merge.
type exchanges struct {
	m *Memberlist

	mu      sync.Mutex
	waiting map[uint64]*exchange
	serving chan struct{} // semaphore for the answers in progress
	back    chan *peer    // a member that was gone and has come back
}

// exchange is an exchange of states that this node has begun.
type exchange struct {
	progress chan struct{}
	result   chan exchangeResult
}

type exchangeResult struct {
	state []byte
	err   error
}

// servingMax is how many states are merged at a time.
const servingMax = 16

var errSilent = errors.New("no answer in time")

func newExchanges(m *Memberlist) *exchanges {
	return &exchanges{m: m, waiting: make(map[uint64]*exchange), serving: make(chan struct{}, servingMax), back: make(chan *peer, 1)}
}

// with exchanges states with a member, and returns when this node has merged the other's.
func (e *exchanges) with(ctx context.Context, p *peer, join bool) error {
	p.met.Store(true)
	x := &exchange{progress: make(chan struct{}, 1), result: make(chan exchangeResult, 1)}
	id := rand.Uint64()
	e.mu.Lock()
	e.waiting[id] = x
	e.mu.Unlock()
	defer func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		delete(e.waiting, id)
	}()
	if err := e.m.sendWhole(ctx, p.id, kindAsk, joinFlag(join), id, e.local(join)); err != nil {
		return fmt.Errorf("exchange states with %s: %w", p.node.Name, err)
	}
	state, err := x.wait(ctx, e.m.patience())
	if err != nil {
		return fmt.Errorf("exchange states with %s: %w", p.node.Name, err)
	}
	e.merge(state, join)
	return nil
}

// wait waits for the other's state for as long as further parts of it arrive.
func (x *exchange) wait(ctx context.Context, patience time.Duration) ([]byte, error) {
	timer := time.NewTimer(patience)
	defer timer.Stop()
	for {
		select {
		case r := <-x.result:
			return r.state, r.err
		case <-x.progress:
			timer.Reset(patience)
		case <-timer.C:
			return nil, errSilent
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func joinFlag(join bool) byte {
	if join {
		return flagJoin
	}
	return 0
}

func (e *exchanges) local(join bool) []byte {
	if d := e.m.config.Delegate; d != nil {
		return d.LocalState(join)
	}
	return nil
}

func (e *exchanges) merge(state []byte, join bool) {
	if d := e.m.config.Delegate; d != nil && len(state) > 0 {
		d.MergeRemoteState(state, join)
	}
	e.m.inbox.merged()
}

func (e *exchanges) find(id uint64) *exchange {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.waiting[id]
}

// moved notes that a part of an answer has come.
func (e *exchanges) moved(id uint64) {
	if x := e.find(id); x != nil {
		signal(x.progress)
	}
}

// answered takes the answer to an exchange of this node.
func (e *exchanges) answered(id uint64, kind parcelKind, payload []byte) {
	x := e.find(id)
	if x == nil {
		return // given up
	}
	r := exchangeResult{state: payload}
	if kind == kindRefusal {
		r = exchangeResult{err: fmt.Errorf("refused: %s", payload)}
	}
	select {
	case x.result <- r:
	default: // answered twice
	}
}

// answer sends this node's state to a node that has sent its own, and then merges the received
// state.
func (e *exchanges) answer(to member.NodeID, id uint64, flags byte, state []byte) {
	join := flags&flagJoin != 0
	go func() {
		select {
		case e.serving <- struct{}{}:
		case <-e.m.ctx.Done():
			return
		}
		defer func() { <-e.serving }()
		if err := e.accept(to); err != nil {
			e.refuse(to, id, err)
			return
		}
		if err := e.m.sendWhole(e.m.ctx, to, kindAnswer, flags, id, e.local(join)); err != nil {
			e.m.log.Warn("state not sent", "peer", to, "err", err)
		}
		if e.m.ctx.Err() == nil {
			e.merge(state, join)
		}
	}()
}

// accept waits until the program knows the member that asks, since the member's state may refer to
// the member itself.
func (e *exchanges) accept(from member.NodeID) error {
	ctx, cancel := context.WithTimeout(e.m.ctx, e.m.patience())
	defer cancel()
	e.m.roster.update(from)
	if _, err := e.m.roster.await(ctx, from); err != nil {
		return err
	}
	e.m.notifier.settle(ctx)
	return nil
}

// refuse tells another node why its state was not taken.
func (e *exchanges) refuse(to member.NodeID, id uint64, why error) {
	go func() {
		if err := e.m.sendWhole(e.m.ctx, to, kindRefusal, 0, id, []byte(why.Error())); err != nil {
			e.m.log.Debug("refusal not sent", "peer", to, "err", err)
		}
	}()
}

// reunionGrace is how long the node with the greater ID waits for the other one to ask first.
const reunionGrace = 200 * time.Millisecond

// reunite tells a member that has come back what it may have missed, and exchanges states with
// it: after a cut each side has what the other lacks. If many come back together, an exchange with
// one of them is enough. Both sides notice the return, and the one with the lower ID asks.
func (e *exchanges) reunite(p *peer) {
	e.m.gossiper.remind(p.id)
	if bytes.Compare(e.m.id[:], p.id[:]) > 0 {
		select {
		case <-time.After(reunionGrace):
		case <-e.m.ctx.Done():
		}
	}
	select {
	case e.back <- p:
	default:
	}
}

// run exchanges states with random members from time to time, and with those that come back.
func (e *exchanges) run(ctx context.Context) {
	interval := e.m.config.PushPullInterval
	if interval <= 0 {
		return
	}
	for {
		// The jitter keeps nodes that started together from exchanging at the same time.
		pause := time.Duration((0.5 + rand.Float64()) * float64(interval) * stretch(e.m.roster.size()))
		var with []*peer
		select {
		case <-time.After(pause):
			with = e.m.pick(e.m.config.PushPullNodes)
		case p := <-e.back:
			if !p.met.Load() {
				with = []*peer{p}
			}
		case <-ctx.Done():
			return
		}
		for _, p := range with {
			if err := e.with(ctx, p, false); err != nil && ctx.Err() == nil {
				e.m.log.Warn("states not exchanged", "err", err)
			}
		}
	}
}

// stretch returns by how much the interval of exchanges grows with the cluster: not at all
// up to 32 nodes, then by one each time their number doubles.
func stretch(nodes int) float64 {
	return max(1, math.Ceil(math.Log2(float64(nodes)/32))+1)
}
