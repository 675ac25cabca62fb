package watch_test

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/federation/watch"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

var schedules = flag.Int("schedules", 40, "random schedules of two datacenters")

// Three agents read values of another datacenter through two gateways on each side. Connections stall, are slow,
// break and are renewed, and gateways restart. The checker knows only the history of the values.
func TestNoAnswerIsOlderThanItSays(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	for seed := range uint64(*schedules) {
		if err := play(seed); err != nil {
			t.Errorf("schedule %d: %v", seed, err)
		}
	}
}

const (
	faultsEnd = 2 * time.Minute
	settled   = faultsEnd + 40*time.Second
	horizon   = settled + 5*time.Minute // so that all blocking queries end once
	values    = 12
	bodySize  = 20_000
)

var birth = time.Unix(1e9, 0)

type event struct {
	at time.Duration
	do func()
}

// world is a clock, the history of the values, and what the checker has found.
type world struct {
	*rand.Rand
	t       time.Duration
	events  []event // the next one is last
	written [values][]time.Duration
	err     error
}

func (w *world) now() time.Time { return birth.Add(w.t) }

func (w *world) after(d time.Duration, do func()) {
	at := w.t + max(d, 0)
	i, _ := slices.BinarySearchFunc(w.events, at, func(e event, at time.Duration) int { return cmp.Compare(at, e.at) })
	w.events = slices.Insert(w.events, i, event{at, do})
}

func (w *world) upTo(d time.Duration) time.Duration { return time.Duration(w.Int64N(int64(d))) }

func (w *world) fail(format string, args ...any) {
	w.err = cmp.Or(w.err, fmt.Errorf("at %v: %s", w.t, fmt.Sprintf(format, args...)))
}

type reply func(*watch.Response, error)

type server interface {
	serve(req watch.Request, answer reply) (cancel func())
}

// origin is a gateway of the other datacenter.
type origin struct {
	*world
	source  string
	waiting map[*reply]func()
	order   []*reply
}

func (o *origin) serve(req watch.Request, answer reply) func() {
	if req.Heartbeat {
		answer(&watch.Response{Status: http.StatusOK}, nil)
		return func() {}
	}
	value, _ := strconv.Atoi(req.Path)
	send := func() {
		version := len(o.written[value])
		resp := &watch.Response{Status: http.StatusOK, Index: uint64(version + 1), Source: o.source}
		resp.Body = []byte(strconv.Itoa(version) + " of some value")
		if req.Have == watch.Sum(resp.Body) {
			resp.Body, resp.Same = nil, true
		}
		answer(resp, nil)
	}
	end := o.t + req.Wait
	o.waiting[&answer] = func() {
		if req.Source != o.source || req.Index != uint64(len(o.written[value])+1) || o.t >= end {
			delete(o.waiting, &answer)
			send()
		}
	}
	o.order = append(o.order, &answer)
	o.after(req.Wait, o.wake)
	o.waiting[&answer]()
	return func() { delete(o.waiting, &answer) }
}

func (o *origin) wake() {
	o.order = slices.DeleteFunc(o.order, func(r *reply) bool { return o.waiting[r] == nil })
	for _, r := range o.order {
		o.waiting[r]()
	}
}

// hop is the network between a stage and one of the next. It delivers in order, as a stream does.
type hop struct {
	*world
	to      server
	delay   time.Duration
	perByte time.Duration
	stalled time.Duration    // until then
	free    [2]time.Duration // when each direction has sent all
	conn    *conn            // nil while it is down
	bodies  int              // sent after the faults have settled
}

type conn struct {
	*hop
	asked, proof time.Time
	heard        time.Duration
	calls        []*open
}

type open struct {
	answer reply
	cancel func()
}

func (c *conn) Proof() (sent, proven time.Time) { return c.asked, c.proof }

func (c *conn) carry(direction, size int, arrive func()) {
	c.free[direction] = max(c.free[direction], c.t, c.stalled) + time.Duration(size)*c.perByte
	c.after(c.free[direction]+c.delay-c.t, func() {
		if c.conn == c {
			arrive()
		}
	})
}

func (c *conn) call(req watch.Request, answer reply) (abort func()) {
	o := &open{answer: answer, cancel: func() {}}
	c.calls = append(c.calls, o)
	c.carry(0, 100, func() {
		o.cancel = c.to.serve(req, func(resp *watch.Response, err error) {
			size := 100
			if resp != nil && resp.Body != nil {
				size = bodySize
				if c.t > settled {
					c.bodies++
				}
			}
			c.carry(1, size, func() {
				c.heard, c.calls = c.t, slices.DeleteFunc(c.calls, func(other *open) bool { return other == o })
				answer(resp, err)
			})
		})
	})
	return func() { c.carry(0, 20, func() { o.cancel() }) }
}

