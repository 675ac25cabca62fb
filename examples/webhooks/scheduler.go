package main

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/shard"
)

// A Job is the delivery of one webhook.
type Job struct {
	URL, Body string
	Due       time.Time // of the next attempt
	Attempts  int
}

const (
	// A watch keeps its keys in memory, so the many IDs of finished jobs have a prefix that nobody watches.
	openPrefix, donePrefix = "open/", "done/"

	attemptTimeout = 10 * time.Second // after which another attempt may begin
	attemptsAtOnce = 32               // at each member
	keepDone       = 24 * time.Hour   // for which a repeated submission is recognized
)

// Scheduler delivers the jobs whose keys its member owns.
type Scheduler struct {
	jobs  *shard.Map[Job]
	send  func(ctx context.Context, id string, job Job) error
	slots chan struct{}
}

// NewScheduler makes a node take its share of the jobs.
func NewScheduler(ctx context.Context, node *hearsay.Node, send func(context.Context, string, Job) error) (*Scheduler, error) {
	jobs, err := shard.Open(ctx, node, "webhooks", shard.Options[Job]{Merge: shard.Later[Job]})
	return &Scheduler{jobs, send, make(chan struct{}, attemptsAtOnce)}, err
}

// Submit stores a job. It has no effect if a job with that ID is open or has recently been delivered.
func (s *Scheduler) Submit(ctx context.Context, id string, job Job) error {
	_, err := s.jobs.PutIf(ctx, openPrefix+id, job, "")
	if errors.Is(err, shard.ErrChanged) {
		return nil
	}
	return err
}

// Run keeps a timer for each open job of this member, until ctx or the watch ends.
func (s *Scheduler) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // timers that fire later do nothing
	timers := map[string]*time.Timer{}
	for change, err := range s.jobs.WatchOwn(ctx, openPrefix) {
		if errors.Is(err, shard.ErrClosed) || errors.Is(err, shard.ErrFull) {
			return err
		}
		if err != nil { // the watch goes on
			slog.Warn("some jobs cannot be read", "err", err)
			continue
		}
		e := change.Entry
		if timer := timers[e.Key]; timer != nil {
			timer.Stop()
			delete(timers, e.Key)
		}
		if change.Kind == shard.Written {
			timers[e.Key] = time.AfterFunc(time.Until(e.Value.Due), func() { s.attempt(ctx, e) })
		}
	}
	return nil
}

// attempt tries to deliver a job. It first postpones the job, which claims it and schedules the retry in one write.
func (s *Scheduler) attempt(ctx context.Context, e shard.Entry[Job]) {
	s.slots <- struct{}{}
	defer func() { <-s.slots }()
	job := e.Value
	job.Due = time.Now().Add(attemptTimeout + time.Second<<min(job.Attempts, 10))
	job.Attempts++
	_, err := s.jobs.PutIf(ctx, e.Key, job, e.Version)
	if errors.Is(err, shard.ErrChanged) || ctx.Err() != nil { // another attempt has claimed it, or Run has ended
		return
	}
	if err != nil { // the job may be unchanged, and the watch then sets no new timer
		time.AfterFunc(attemptTimeout, func() { s.attempt(ctx, e) })
		return
	}
	if err := s.deliver(ctx, strings.TrimPrefix(e.Key, openPrefix), job); err != nil {
		slog.Warn("job will be retried", "job", e.Key, "err", err)
	}
}

// deliver sends a job unless its ID is known to be done, and then closes it.
func (s *Scheduler) deliver(ctx context.Context, id string, job Job) error {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	_, isDone, err := s.jobs.Get(ctx, donePrefix+id)
	if err == nil && !isDone {
		err = s.send(ctx, id, job)
	}
	if err == nil {
		err = s.jobs.On(shard.Terms{TTL: keepDone}).Put(ctx, donePrefix+id, Job{})
	}
	if err != nil {
		return err
	}
	return s.jobs.Delete(ctx, openPrefix+id)
}
