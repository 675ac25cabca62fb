package driver

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/copies"
	"github.com/hearsay-gossip/hearsay/internal/frontend/kv"
	"github.com/hearsay-gossip/hearsay/internal/frontend/settle"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

const (
	// defaultDisks is on how many disks a write should be. It then survives a power cut of all hosts, of which one does not return.
	defaultDisks = 2
	// settleMax bounds a default wait. The machine ends it sooner, unless the own disk is the only one, and extremely slow.
	settleMax = 30 * time.Second
)

// Settling returns the wait for the node's writes, and a replica whose write begins that wait. Both are for one goroutine.
func (r replica) Settling(goal settle.Goal) (kv.Replica, settle.Wait) {
	s := &settling{replica: r, goal: goal}
	return s, s.wait
}

// settling is a wait of an agent for its writes.
type settling struct {
	replica

	goal  settle.Goal
	begun *replication // nil until the wait has begun
}

// replication is a [core.Replicate] with what the loop has found out about it.
type replication struct {
	input     core.Replicate
	ended     chan settle.Result // without Lacking
	confirmed chan []string      // the names of the members that are lacking
}

// Write implements [kv.Replica].
func (s *settling) Write(ctx context.Context, f func(kv.Machine, func(core.Input))) error {
	return s.replica.Write(ctx, func(m kv.Machine, step func(core.Input)) {
		next := m.SharedDot()
		f(m, step)
		if m.SharedDot() != next {
			s.begin(s.loop)
		}
	})
}

// begin begins to wait for the last write of the node. A disk that has it has all earlier ones of the epoch.
func (s *settling) begin(l *Loop) {
	if s.begun != nil {
		l.Step(&core.Abandon{Wait: &s.begun.input})
	}
	r := &replication{ended: make(chan settle.Result, 1), confirmed: make(chan []string, 1)}
	in := &r.input
	in.Dot = l.Machine.SharedDot()
	in.Dot.Seq--
	in.Members = max(s.goal.Copies, 0)
	if s.goal.Copies == settle.Default {
		in.Members, in.Lenient = defaultDisks, true
	}
	idle := l.Machine.Covered(in.Dot) == 0
	in.Then = func() {
		result := l.count(in, in.Disks)
		result.Idle = idle
		if in.Outcome != copies.Reached {
			result.Err = (*copies.Wait)(in).Err()
		}
		r.ended <- result
	}
	in.ThenConfirmed = func() {
		var names []string
		for _, id := range in.Lacking {
			names = append(names, string(l.Machine.NameOf(id)))
		}
		r.confirmed <- names
	}
	s.begun = r
	l.Step(in)
}

// count returns where the write of a wait is, which is on some disks.
func (l *Loop) count(in *core.Replicate, disks int) settle.Result {
	r := settle.Result{Disks: disks, Wanted: cmp.Or(in.Members, l.Machine.Live()), Alone: l.isAlone()}
	if !in.Lenient { // nobody reads it then, and it takes a look at each member
		r.Shown = l.Machine.Covered(in.Dot)
	}
	return r
}

// isAlone reports whether all other members have left, or have been replaced.
func (l *Loop) isAlone() bool {
	if l.Machine.Live() > 1 {
		return false
	}
	for i := 1; i < l.Machine.Len(); i++ {
		if v := l.Machine.Member(i); v.Claim.State != member.Left && v.Standing != member.Replaced {
			return false
		}
	}
	return true
}

// wait implements [settle.Wait].
func (s *settling) wait(ctx context.Context) settle.Result {
	if s.begun == nil {
		if err := s.Do(ctx, s.begin); err != nil {
			return settle.Result{Err: err}
		}
	}
	result := s.awaitDisks(ctx)
	if errors.Is(result.Err, copies.ErrDot) && (result.Idle || s.begun.input.Lenient) {
		s.saveHere(ctx, &result)
	}
	if result.Err != nil {
		return result
	}
	select {
	case result.Lacking = <-s.begun.confirmed:
	case <-ctx.Done():
		result.Err = ctx.Err()
	case <-s.done:
		result.Err = view.ErrClosed
	}
	return result
}

// awaitDisks waits for the outcome of the replication, and gives that up if it takes too long.
func (s *settling) awaitDisks(ctx context.Context) (result settle.Result) {
	in, limit := &s.begun.input, s.goal.Wait
	if in.Lenient {
		limit = settleMax
	}
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case result = <-s.begun.ended:
		return result
	case <-s.done:
		return settle.Result{Err: view.ErrClosed}
	case <-ctx.Done():
	case <-timer.C:
	}
	s.Read(func(l *Loop) { result = l.count(in, l.Machine.SavedOn(in.Dot)) })
	s.post(func(l *Loop) { l.Step(&core.Abandon{Wait: in}) })
	result.Err = cmp.Or(ctx.Err(), context.DeadlineExceeded)
	return result
}

// saveHere stands in for a replication that has found no write of the node's present epoch. Other members promise nothing
// for the writes of an epoch that has just ended, but the own disk takes them.
func (s *settling) saveHere(ctx context.Context, result *settle.Result) {
	result.Err = nil
	save := s.loop.save
	if save == nil {
		return
	}
	if save(ctx) != nil { // the data directory logs and counts that
		result.Err = view.ErrUnsaved
	} else if !result.Idle {
		result.Disks = 1
	}
}
