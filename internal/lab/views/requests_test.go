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
	mu    sync.Mutex
	calls map[string]*call
}

type call struct {
	caller *program
	runs   int // of the handler, in all runs of the member
	ended  bool
	err    error
}

// serveRequests answers with the member's ID and the payload, and refuses the payloads that ask for an error.
func (p *program) serveRequests() {
	p.HandleQueries(p.ctx, "job", func(_ context.Context, q hearsay.Question) ([]byte, error) {
		all, text := &p.w.requests, string(q.Payload)
		all.mu.Lock()
		all.calls[text].runs++
		all.mu.Unlock()
		if strings.HasSuffix(text, "fails") {
			return nil, errors.New(text)
		}
		return fmt.Append(nil, p.Self().ID, text), nil
	})
	p.Handle(p.ctx, "job", func(_ context.Context, m hearsay.Message) {
		if m.Missed == 0 {
			p.breach("subscribers get no requests or replies", string(m.Payload))
		}
	})
}

// requestAll asks every member that the node lists, whatever its state.
func (p *program) requestAll() {
	for _, m := range p.Members() {
		p.request(m.ID, "works")
		p.request(m.ID, "fails")
	}
}

func (p *program) request(to member.NodeID, outcome string) *call {
	all, c, begun := &p.w.requests, &call{caller: p}, p.Now()
	all.mu.Lock()
	text := fmt.Sprint(len(all.calls), outcome)
	all.calls[text] = c
	all.mu.Unlock()
	p.RequestFunc(p.ctx, to, "job", []byte(text), func(answer []byte, err error) {
		all.mu.Lock()
		defer all.mu.Unlock()
		switch took := p.Now().Sub(begun); {
		case c.ended || took > hearsay.QueryTimeout:
			p.breach("a request ends once, and by its deadline", text, "has ended after", took)
		case err == nil && string(answer) != fmt.Sprint(to, text), errors.Is(err, hearsay.ErrHandlerFailed) && !strings.HasSuffix(err.Error(), text):
			p.breach("a request gets the result of its own handler", text, "got", string(answer), err)
		}
		c.ended, c.err = true, err
	})
	return c
}

// checkRequests lets the running nodes ask each other, and then checks all calls of the story.
func (w *world) checkRequests() {
	last := map[*call]error{} // with the results that they must have
	for _, from := range w.ready() {
		for _, to := range w.ready() {
			last[from.request(to.Self().ID, "works")] = nil
			last[from.request(to.Self().ID, "fails")] = hearsay.ErrHandlerFailed
		}
	}
	w.hosts.pass(hearsay.QueryTimeout + time.Second)
	w.requests.mu.Lock()
	defer w.requests.mu.Unlock()
	for text, c := range w.requests.calls {
		is := func(target error) bool { return errors.Is(c.err, target) }
		want, isLast := last[c]
		least, most := 0, 1
		switch {
		case !c.ended && w.programs[c.caller.host] == c.caller:
			c.caller.breach("a request ends once, and by its deadline", text, "has not ended")
		case isLast && !is(want):
			c.caller.breach("members of a healthy cluster answer requests", text, c.err)
		case !c.ended:
		case is(hearsay.ErrHandlerBusy) || is(hearsay.ErrNoHandler):
			c.caller.breach("a member with a free handler takes requests", text, c.err)
		case c.err == nil || is(hearsay.ErrHandlerFailed):
			least = 1
		case !slices.ContainsFunc([]error{hearsay.ErrGone, hearsay.ErrRefused, hearsay.ErrClosed, context.DeadlineExceeded}, is):
			most = 0
		}
		if c.runs < least || c.runs > most {
			c.caller.breach("a handler runs at most once, and the error says whether it may have run", text, "ran", c.runs, "times;", c.err)
		}
	}
}
