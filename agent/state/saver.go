package state

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/snapshot"
)

const (
	// SaveDelay is how long changes are gathered before they are written. When a cluster starts,
	// hundreds of members appear within that time, and need one write instead of hundreds. A crash
	// within that time may lose addresses of peers, but never metadata that was acknowledged.
	SaveDelay = time.Second
	// restShare is the least pause after a save, as a multiple of the time that the save took. So
	// the disk is busy with saves for at most a tenth of the time, and a large state is saved
	// less often.
	restShare = 9
	// retryMax bounds the pause before a failed save is tried again. It begins
	// at SaveDelay and doubles; a disk that was full for an hour is in use again
	// within a minute.
	retryMax = time.Minute
)

// saver owns a store: one goroutine writes it when something has changed, and
// when somebody waits for that.
type saver struct {
	store   *snapshot.Store
	log     *slog.Logger
	touched chan struct{}
	flushes chan chan error
	closing chan struct{}
	done    chan struct{}
	once    sync.Once
	started atomic.Bool

	saves, failures atomic.Uint64
	problem         atomic.Pointer[string]
}

func newSaver(store *snapshot.Store, cfg Config) *saver {
	return &saver{
		store: store, log: cfg.Logger.With("dir", cfg.Dir),
		touched: make(chan struct{}, 1), flushes: make(chan chan error),
		closing: make(chan struct{}), done: make(chan struct{}),
	}
}

// Touch says that the state has changed and may be written when convenient.
func (s *saver) Touch() {
	select {
	case s.touched <- struct{}{}:
	default: // a signal is already pending
	}
}

// Flush returns once the present state is safe on disk, or with the reason why
// it is not. The keeper goes on trying to write it.
func (s *saver) Flush(ctx context.Context) error {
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

// Saves returns how many generations were written, and how many writes failed.
func (s *saver) Saves() (done, failed uint64) { return s.saves.Load(), s.failures.Load() }

// Problem returns why the last save failed, empty if it did not.
func (s *saver) Problem() string {
	if p := s.problem.Load(); p != nil {
		return *p
	}
	return ""
}

// Close writes what has changed, ends the goroutine and unlocks the directory.
// It returns the error of that last save. A second Close does nothing; one
// without Run only unlocks.
func (s *saver) Close() (err error) {
	s.once.Do(func() {
		if s.started.Load() {
			err = s.Flush(context.Background())
			close(s.closing)
			<-s.done
		}
		if e := s.store.Close(); err == nil {
			err = e
		}
	})
	return err
}

// start begins the goroutine. It calls collect for the present state.
func (s *saver) start(collect func() iter.Seq[snapshot.Record]) {
	s.started.Store(true)
	go s.run(collect)
}

func (s *saver) run(collect func() iter.Seq[snapshot.Record]) {
	defer close(s.done)
	pause := SaveDelay
	timer := time.NewTimer(0)
	timer.Stop()
	defer timer.Stop()
	pending := false // the timer runs
	save := func() error {
		begun := time.Now()
		err := s.save(collect())
		if err == nil {
			timer.Stop()
			pending, pause = false, max(SaveDelay, restShare*time.Since(begun))
			return nil
		}
		pause = min(2*pause, retryMax)
		timer.Reset(pause)
		pending = true
		return err
	}
	for {
		select {
		case <-s.closing:
			return
		case <-s.touched:
			if !pending {
				timer.Reset(pause)
				pending = true
			}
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
func (s *saver) others(first chan error) []chan error {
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

// save writes one generation. It logs once when the disk begins to fail, and once when it works
// again.
func (s *saver) save(records iter.Seq[snapshot.Record]) error {
	err := ErrUnknown
	if records != nil {
		err = s.store.Save(records)
	}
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
