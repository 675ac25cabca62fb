package views

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
)

// requests has all calls of Request in a story, by their payloads.
type requests struct {
	mu      sync.Mutex
	calls   map[string]*call
	serving map[*program]time.Time // since when a program has had its slow handler
	leaving map[int]*program       // by host, from the beginning of a graceful stop until the next start
}

func newRequests() requests {
	return requests{calls: map[string]*call{}, serving: map[*program]time.Time{}, leaving: map[int]*program{}}
}

type call struct {
	caller *program
	callee *program // the run of the member when the call began; nil if there was none
	topic  string
	begun  time.Time
	runs   int      // of the handler, in all runs of the member
	ranAt  *program // the last time
	ended  bool
	err    error
}

// The handler of slowTopic takes slowRun on a real node. Its answers are padded, so that they are on their way for a while.
const (
	quickTopic, slowTopic = "job", "slow"
	slowRun               = 300 * time.Millisecond
	slowPadding           = 5000
)

// slowLimit returns how many slow requests run at once on a host. With more than one, the handler is a typed.Method.
func slowLimit(host int) int { return 1 + host%2*2 }

// answer returns the member's ID and the payload, unless the payload asks for an error or an empty answer.
func (p *program) answer(text string) (string, error) {
	all := &p.w.requests
	all.mu.Lock()
	defer all.mu.Unlock()
	all.calls[text].runs++
	all.calls[text].ranAt = p
	if strings.HasSuffix(text, "fails") {
		return "", errors.New(text)
	}
	return answerOf(p.Self().ID, text), nil
}

func answerOf(id member.NodeID, text string) string {
	if strings.HasSuffix(text, "is empty") {
		return ""
	}
	return fmt.Sprint(id, text)
}

// serveSlowly registers the slow handler when the node is ready, as most programs do.
func (p *program) serveSlowly() {
	p.w.hosts.handleSlowly(p, func(text string) (string, error) {
		answer, err := p.answer(text)
		return answer + strings.Repeat(" ", slowPadding), err
	})
	p.w.requests.mu.Lock()
	defer p.w.requests.mu.Unlock()
	p.w.requests.serving[p] = p.Now()
}

func (p *program) serveRequests() {
	p.HandleQueries(p.ctx, quickTopic, func(_ context.Context, q hearsay.Question) ([]byte, error) {
		answer, err := p.answer(string(q.Payload))
		return []byte(answer), err
	})
	p.Handle(p.ctx, quickTopic, func(_ context.Context, m hearsay.Message) {
		if m.Missed == 0 {
			p.breach("subscribers get no requests or replies", string(m.Payload))
		}
	})
}

// requestAll asks every member that the node lists, whatever its state.
func (p *program) requestAll() {
	for _, m := range p.Members() {
		p.request(p.ctx, m.ID, quickTopic, "works")
		p.request(p.ctx, m.ID, quickTopic, "fails")
		p.request(p.ctx, m.ID, slowTopic, "works")
	}
}

// overload asks a member for more than it can answer in time.
func (p *program) overload(ctx context.Context, to member.NodeID) (calls []*call) {
	for range 100 {
		calls = append(calls, p.request(ctx, to, slowTopic, "works"))
	}
	return calls
}

// overloadLast overloads the member that the node lists last. The program may lose patience.
func (p *program) overloadLast(cancels bool) {
	members, ctx := p.Members(), p.ctx
	if cancels {
		var cancel context.CancelFunc
		ctx, cancel = context.WithCancel(ctx)
		p.After(time.Second, cancel)
	}
	p.overload(ctx, members[len(members)-1].ID)
}

func (p *program) request(ctx context.Context, to member.NodeID, topic, outcome string) *call {
	all, c := &p.w.requests, &call{caller: p, topic: topic, begun: p.Now()}
	for _, other := range p.w.running() {
		if other.Self().ID == to {
			c.callee = other
		}
	}
	all.mu.Lock()
	text := fmt.Sprint(len(all.calls), outcome)
	all.calls[text] = c
	all.mu.Unlock()
	p.RequestFunc(ctx, to, topic, []byte(text), func(answer []byte, err error) {
		all.mu.Lock()
		defer all.mu.Unlock()
		isWrong := err == nil && strings.TrimSpace(string(answer)) != answerOf(to, text)
		switch took := p.Now().Sub(c.begun); {
		case c.ended || took > hearsay.QueryTimeout:
			p.breach("a request ends once, and by its deadline", text, "has ended after", took)
		case isWrong, errors.Is(err, hearsay.ErrHandlerFailed) && !strings.HasSuffix(err.Error(), text):
			p.breach("a request gets the result of its own handler", text, "got", strings.TrimSpace(string(answer)), err)
		case errors.Is(err, hearsay.ErrGone) && c.ranAt != nil && all.leaving[c.ranAt.host] == c.ranAt && !p.w.wasCutLately():
			p.breach("a graceful stop finishes the requests that have run", text, err)
		}
		c.ended, c.err = true, err
	})
	return c
}

