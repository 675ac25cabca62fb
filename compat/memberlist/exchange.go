package memberlist

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// exchanges are the exchanges of the delegates' whole states between members. With hearsay's
// protocol they travel in parcels: one node sends its state, the other returns its own, and both
// merge. With memberlist's they are a push/pull.
type exchanges struct {
	m       *Memberlist
	waiting waiters[exchangeResult]
	serving chan struct{} // semaphore for the answers in progress
	wanted  chan *Node    // a member to exchange with now; nil: any
}

// exchangeResult is an answer, or, without done, the news that a part of it has come.
type exchangeResult struct {
	done  bool
	state []byte
	err   error
}

// servingMax is how many states are merged at a time.
const servingMax = 16

var errSilent = errors.New("no answer in time")

func newExchanges(m *Memberlist) *exchanges {
	return &exchanges{m: m, serving: make(chan struct{}, servingMax), wanted: make(chan *Node, 1)}
}

// waiters are calls that wait for an answer, by its number.
type waiters[T any] struct{ calls sync.Map }

// add returns the channel for the answers with a number, until stop is called.
func (w *waiters[T]) add(number uint64) (answers chan T, stop func()) {
	answers = make(chan T, 1)
	w.calls.Store(number, answers)
	return answers, func() { w.calls.Delete(number) }
}

// answer gives an answer to the call that waits for it, in the place of one that it has not taken.
func (w *waiters[T]) answer(number uint64, answer T) {
	if c, ok := w.calls.Load(number); ok {
		for answers := c.(chan T); ; {
			select {
			case answers <- answer:
				return
			case <-answers:
			}
		}
	}
}

// with exchanges states with a process, and returns when this node has merged the other's.
func (e *exchanges) with(p *process) error {
	m, id := e.m, rand.Uint64()
	defer m.since(metricPushPull, time.Now())
	results, stop := e.waiting.add(id)
	defer stop()
	err := m.sendWhole(p.id, kindAsk, id, m.localState(false))
	for err == nil { // for as long as further parts arrive
		select {
		case r := <-results:
			if err = r.err; r.done && err == nil {
				e.merge(r.state)
				return nil
			}
		case <-time.After(m.patience()):
			err = errSilent
		case <-m.ctx.Done():
			err = errShutdown
		}
	}
	return fmt.Errorf("exchange states with %s: %w", p.node.Name, err)
}

// answer sends this node's state to a node that has sent its own, and then merges the received
// state.
func (e *exchanges) answer(to member.NodeID, id uint64, state []byte) {
	m := e.m
	if !put(m.ctx, e.serving, struct{}{}) {
		return
	}
	defer func() { <-e.serving }()
	ctx, cancel := context.WithTimeout(m.ctx, m.patience())
	defer cancel()
	m.update(to)
	if err := m.await(ctx, to); err != nil { // its state may refer to the member itself
		e.refuse(to, id, err)
		return
	}
	if err := m.sendWhole(to, kindAnswer, id, m.localState(false)); err != nil {
		m.warn("state not sent", "peer", to, "err", err)
	}
	e.merge(state)
}

// merge gives the program a state. In a periodic exchange memberlist first calls NotifyAlive for each member, changed
// or not, and programs rely on that. The notifier keeps such a call from following the member's NotifyLeave.
func (e *exchanges) merge(state []byte) {
	if alive := e.m.config.Alive; alive != nil {
		e.m.notifier.tell(func() {
			for _, n := range e.m.listing.all() {
				if e.m.ctx.Err() == nil {
					_ = alive.NotifyAlive(n.clone()) // there is no change to refuse
				}
			}
		})
	}
	e.m.mergeState(state, false)
}

// refuse tells another node why its state was not taken.
func (e *exchanges) refuse(to member.NodeID, id uint64, why error) {
	if err := e.m.sendWhole(to, kindRefusal, id, []byte(why.Error())); err != nil {
		e.m.log.Debug("refusal not sent", "peer", to, "err", err)
	}
}

// soon asks for an exchange with a member, or with any if that is nil. If many ask together, one
// exchange is enough.
func (e *exchanges) soon(with *Node) { tryPut(e.wanted, with) }

// wantedPause is the least time between two exchanges out of turn.
const wantedPause = 200 * time.Millisecond

// run exchanges states with random members in each interval, and with others on request.
func (e *exchanges) run(interval time.Duration) {
	m := e.m
	// The jitter keeps nodes that started together from exchanging at the same time. As in memberlist, the first
	// exchange comes after one to two intervals.
	pause := func() time.Duration {
		return time.Duration((0.5 + rand.Float64()) * float64(interval) * stretch(m.size()))
	}
	for turn := time.NewTimer(interval/2 + pause()); interval > 0; {
		var with []*Node
		select {
		case <-turn.C:
			if m.size() > 1 {
				with = m.pick(m.config.PushPullNodes)
			}
			turn.Reset(pause())
		case n := <-e.wanted:
			if with = []*Node{n}; n == nil {
				with = m.pick(1)
			}
			sleep(m.ctx, wantedPause)
		case <-m.ctx.Done():
			return
		}
		for _, n := range with {
			m.warnOf(e.withNode(n), "states not exchanged", "node", n.Name)
		}
	}
}

// withNode exchanges states with a member by the protocol in use.
func (e *exchanges) withNode(n *Node) error {
	m := e.m
	if p := m.route(n.addrPort()); p != nil && !m.left.Load() {
		return e.with(p)
	}
	if !m.dual {
		return nil // one of the two has gone
	}
	if o := view(m, func() *legacyMember { return m.old.Lookup(n.Name) }); o != nil && o.State != legacyAlive {
		return nil // a node of another cluster may have its address by now
	}
	answer, err := m.pushPull(m.ctx, n.addrPort(), n.Name, overLegacy, &legacyMessage{Greeting: legacyGreeting{To: n.Name}})
	if err == nil {
		m.mergeState(answer.Payload, false)
	}
	return err
}

// stretch returns by how much the interval of exchanges grows with the cluster: not at all
// up to 32 nodes, then by one each time their number doubles.
func stretch(nodes int) float64 {
	return max(1, math.Ceil(math.Log2(float64(nodes)/32))+1)
}
