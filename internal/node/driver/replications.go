package driver

import (
	"context"
	"slices"

	"github.com/hearsay-gossip/hearsay/core"
	"github.com/hearsay-gossip/hearsay/view"
	"github.com/hearsay-gossip/hearsay/wire"
)

// WaitReplicated waits until the given number of live members have a write; 0 means all of them. With
// a zero dot it ignores members, and waits until all live members have all writes of this node.
func (d *Driver) WaitReplicated(ctx context.Context, dot wire.Dot, members int) error {
	w := &replication{dot: dot, members: members, done: make(chan struct{})}
	if err := d.Do(ctx, func(l *Loop) { l.replications.add(w) }); err != nil {
		return err
	}
	select {
	case <-w.done:
		return w.err
	case <-ctx.Done():
		d.post(func(l *Loop) { l.replications.forget(w) })
		return ctx.Err()
	case <-d.done:
		return view.ErrClosed
	}
}

// replication is a call that waits until a write has reached some members.
type replication struct {
	dot     wire.Dot // zero: all writes
	members int      // 0: all that are live
	done    chan struct{}
	err     error // once it is done
}

// replications are the calls that wait until a write has reached some members.
type replications struct {
	*protocol

	waiting  []*replication
	coverage uint64 // of the machine, when they were checked last
}

// add adds a call that waits. While a [core.Confirm] lasts, the machine asks the members that receipts have not counted.
func (r *replications) add(w *replication) {
	if !r.end(w) {
		r.waiting = append(r.waiting, w)
		r.Step(new(core.Confirm))
	}
}

// look ends the calls whose writes have reached enough members since the last time.
func (r *replications) look() {
	if len(r.waiting) > 0 && r.coverage != r.Machine.Coverage() {
		r.coverage = r.Machine.Coverage()
		r.waiting = slices.DeleteFunc(r.waiting, r.end)
	}
}

// end ends a call if it need not wait any longer, and reports whether it has.
func (r *replications) end(w *replication) bool {
	reached := r.reached(w)
	if reached {
		close(w.done)
	}
	return reached
}

// reached reports whether a call need not wait any longer: enough members have its write, or the
// write is not of the present epoch. The machine does not follow writes of earlier epochs.
func (r *replications) reached(w *replication) bool {
	if w.dot == (wire.Dot{}) {
		return r.leaving != nil || r.Machine.Live() < 2 || r.Machine.Spreading() == 0
	}
	want, covered := w.members, r.Machine.Covered(w.dot)
	if want == 0 {
		want = r.Machine.Live()
	}
	if covered == 0 {
		w.err = view.ErrDot
	}
	return covered == 0 || covered >= want
}

// forget ends the wait of a call that has given up.
func (r *replications) forget(w *replication) {
	r.waiting = slices.DeleteFunc(r.waiting, func(other *replication) bool { return other == w })
}