// wasCutLately reports whether nodes may still take each other for dead because of a partition.
func (w *world) wasCutLately() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	count := len(w.cutTimes)
	return count%2 == 1 || (count > 0 && w.hosts.elapsed()-w.cutTimes[count-1] < allAgree)
}

// busyBeforeLeave gives a program requests that are running, waiting and on their way when it begins a graceful stop.
func (w *world) busyBeforeLeave(p *program) {
	for range 2 {
		w.hosts.pass(50 * time.Millisecond)
		for _, from := range w.ready() {
			from.request(from.ctx, p.Self().ID, slowTopic, "works")
		}
	}
	w.hosts.pass(time.Millisecond)
	w.requests.setLeaving(p.host, p)
}

func (all *requests) setLeaving(host int, p *program) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.leaving[host] = p
}

// checkRequests lets the running nodes ask each other, and then checks all calls of the story.
func (w *world) checkRequests() {
	ready, last := w.ready(), map[*call]error{} // with the results that they must have
	for _, from := range ready {
		for _, to := range ready {
			last[from.request(from.ctx, to.Self().ID, quickTopic, "works")] = nil
			last[from.request(from.ctx, to.Self().ID, quickTopic, "is empty")] = nil
			last[from.request(from.ctx, to.Self().ID, quickTopic, "fails")] = hearsay.ErrHandlerFailed
		}
	}
	overloads := map[*program][]*call{}
	for _, to := range ready[:min(len(ready), 2)] {
		from := ready[len(ready)-1]
		overloads[to] = from.overload(from.ctx, to.Self().ID)
	}
	w.hosts.pass(hearsay.QueryTimeout + 3*time.Second)
	for _, p := range w.running() {
		if entries := w.hosts.requestEntries(p); entries > 0 {
			p.breach("the request table is empty after all calls have ended", entries, "entries")
		}
	}

	w.requests.mu.Lock()
	defer w.requests.mu.Unlock()
	for p, calls := range overloads {
		p.checkOverload(calls)
	}
	for text, c := range w.requests.calls {
		if want, isLast := last[c]; isLast && !errors.Is(c.err, want) {
			c.caller.breach("members of a healthy cluster answer requests", text, c.err)
		}
		w.checkCall(text, c)
	}
}

func (p *program) checkOverload(calls []*call) {
	answered, refused := 0, 0
	for _, c := range calls {
		if c.err == nil {
			answered++
		} else if errors.Is(c.err, hearsay.ErrHandlerBusy) {
			refused++
		}
	}
	// A burst cannot use the end of its timeout, and on a lossy network the last answers may be late.
	capacity := slowLimit(p.host) * int(hearsay.QueryTimeout/slowRun)
	if answered < capacity*3/4 || answered+refused < len(calls)*9/10 {
		p.breach("an overloaded handler answers what it can, and refuses the rest", answered, "answered and", refused, "refused of", len(calls))
	}
}

func (w *world) checkCall(text string, c *call) {
	is := func(target error) bool { return errors.Is(c.err, target) }
	since, hasServed := w.requests.serving[c.callee]
	hadHandlerInTime := c.topic == quickTopic || (hasServed && since.Sub(c.begun) < 4*time.Second)
	least, most := 0, 1
	switch {
	case !c.ended && w.programs[c.caller.host] == c.caller:
		c.caller.breach("a request ends once, and by its deadline", text, "has not ended")
	case !c.ended:
	case is(hearsay.ErrNoHandler) && hadHandlerInTime:
		c.caller.breach("a request waits for the handler of a starting member", text, c.err)
	case is(hearsay.ErrHandlerBusy) && c.topic == quickTopic && !strings.HasSuffix(c.err.Error(), "leaving"):
		c.caller.breach("a member with a free handler takes requests", text, c.err)
	case c.err == nil || is(hearsay.ErrHandlerFailed):
		least = 1
	case !slices.ContainsFunc([]error{hearsay.ErrGone, hearsay.ErrRefused, hearsay.ErrClosed, context.DeadlineExceeded, context.Canceled}, is):
		most = 0
	}
	if c.runs < least || c.runs > most {
		c.caller.breach("a handler runs at most once, and the error says whether it may have run", text, "ran", c.runs, "times;", c.err)
	}
}
