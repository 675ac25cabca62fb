package datadir

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
)

const (
	// SaveDelay is how long changes are gathered before they are written. When a cluster starts,
	// hundreds of members appear within that time, and need one write instead of hundreds. A crash
	// within that time may lose addresses of peers, but never metadata that was acknowledged.
	SaveDelay = time.Second
	// restShare is the least pause after a state was saved as a whole since its changes are not known,
	// as a multiple of the time that this took. So such saves keep the disk busy for a tenth of the
	// time at most.
	restShare = 9
	// retryMax bounds the pause before a failed save is tried again. It begins
	// at SaveDelay and doubles; a disk that was full for an hour is in use again
	// within a minute.
	retryMax = time.Minute
	// costlySnapshot is the size from which a snapshot that has failed is not tried again for each caller that waits. A
	// smaller one costs little more than the sync that the caller has asked for.
	costlySnapshot = 256 << 10
)

type records = iter.Seq[snapshot.Record]

// source returns what has changed since its last call, or nil if it does not know. It also returns the
// state of the same moment, if whole is set or the changes are not known. Both are nil if the state is
// not known either.
type source func(whole bool) (changes, state records)

// Saver owns a log: one goroutine writes it when something has changed, and when somebody waits for
// that. Its methods are safe for concurrent use.
type Saver struct {
	store      *snapshot.Log
	log        *slog.Logger
	source     source
	compaction chan struct{} // closed when the last compaction has ended; nil before the first
	refusal    error         // of the last save that has failed
	restsUntil time.Time     // until then a save fails with refusal
	last       error         // of the save that Close has asked for
	touched    chan struct{}
	hurried    chan struct{}
	flushes    chan chan error
	closing    chan struct{}
	done       chan struct{}
	once       sync.Once
	started    atomic.Bool
	unbased    atomic.Bool // the files are gone, so the next save must be a snapshot

	saves, failures atomic.Uint64
	problem         atomic.Pointer[string]
	uncompacted     atomic.Pointer[string] // see CompactionProblem
}

func newSaver(store *snapshot.Log, cfg Config) *Saver {
	return &Saver{
		store: store, log: cfg.Logger.With("dir", cfg.Dir),
		touched: make(chan struct{}, 1), hurried: make(chan struct{}, 1), flushes: make(chan chan error),
		closing: make(chan struct{}), done: make(chan struct{}),
	}
}

// Touch says that the state has changed and may be written when convenient.
func (s *Saver) Touch() {
	select {
	case s.touched <- struct{}{}:
	default: // a signal is already pending
	}
}

// Hurry is [Saver.Touch] for a change that is written at once. It does not wait for that. It is no method, since
// exported types embed Saver.
func Hurry(s *Saver) {
	select {
	case s.hurried <- struct{}{}:
	default: // a signal is already pending
	}
}

