package driver

import (
	"context"
	"errors"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/frontend/request"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// Handler is a function of the program that answers the questions on a topic.
type Handler struct {
	Topic string // empty for all topics
	Limit int    // of the calls of Func that run at once
	// IsMethod is set if Func gets only requests, and its context ends when the caller cancels or is gone. Otherwise
	// Func gets queries too, and its context ends with that of [Driver.Handle].
	IsMethod bool
	Func     func(context.Context, view.Question) ([]byte, error)
}

// Handle registers a handler until ctx ends. On a node that has stopped it does nothing.
func (d *Driver) Handle(ctx context.Context, h Handler) {
	p := &pool{Handler: h, driver: d, parent: ctx}
	if h.IsMethod {
		p.parent = context.WithoutCancel(ctx)
	}
	ctx, cancel := d.Within(ctx)
	p.queue = request.Handler{Topic: h.Topic, Limit: h.Limit, Queries: !h.IsMethod, OwesNothing: request.OwesNothing(ctx), Context: ctx, Run: p.run}
	_ = d.Do(ctx, func(l *Loop) { l.Requests.Add(&p.queue) }) // after an error, ctx has ended or is about to
	context.AfterFunc(ctx, func() {
		cancel()
		d.post(p.remove)
	})
}

// pool has the goroutines of one handler. A goroutine is kept for later jobs, since growing the stack of a new one costs
// more than most handlers do. The pool belongs to the loop.
type pool struct {
	Handler
	driver *Driver
	parent context.Context // of the contexts of Func
	queue  request.Handler
	idle   []*worker
}

// idleMax bounds the idle goroutines of a pool.
const idleMax = 64

// A worker is a goroutine that runs one job after another, until the loop closes jobs or the node stops.
type worker struct {
	jobs   chan *request.Job
	ctx    context.Context
	cancel context.CancelFunc // ends the present job, which is then the last
}

// run gives a job to a worker.
func (p *pool) run(j *request.Job) {
	var w *worker
	if last := len(p.idle) - 1; last >= 0 {
		w, p.idle = p.idle[last], p.idle[:last]
	} else {
		w = &worker{jobs: make(chan *request.Job, 1)}
		w.ctx, w.cancel = p.driver.Within(p.parent)
		go p.work(w)
	}
	if p.IsMethod {
		j.Cancel = w.cancel
	}
	w.jobs <- j
}

// rest takes back a worker whose job has ended.
func (p *pool) rest(w *worker) {
	if w.ctx.Err() != nil || p.queue.Context.Err() != nil || len(p.idle) == idleMax {
		close(w.jobs)
		return
	}
	p.idle = append(p.idle, w)
}

func (p *pool) remove(l *Loop) {
	l.Requests.Remove(&p.queue)
	for _, w := range p.idle {
		close(w.jobs)
	}
	p.idle = nil
}

func (p *pool) work(w *worker) {
	defer w.cancel()
	for {
		select {
		case j, ok := <-w.jobs:
			if !ok {
				return
			}
			p.do(w, j)
		case <-p.driver.halted:
			return
		}
	}
}

var errExited = errors.New("the handler has ended its goroutine")

// do runs a job in the goroutine of its worker.
func (p *pool) do(w *worker, j *request.Job) {
	ctx, cancel := context.WithDeadline(w.ctx, j.Question.Deadline)
	if w.ctx.Err() != nil || (j.IsRequest() && ctx.Err() != nil) {
		cancel()
		p.driver.post(func(l *Loop) {
			p.rest(w)
			l.Requests.Skip(j)
		})
		return
	}
	var answer []byte
	err, hasReturned := errExited, false
	defer func() { // also after runtime.Goexit
		cancel()
		if !hasReturned {
			w.cancel()
		}
		p.driver.post(func(l *Loop) {
			p.rest(w)
			l.finishJob(j, answer, err)
		})
	}()
	answer, err = p.Func(ctx, j.Question)
	answer, hasReturned = slices.Clone(answer), true
	if err != nil {
		err = errors.New(err.Error()) // the loop must not run code of the program
	}
}

// finishJob passes on what a handler has returned.
func (l *Loop) finishJob(j *request.Job, answer []byte, err error) {
	l.Requests.Finish(j, answer, err)
	if j.IsRequest() {
		return
	}
	q := &j.Question
	if err == nil {
		in := core.Answer{Asker: q.AskerID, Epoch: member.Epoch(q.Epoch), Seq: q.Seq, Payload: answer}
		l.Step(&in)
		err = in.Err
	}
	if err != nil {
		l.log.Debug("query not answered", "peer", q.AskerName, "seq", q.Seq, "err", err)
	}
}