func (h *hop) cut() {
	if c := h.conn; c != nil {
		h.conn, h.free = nil, [2]time.Duration{}
		for _, o := range c.calls {
			o.cancel()
			h.after(0, func() { o.answer(nil, errors.New("no response")) })
		}
	}
}

func (h *hop) beat() {
	h.after(time.Second, h.beat)
	if h.conn != nil && h.t-h.conn.heard > 3*time.Second {
		h.cut()
	}
	if h.conn == nil && h.t >= h.stalled {
		h.conn = &conn{hop: h, heard: h.t}
	}
	if c, sent := h.conn, h.now(); c != nil {
		c.call(watch.Request{Heartbeat: true}, func(resp *watch.Response, err error) {
			if err == nil {
				c.asked, c.proof = sent, sent.Add(-resp.Lags[watch.Bulk])
			}
		})
	}
}

// stage is an agent or a gateway.
type stage struct {
	*world
	table *watch.Table
	hops  []*hop
	due   time.Time
}

func (s *stage) start(room int) {
	var table *watch.Table
	table = watch.New(watch.Config{Source: fmt.Sprint(s.Uint64()), Random: s.Rand, Max: room, Bytes: 1 << 20, Send: func(c *watch.Call) {
		path, _ := c.Path.(*conn)
		if at := slices.IndexFunc(s.hops, func(h *hop) bool { return h.conn != nil }); path == nil && at >= 0 {
			path = s.hops[at].conn
		}
		answer := func(resp *watch.Response, err error) {
			if table == s.table {
				c.Path = path
				s.step(func() { table.Answered(s.now(), c, resp, err) })
			}
		}
		c.Abort = func() {}
		if path == nil || path.conn != path {
			s.after(0, func() { answer(nil, errors.New("down")) })
			return
		}
		c.Abort = path.call(c.Request, answer)
	}})
	s.table = table
}

func (s *stage) step(do func()) {
	do()
	if due := s.table.Deadline(); !due.IsZero() && (s.due.IsZero() || due.Before(s.due)) {
		s.due = due
		s.after(due.Sub(s.now()), func() {
			if s.due.Equal(due) {
				s.due = time.Time{}
				s.step(func() { s.table.Tick(s.now()) })
			}
		})
	}
}

func (s *stage) serve(req watch.Request, answer reply) func() {
	if req.Heartbeat {
		answer(&watch.Response{Status: http.StatusOK, Lags: s.table.Lags(s.now(), "")}, nil)
		return func() {}
	}
	table, canceled := s.table, false
	r := &watch.Reader{Request: req, Key: watch.Key{Resource: watch.ResourceOf(&req)}}
	r.Wake = func(at time.Time) {
		s.after(at.Sub(s.now()), func() { s.step(func() { table.Expire(s.now(), r) }) })
	}
	r.Done = func(result watch.Result, err error) {
		if err != nil && !canceled {
			answer(nil, err)
		} else if !canceled {
			answer(result.For(&req), nil)
		}
	}
	s.step(func() { table.Read(s.now(), r) })
	return func() {
		canceled = true
		s.after(0, func() { s.step(func() { table.Cancel(s.now(), r, errors.New("canceled")) }) })
	}
}

// check returns the version in an answer, and fails if it was replaced earlier than the answer admits.
func (w *world) check(value int, req *watch.Request, resp *watch.Response, err error) (version int) {
	if err != nil {
		if w.t > settled {
			w.fail("%+v: %v", req, err)
		}
		return -1
	}
	text, _, _ := strings.Cut(string(resp.Body), " ")
	version, _ = strconv.Atoi(text)
	const promised, underWay = 3500 * time.Millisecond, 400 * time.Millisecond
	isPlain := !req.Follow && req.Index == 0 // it is as old as it has taken
	if version < len(w.written[value]) && (!isPlain || resp.Age > 0) {
		if outdated := w.t - w.written[value][version]; outdated > max(resp.Age, promised)+underWay {
			w.fail("value %d: version %d was replaced %v ago, and has the age %v", value, version, outdated, resp.Age)
		}
	}
	if w.t > settled && (resp.Age > 0 || version < len(w.written[value])) {
		w.fail("value %d: version %d of %d with the age %v, long after the last fault", value, version, len(w.written[value]), resp.Age)
	}
	return version
}

