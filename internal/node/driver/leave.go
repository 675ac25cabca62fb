package driver

import (
	"context"
	"errors"
	"time"

	"github.com/hearsay-gossip/hearsay/core"
	"github.com/hearsay-gossip/hearsay/internal/sleep"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// leaving is a goodbye under way.
type leaving struct {
	asked, acked int // members that were told directly, and those of them that have confirmed
	// together is set when most others have just left as well, so that the members that are
	// asked may be gone.
	together bool
	first    chan struct{} // closed after the first confirmation, or if no member is asked
	all      chan struct{} // closed when all have confirmed, or if no member is asked
}

const (
	// leaveWait bounds the wait for the first confirmation: 25 attempts on a LAN.
	leaveWait = 5 * time.Second
	// leaveGrace is how long Leave waits for the other confirmations after the first, since a
	// member that was asked may have crashed just now.
	leaveGrace = time.Second
)

// Leave says goodbye, unless the node has done so, and waits for confirmations. It returns how many
// members were told directly, and how many of them have confirmed.
func (d *Driver) Leave(ctx context.Context) (asked, acked int, err error) {
	ctx, cancel := context.WithTimeout(ctx, leaveWait)
	defer cancel()
	d.spreadMessages(ctx)
	d.spreadWrites(ctx)
	var goodbye *leaving
	if err := d.Do(ctx, func(l *Loop) { goodbye = l.leave() }); err != nil {
		return 0, 0, err
	}
	err = goodbye.wait(ctx, d.done)
	d.Read(func(*Loop) { asked, acked = goodbye.asked, goodbye.acked })
	return asked, acked, err
}

// spreadMessages waits until other members have taken over the broadcasts of this node, for half of the time that is left.
func (d *Driver) spreadMessages(ctx context.Context) {
	deadline, _ := ctx.Deadline()
	ctx, cancel := context.WithTimeout(ctx, time.Until(deadline)/2)
	defer cancel()
	open := false
	look := func(l *Loop) {
		open = l.Machine.BroadcastsUnderWay(l.Now())
		if open {
			l.Step(core.PrepareLeave{})
		}
	}
	for d.Do(ctx, look) == nil && open {
		if !sleep.For(ctx, 10*time.Millisecond) {
			d.Read(func(l *Loop) { l.log.Warn("leaving while messages are under way") })
			return
		}
	}
}

// spreadWrites waits until all live members have the shared facts that this node has written,
// but leaves time for the goodbye. The context has a deadline.
func (d *Driver) spreadWrites(ctx context.Context) {
	deadline, _ := ctx.Deadline()
	patience := time.Until(deadline) / 2
	var backlogged bool
	if d.Do(ctx, func(l *Loop) { backlogged = l.Machine.SharedBacklogged() }) != nil {
		return
	}
	err := d.awaitSpread(ctx, min(leaveGrace, patience))
	if err != nil && backlogged && d.holdsOnlyCopy(ctx) { // this makes up for the time that the window has cost
		err = d.awaitSpread(ctx, patience-leaveGrace)
	}
	if err != nil && d.holdsOnlyCopy(ctx) {
		d.Read(func(l *Loop) { l.log.Warn("leaving while no other member has confirmed the last KV writes") })
	}
}

// holdsOnlyCopy reports whether no other member is known to have the last write of this node.
func (d *Driver) holdsOnlyCopy(ctx context.Context) bool {
	var copies int
	err := d.Do(ctx, func(l *Loop) {
		last := l.Machine.SharedDot()
		last.Seq--
		copies = l.Machine.Covered(last)
	})
	return err == nil && copies == 1
}

// wait waits for the first confirmation as long as the context lasts, and then a little for the
// others.
func (g *leaving) wait(ctx context.Context, closed <-chan struct{}) error {
	var enough <-chan time.Time
	if g.together {
		enough = time.After(leaveGrace)
	}
	select {
	case <-g.first:
	case <-enough:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-closed:
		return view.ErrClosed
	}
	select {
	case <-g.all:
	case <-time.After(leaveGrace):
	case <-ctx.Done():
	case <-closed:
	}
	return nil
}

// onAcked notes how many members have confirmed by now.
func (g *leaving) onAcked(count int) {
	g.acked = count
	if count == 1 {
		close(g.first)
	}
	if count == g.asked {
		close(g.all)
	}
}

// leave begins the goodbye, or returns the one that is under way.
func (l *Loop) leave() *leaving {
	if l.leaving != nil {
		return l.leaving
	}
	g := &leaving{together: l.isStopping(), first: make(chan struct{}), all: make(chan struct{})}
	l.leaving = g
	l.driver.endLoading(view.ErrLeft)
	in := core.Leave{}
	l.Step(&in)
	g.asked = in.Asked
	if in.Asked == 0 {
		close(g.first)
		close(g.all)
	}
	l.members.Emit(view.Event{Kind: view.Left, Time: l.wall(), Member: l.Lens.At(0), Reason: "goodbye"})
	l.joins.seeding.Stop()
	l.outgoing.Leave()
	l.members.Publish()
	return g
}

// isStopping reports whether more members have left within the last seconds than are still live.
func (l *Loop) isStopping() bool {
	left, live, now := 0, 0, l.Now()
	for i := range l.Machine.Len() {
		switch v := l.Machine.Member(i); {
		case i == 0:
		case v.Claim.State == member.Left && now.Sub(v.Since) < leaveWait:
			left++
		case !v.Claim.State.Gone():
			live++
		}
	}
	return left > live
}

// ErrNotDead is returned for a member that cannot be retired, since it is alive or has left.
var ErrNotDead = errors.New("member is not dead")

// Retire marks a dead member as one that has left. A name stands for all dead members that have it.
func (l *Loop) Retire(nameOrID string) error {
	given, err := member.ParseNodeID(nameOrID)
	var ids []member.NodeID
	for i := range l.Machine.Len() {
		v := l.Machine.Member(i)
		if (err == nil && v.ID == given) || (string(v.Name) == nameOrID && v.Claim.State == member.Dead) {
			ids = append(ids, v.ID)
		}
	}
	if len(ids) == 0 {
		return l.retireFormer(nameOrID)
	}
	for _, id := range ids {
		in := core.Retire{ID: id}
		l.Step(&in)
		if !in.OK {
			return ErrNotDead
		}
	}
	l.PublishMembers()
	return nil
}

// retireFormer handles a name that no dead member has: a live member has it, one that this node knew
// before its restart, or nobody.
func (l *Loop) retireFormer(name string) error {
	for i := range l.Machine.Len() {
		if string(l.Machine.Member(i).Name) == name {
			return ErrNotDead
		}
	}
	in := core.Retire{Name: member.Name(name)}
	if l.Step(&in); !in.OK {
		return view.ErrUnknownMember
	}
	return nil
}
