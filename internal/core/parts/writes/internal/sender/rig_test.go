package sender

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

const (
	ms      = time.Millisecond
	members = 5
	// The rates of links, in bytes per second.
	slow = 64 << 10
	fast = 1 << 30
)

func at(d time.Duration) member.Time { return member.Time(d) }

// receipt returns a receipt that counts some members, including the writer.
func receipt(broadcast uint64, count int) *effect.Event {
	return &effect.Event{Seq: broadcast, Count: count, Total: members, Done: count == members}
}

type kind int

const (
	inTurn kind = iota
	ahead
	probe
)

// packet is a broadcast on the fake link.
type packet struct {
	kind        kind
	number      uint64
	writes      []*facts.Entry
	bytes       int
	sent, acked member.Time
}

type failer interface {
	Helper()
	Fatalf(format string, args ...any)
}

// rig runs a sender on a link with a fixed rate, a latency and an unbounded queue. It implements [Link], [Node] and
// [Store], and checks the sender's invariants at every step.
type rig struct {
	*Sender
	*facts.Store
	t   failer
	now member.Time

	// Tests may change these fields at any time.
	net    Network
	rate   int
	trip   time.Duration
	noRoom bool
	loses  func(packet) bool
	held   member.Time

	log, pending []packet
	idleAt       member.Time // when the link's queue is empty
	queueMax     time.Duration

	written, published, confirmed uint64
	overtaken                     []uint64
	handOvers, slowDowns          int
}

func newRig(t failer, rate int, trip time.Duration) *rig {
	r := &rig{t: t, now: at(time.Minute), rate: rate, trip: trip, net: Network{RoundTrip: trip, Pause: PauseMin}}
	r.Sender = New(Config{Link: r, Node: r, Store: r})
	add := func(now member.Time, e *facts.Entry) bool {
		r.written = e.Dot().Seq
		r.Sender.Add(now, e)
		return true
	}
	r.Store = facts.New(0, facts.Config{ID: member.NodeID{1}, Epoch: 1, Out: new(effect.Out), Broadcast: add, PayloadMax: wire.PayloadMax})
	return r
}

func (r *rig) send(k kind, writes []*facts.Entry, bytes int) uint64 {
	if r.noRoom {
		return 0
	}
	r.queueMax = max(r.queueMax, r.idleAt.Sub(r.now))
	r.idleAt = max(r.idleAt, r.now).Add(time.Duration(bytes) * time.Second / time.Duration(r.rate))
	p := packet{k, uint64(len(r.log) + 1), slices.Clone(writes), bytes, r.now, r.idleAt.Add(r.trip)}
	r.log = append(r.log, p)
	if r.loses == nil || !r.loses(p) {
		r.pending = append(r.pending, p)
	}
	return p.number
}

func (r *rig) SendBatch(_ member.Time, writes []*facts.Entry, bytes int) (uint64, bool) {
	for i, e := range writes {
		if want := r.published + 1 + uint64(i); e.Dot().Seq != want {
			r.t.Fatalf("write %d is sent in place of write %d", e.Dot().Seq, want)
		}
	}
	return r.send(inTurn, writes, bytes), bytes > wire.PayloadMax
}

func (r *rig) SendAhead(_ member.Time, writes []*facts.Entry, bytes int) uint64 {
	return r.send(ahead, writes, bytes)
}
func (r *rig) SendProbe(_ member.Time, padding int) uint64 { return r.send(probe, nil, padding) }

func (r *rig) OnPublished(_ member.Time, number, upTo uint64) {
	if upTo <= r.published {
		r.t.Fatalf("write %d is published after write %d", upTo, r.published)
	}
	r.published = upTo
	if number == 0 {
		r.handOvers++
	}
}

func (r *rig) OnOvertaken(first, last uint64) { r.overtaken = append(r.overtaken, first, last) }
func (r *rig) UnderWay() bool                 { return r.confirmed < r.published }
func (r *rig) Laggards() []member.NodeID      { return nil }
func (r *rig) HeldUntil() member.Time         { return r.held }
func (r *rig) Wall(now member.Time) int64     { return int64(now) }
func (r *rig) SlowDown(member.Time)           { r.slowDowns++ }

func (r *rig) put(key string, size int) {
	r.t.Helper()
	if _, err := r.Put(r.now, facts.Change{Key: key, Value: strings.Repeat("v", size)}); err != nil {
		r.t.Fatalf("put: %v", err)
	}
}

// write makes count writes to new keys.
func (r *rig) write(count, size int) {
	r.t.Helper()
	for range count {
		r.put(fmt.Sprint("k", r.written), size)
	}
}

// run lets time pass. It calls Publish only at the sender's deadlines, so a missing deadline fails a test.
func (r *rig) run(d time.Duration) {
	r.t.Helper()
	for end := r.now.Add(d); ; {
		due := max(r.Sender.Deadline(), r.now)
		switch {
		case len(r.pending) > 0 && r.pending[0].acked <= min(due, end):
			r.deliver()
		case due <= end:
			r.now = due
			r.Publish(r.now, r.net)
			r.checkInvariants()
		default:
			r.now = end
			return
		}
	}
}

func (r *rig) deliver() {
	p := r.pending[0]
	r.pending = r.pending[1:]
	r.now = max(r.now, p.acked)
	if p.kind == inTurn && len(p.writes) > 0 {
		r.confirmed = p.writes[len(p.writes)-1].Dot().Seq
	}
	r.OnAck(r.now, p.number, true)
	r.OnReceipt(r.now, receipt(p.number, members))
}

func (r *rig) checkInvariants() {
	r.t.Helper()
	if size := r.window.size(r.now); size < windowMin || size > WindowMax {
		r.t.Fatalf("the window has %d bytes", size)
	}
	if got, want := uint64(len(r.backlog.entries)), r.written-r.published; got != want {
		r.t.Fatalf("the backlog has %d writes, want %d", got, want)
	}
	if r.Backlogged() && (r.backlog.isEmpty() || r.Sender.Deadline() > r.now.Add(reviewEvery)) {
		r.t.Fatalf("backlogged with %d writes and the deadline %v at %v", len(r.backlog.entries), r.Sender.Deadline(), r.now)
	}
}

// finish runs until the backlog is empty and the link is idle, and returns how long that took.
func (r *rig) finish() time.Duration {
	r.t.Helper()
	began := r.now
	for r.published < r.written || len(r.pending) > 0 {
		if r.now.Sub(began) > time.Hour {
			r.t.Fatalf("%d writes are never sent", r.written-r.published)
		}
		r.run(10 * ms)
	}
	return r.now.Sub(began)
}

// sent returns the broadcasts of one kind.
func (r *rig) sent(k kind) []packet {
	return slices.DeleteFunc(slices.Clone(r.log), func(p packet) bool { return p.kind != k })
}

func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func between[T cmp.Ordered](t *testing.T, what string, got, least, most T) {
	t.Helper()
	if got < least || got > most {
		t.Errorf("%s: got %v, want %v to %v", what, got, least, most)
	}
}