// client reads a value again and again. One that blocks must have the last version once all has settled.
func (w *world) client(agent *stage, req watch.Request) {
	value, _ := strconv.Atoi(req.Path)
	seen := -1
	var read func()
	read = func() {
		agent.serve(req, func(resp *watch.Response, err error) {
			if version := w.check(value, &req, resp, err); err == nil {
				seen = version
			}
			pause := w.upTo(4 * time.Second)
			if w.t > settled {
				pause *= 10
			}
			if req.Wait > 0 && err == nil {
				req.Index, pause = resp.Index, 0
			}
			w.after(pause, read)
		})
	}
	w.after(w.upTo(time.Minute), read)
	w.after(settled, func() {
		if req.Wait > 0 && seen != len(w.written[value]) {
			w.fail("a blocking query of value %d has version %d of %d", value, seen, len(w.written[value]))
		}
	})
}

func play(seed uint64) error {
	w := &world{Rand: rand.New(rand.NewPCG(seed, 41))}
	room := []int{4, 100}[w.IntN(2)]
	var origins []*origin
	var gateways []*stage
	var hops []*hop
	connect := func(to []server, delay time.Duration) *stage {
		s := &stage{world: w}
		s.start(room)
		for _, i := range w.Perm(len(to)) {
			h := &hop{world: w, to: to[i], delay: delay}
			s.hops, hops = append(s.hops, h), append(hops, h)
			w.after(w.upTo(time.Second), h.beat)
		}
		return s
	}
	for range 2 {
		origins = append(origins, &origin{world: w, source: fmt.Sprint(w.Uint64()), waiting: make(map[*reply]func())})
	}
	for range 2 {
		gateways = append(gateways, connect([]server{origins[0], origins[1]}, w.upTo(150*time.Millisecond)))
	}
	links := slices.Clone(hops)
	for range 3 {
		agent := connect([]server{gateways[0], gateways[1]}, time.Millisecond)
		for range 6 {
			req := watch.Request{Path: strconv.Itoa(w.IntN(values)), Stale: w.IntN(2) == 0, Follow: w.IntN(2) == 0}
			req.Wait = []time.Duration{0, 0, 20 * time.Second, 5 * time.Minute}[w.IntN(4)]
			w.client(agent, req)
		}
	}
	for range 100 {
		w.after(w.upTo(faultsEnd), func() {
			value := w.IntN(values)
			w.written[value] = append(w.written[value], w.t)
			origins[0].wake()
			origins[1].wake()
		})
	}
	for range w.IntN(14) {
		w.after(w.upTo(faultsEnd-20*time.Second), func() { w.harm(hops, links, origins, gateways, room) })
	}
	for w.err == nil && w.t < horizon {
		e := w.events[len(w.events)-1]
		w.events, w.t = w.events[:len(w.events)-1], e.at
		e.do()
	}
	for _, h := range links {
		if room > values && h.bodies > 0 {
			w.fail("%d bodies have crossed a link while nothing changed", h.bodies)
		}
	}
	return w.err
}

func (w *world) harm(hops, links []*hop, origins []*origin, gateways []*stage, room int) {
	h, lasts, which := hops[w.IntN(len(hops))], w.upTo(20*time.Second), w.IntN(2)
	restart := func(s server) {
		for _, h := range hops {
			if h.to == s {
				h.cut()
			}
		}
	}
	switch w.IntN(7) {
	case 0: // loss, or a partition between two hosts
		h.stalled = max(h.stalled, w.t+lasts)
	case 1: // of the datacenters
		for _, h := range links {
			h.stalled = max(h.stalled, w.t+lasts)
		}
	case 2: // of an agent from its gateways
		for _, h := range hops[len(links)+2*w.IntN(3):][:2] {
			h.stalled = max(h.stalled, w.t+lasts)
		}
	case 3:
		for _, h := range links {
			h.perByte = 50 * time.Microsecond
			w.after(lasts, func() { h.perByte = 0 })
		}
	case 4: // a renewal
		h.cut()
		if w.t >= h.stalled {
			h.conn = &conn{hop: h, heard: w.t}
		}
	case 5:
		restart(origins[which])
		origins[which].source = fmt.Sprint(w.Uint64())
	default:
		restart(gateways[which])
		gateways[which].start(room)
		for _, h := range gateways[which].hops {
			h.cut()
		}
	}
}