// Flush returns once the present state is safe on disk, or with the reason why
// it is not. The keeper goes on trying to write it.
func (s *Saver) Flush(ctx context.Context) error {
	result := make(chan error, 1)
	select {
	case s.flushes <- result:
	case <-s.done:
		return ErrClosed
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// LastSave returns the error of the save that Close has made. Call it only after Flush has returned [ErrClosed].
func (s *Saver) LastSave() error { return s.last }

// Saves returns how many saves have succeeded, and how many have failed.
func (s *Saver) Saves() (done, failed uint64) { return s.saves.Load(), s.failures.Load() }

// Problem returns why the last save failed, empty if it did not.
func (s *Saver) Problem() string {
	if p := s.problem.Load(); p != nil {
		return *p
	}
	return ""
}

// Close writes a snapshot of what has changed, ends the goroutine and unlocks the directory. It returns
// the error of that last save. A second Close does nothing; one without Run only unlocks.
func (s *Saver) Close() (err error) {
	s.once.Do(func() {
		if s.started.Load() {
			close(s.closing)
			<-s.done
		}
		err = cmp.Or(s.last, s.store.Close())
	})
	return err
}

// start begins the goroutine.
func (s *Saver) start(from source) {
	s.source = from
	s.started.Store(true)
	go s.run()
}

func (s *Saver) run() {
	defer close(s.done)
	pause := SaveDelay
	timer := time.NewTimer(0)
	timer.Stop()
	defer timer.Stop()
	pending := false // the timer runs
	save := func() error {
		select {
		case <-s.touched: // this save has that change
		default:
		}
		if time.Now().Before(s.restsUntil) { // the timer runs
			return s.refusal
		}
		rest, err := s.save()
		if err = s.note(err); err == nil {
			timer.Stop()
			pending, pause = false, max(SaveDelay, rest)
			return nil
		}
		pause = min(2*pause, retryMax)
		s.refusal, s.restsUntil = err, time.Now().Add(rest)
		timer.Reset(max(pause, rest))
		pending = true
		return err
	}
	for {
		touched := s.touched
		if pending {
			touched = nil // further changes need not wake this goroutine
		}
		select {
		case <-s.closing:
			s.last = s.note(s.saveLast())
			return
		case <-touched:
			timer.Reset(pause)
			pending = true
		case <-s.hurried:
			_ = save()
		case <-timer.C:
			_ = save() // save counts and logs a failure, and schedules a retry
		case result := <-s.flushes:
			waiting := s.others(result)
			err := save()
			for _, result := range waiting {
				result <- err
			}
		}
	}
}

// others returns first and all other callers that wait for a save, since one save is enough for
// all of them.
func (s *Saver) others(first chan error) []chan error {
	waiting := []chan error{first}
	for {
		select {
		case result := <-s.flushes:
			waiting = append(waiting, result)
		default:
			return waiting
		}
	}
}

// save makes the present state durable, by appending its changes if it can. It returns how long the
// disk should rest: after a success from saves for which nobody waits, and after a failure from all.
func (s *Saver) save() (rest time.Duration, err error) {
	s.noteLoss()
	begun, compact := time.Now(), s.store.Large() && !s.compacting()
	changes, state := s.source(compact || !s.store.Based())
	switch {
	case changes == nil || !s.store.Based():
		size := 0
		err = s.saveWhole(measured(state, &size))
		rest = restShare * time.Since(begun)
		switch {
		case err == nil && changes == nil:
			return rest, nil
		case err != nil && size >= costlySnapshot: // on a nearly full disk, each attempt fills what is free
			return min(max(rest, SaveDelay), retryMax), err
		}
		return 0, err
	case compact:
		return 0, s.compact(changes, state)
	}
	return 0, s.store.Append(changes)
}

// measured returns a state that adds the bytes of its records to size while it is read; nil for nil.
func measured(state records, size *int) records {
	if state == nil {
		return nil
	}
	return func(yield func(snapshot.Record) bool) {
		for r := range state {
			*size += len(r.Payload)
			if !yield(r) {
				return
			}
		}
	}
}

// saveLast leaves a snapshot as the newest file, so that the next start need not replay changes.
func (s *Saver) saveLast() error {
	s.awaitCompaction()
	s.noteLoss()
	changes, state := s.source(true)
	if changes == nil || s.store.Append(changes) != nil {
		return s.saveWhole(state)
	}
	if s.store.Compacted() {
		return nil
	}
	finish, err := s.store.Compact(func(func(snapshot.Record) bool) {}, state)
	if err != nil {
		return s.saveWhole(state)
	}
	return finish()
}

func (s *Saver) noteLoss() {
	if s.unbased.Swap(false) {
		s.store.Unbase()
	}
}

func (s *Saver) saveWhole(state records) error {
	if state == nil {
		return ErrUnknown
	}
	s.awaitCompaction()
	err := s.store.Save(state)
	if err == nil {
		s.uncompacted.Store(nil)
	}
	return err
}

// compact saves changes, and begins to write the snapshot to which they lead.
func (s *Saver) compact(changes, state records) error {
	finish, err := s.store.Compact(changes, state)
	if err != nil {
		return err
	}
	done := make(chan struct{})
	s.compaction = done
	go func() {
		defer close(done)
		if err := finish(); err != nil {
			s.failures.Add(1)
			s.log.Warn("cannot compact the saved changes; nothing is lost", "err", err)
			s.uncompacted.Store(new(err.Error()))
			return
		}
		s.uncompacted.Store(nil)
	}()
	return nil
}

// CompactionProblem returns why the last compaction has failed. It is empty if a snapshot has been written since.
// It is not a method, because exported types embed Saver.
func CompactionProblem(s *Saver) string { return *cmp.Or(s.uncompacted.Load(), new(string)) }

func (s *Saver) compacting() bool {
	select {
	case <-s.compaction:
		return false
	default:
		return s.compaction != nil
	}
}

func (s *Saver) awaitCompaction() {
	if s.compaction != nil {
		<-s.compaction
	}
}

// note counts a save. It logs once when the disk begins to fail, and once when it works again.
func (s *Saver) note(err error) error {
	if err == nil {
		s.saves.Add(1)
		if s.problem.Swap(nil) != nil {
			s.log.Info("state is saved again")
		}
		return nil
	}
	s.failures.Add(1)
	text := err.Error()
	if s.problem.Swap(&text) == nil {
		s.log.Warn("cannot save the state", "err", err)
	}
	return fmt.Errorf("save state: %w", err)
}
