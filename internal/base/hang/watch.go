// Package hang notices operations that neither succeed nor fail, such as a write to a network volume
// whose server is gone.
//
// Such an operation cannot be cancelled. A [Watch] knows which are under way, so that they can be
// reported, and lets callers stop waiting for them.
// The process cannot exit meanwhile, because the kernel does not end it during an uninterruptible system call.
package hang

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"
)

// Limit is how long an operation may take before it counts as hanging. A busy disk needs a few seconds
// for one sync. Many clients give up after ten, and should have an answer by then.
// The limit applies to each operation, because saving a large store can take a minute on a healthy disk.
const Limit = 8 * time.Second

// ErrHung is wrapped by the errors about an operation that has taken longer than [Limit].
var ErrHung = errors.New("hangs")

// Operation is something that is under way.
type Operation struct {
	What  string // such as "sync /var/lib/hearsay/probe"
	Since time.Time
}

// Err returns the error that says that the operation hangs.
func (o Operation) Err() error { return fmt.Errorf("%s %w", o.What, ErrHung) }

// Watch knows the operations that are under way on one resource. It is safe for concurrent use, and
// its zero value is ready.
type Watch struct {
	mu      sync.Mutex
	running []*Operation // the oldest first
}

// Begin notes that an operation begins. The caller calls end when it has returned.
func (w *Watch) Begin(what string) (end func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	o := &Operation{what, time.Now()}
	w.running = append(w.running, o)
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.running = slices.DeleteFunc(w.running, func(other *Operation) bool { return other == o })
	}
}

// Oldest returns the operation that has been under way longest; false if there is none.
func (w *Watch) Oldest() (Operation, bool) {
	return w.oldest(func(string) bool { return true })
}

func (w *Watch) oldest(matches func(what string) bool) (Operation, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, o := range w.running {
		if matches(o.What) {
			return *o, true
		}
	}
	return Operation{}, false
}

// Err returns an error while an operation hangs, and else nil.
func (w *Watch) Err() error {
	if o, busy := w.Oldest(); busy && time.Since(o.Since) >= Limit {
		return o.Err()
	}
	return nil
}

// Await calls wait with a context that also ends when an operation hangs, and then returns the error
// about that operation. wait may take longer than [Limit] as long as the operations make progress.
func (w *Watch) Await(ctx context.Context, wait func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var check func()
	var mu sync.Mutex // guards timer
	var timer *time.Timer
	check = func() {
		mu.Lock()
		defer mu.Unlock()
		left := Limit
		o, busy := w.Oldest()
		if busy {
			left -= time.Since(o.Since)
		}
		if left <= 0 {
			cancel(o.Err())
		} else if ctx.Err() == nil {
			timer = time.AfterFunc(left, check)
		}
	}
	check()
	err := wait(ctx)
	cancel(nil)
	mu.Lock()
	defer mu.Unlock()
	if timer != nil {
		timer.Stop()
	}
	if cause := context.Cause(ctx); err != nil && errors.Is(cause, ErrHung) {
		return cause
	}
	return err
}

// Run calls f and returns its error, unless an operation hangs first. It then returns the error about that operation, and lets f go
// on. Use it for a stop, which must end even if it cannot save.
func (w *Watch) Run(f func() error) error {
	done := make(chan error, 1)
	go func() { done <- f() }()
	return w.Await(context.Background(), func(ctx context.Context) error {
		select {
		case err := <-done:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	})
}

// Call runs f as an operation, and returns its results. After [Limit] it returns an error and lets f
// go on. Until f has returned, further calls with the same name fail at once, so they cannot overtake
// it or pile up.
func Call[T any](w *Watch, what string, f func() (T, error)) (T, error) {
	return call(w, what, Limit, f)
}

// Do is [Call] for a function without a result.
func (w *Watch) Do(what string, f func() error) error {
	_, err := Call(w, what, func() (struct{}, error) { return struct{}{}, f() })
	return err
}

func call[T any](w *Watch, what string, limit time.Duration, f func() (T, error)) (none T, err error) {
	if o, busy := w.oldest(func(other string) bool { return other == what }); busy && time.Since(o.Since) >= limit {
		return none, o.Err()
	}
	type result struct {
		value T
		err   error
	}
	done := make(chan result, 1)
	end := w.Begin(what)
	go func() {
		value, err := f()
		end()
		done <- result{value, err}
	}()
	select {
	case r := <-done:
		return r.value, r.err
	case <-time.After(limit):
		return none, Operation{What: what}.Err()
	}
}

// readWait is how long a function from [Latest] waits. Several may be called for one scrape of the
// metrics, which has ten seconds.
const readWait = 2 * time.Second

// Latest returns a function that calls read as an operation. If that takes longer than two seconds, it
// returns the last value that was read, or the zero value. Use it for what must be read to report a hang.
func Latest[T any](w *Watch, what string, read func() T) func() T {
	var mu sync.Mutex
	var last T
	return func() T {
		value, err := call(w, what, readWait, func() (T, error) { return read(), nil })
		mu.Lock()
		defer mu.Unlock()
		if err == nil {
			last = value
		}
		return last
	}
}
