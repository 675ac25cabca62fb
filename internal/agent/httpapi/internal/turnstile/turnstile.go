// Package turnstile shares the processors between large HTTP responses and the rest of the agent.
package turnstile

import (
	"io"
	"slices"
	"sync/atomic"
	"time"
)

// PartBytes is about how much a request encodes or sends in one turn.
const PartBytes = 64 << 10

// Turnstile keeps the requests with much to encode or send from crowding out the rest of the agent. Go's scheduler
// is fair among goroutines, so a probe, a check or a DNS query would wait behind a thousand of them. They pass the
// turnstile before each part, one at a time and in order, and each lets all that is runnable go first. The others
// sleep meanwhile. Nobody holds it during a write, so a slow client delays no other.
//
// Making an answer takes as many turns as sending one. So under load few versions are made, and many readers
// share each.
//
// If other clients keep the processors busy, one turn takes as long as all of them need. The turnstile then makes up
// for the turns that it has missed, and lets as many requests pass at once.
//
// The turns limit the total throughput of large responses. A fixed pool of goroutines is no alternative, because
// clients that stop reading could occupy all of it.
type Turnstile struct {
	yield   func()        // lets other goroutines go first
	held    chan struct{} // has an element while a request passes
	missed  chan struct{} // has an element for each request that may pass without a turn
	waiting atomic.Int64
	freed   time.Time // when the last turn ended. Guarded by held
	crowded time.Time // since when others have waited, without a rest; zero if none does. Guarded by held
}

// Go looks for packets only when a processor has nothing to run, and otherwise every 10 ms. So a crowd
// rests now and then. Without that, DNS took 15 to 27 ms at the 99th percentile beside 1,000 readers on two processors.
const (
	restEvery = 400 * time.Microsecond
	restTime  = 20 * time.Microsecond // an idle process sleeps for a millisecond
)

const (
	// turnEvery is the slowest pace of turns. A part must take much less to send, also on an overloaded host, or
	// the requests that pass together make the next turn just as late. With 1 ms, DNS waited up to 400 ms there.
	turnEvery = 4 * time.Millisecond
	// missedMax bounds the turns that are made up at once, as after a pause of the process.
	missedMax = 64
)

// New returns a turnstile. yield lets other goroutines go first, as [runtime.Gosched] does.
func New(yield func()) *Turnstile {
	return &Turnstile{yield: yield, held: make(chan struct{}, 1), missed: make(chan struct{}, missedMax)}
}

// Pass takes a turn. A nil turnstile lets everyone pass at once.
func (t *Turnstile) Pass() {
	if t == nil {
		return
	}
	select {
	case <-t.missed:
		return
	default:
	}
	arrived := time.Now()
	t.waiting.Add(1)
	select {
	case <-t.missed:
		t.waiting.Add(-1)
		return
	case t.held <- struct{}{}:
	}
	t.yield()
	late := min(time.Since(arrived), time.Since(t.freed))
	for range min(int(late/turnEvery), missedMax-len(t.missed)) {
		t.missed <- struct{}{} // there is room, since only the holder adds
	}
	switch {
	case t.waiting.Add(-1) == 0:
		t.crowded = time.Time{}
	case t.crowded.IsZero():
		t.crowded = time.Now()
	case time.Since(t.crowded) >= restEvery:
		time.Sleep(restTime)
		t.crowded = time.Now()
	}
	t.freed = time.Now()
	<-t.held
}

// Write writes a text, and takes turns in between if that is much longer than a usual part.
func (t *Turnstile) Write(w io.Writer, text []byte) error {
	more := false
	for piece := range slices.Chunk(text, 2*PartBytes) {
		if more {
			t.Pass()
		}
		if _, err := w.Write(piece); err != nil {
			return err
		}
		more = true
	}
	return nil
}
