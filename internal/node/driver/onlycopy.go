package driver

import (
	"context"
	"fmt"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
)

// AwaitOtherCopy prepares a [Driver.Leave] after which the node never starts again, so that a copy in its data directory
// counts for nothing. It waits until other members have all writes and messages of this node, at most until the
// deadline of ctx, which must have one. The error is [ErrUndelivered] if they do not; the node then runs on as before.
//
// After a success the node refuses new writes and messages until resume is called, so that it can leave without any.
//
// hadPeers is called in the loop. It reports whether the node's last run has known members that have not left.
func (d *Driver) AwaitOtherCopy(ctx context.Context, hadPeers func() bool) (resume func(), err error) {
	deadline, _ := ctx.Deadline()
	s := drainer{began: d.Now(), goodbyeAt: deadline}
	var isUnmet bool
	err = d.Do(ctx, func(l *Loop) {
		l.trackSenders()
		l.drains++
		// The node does not know which writes of its last run have reached anybody. They go to the first member that it meets.
		isUnmet = l.leaving == nil && l.Machine.Len() == 1 && hadPeers() && l.Machine.SharedStats().Bytes > 0
	})
	if err != nil {
		return nil, err
	}
	resume = func() { d.Read(func(l *Loop) { l.drains-- }) }
	if isUnmet {
		err = fmt.Errorf("KV writes from before the restart: %w", ErrUndelivered)
	} else {
		err = d.awaitOtherCopy(ctx, &s)
	}
	if err != nil {
		resume()
		return nil, err
	}
	return resume, nil
}

func (d *Driver) awaitOtherCopy(ctx context.Context, s *drainer) error {
	for {
		var waits bool
		var loss error
		if err := d.Do(context.WithoutCancel(ctx), func(l *Loop) { waits, loss = s.lossNow(l) }); err != nil {
			return err
		}
		if !waits || !sleep.For(ctx, leavePoll) {
			return loss
		}
	}
}

// lossNow returns what would be lost if the node left now, and whether waiting may change that.
func (s *drainer) lossNow(l *Loop) (waits bool, loss error) {
	if l.leaving != nil {
		return false, nil
	}
	peers, writes := l.countPeers(s.began), l.Machine.SharedOnlyHere()
	// The disk goes with the node, so members that have only stopped would miss its writes too. Dead members may also lack
	// the writes of others, which this node is the last to hold.
	missed := writes && l.Machine.Len() > 1
	isLastHolder := peers.live == 0 && peers.dead > 0 && l.Machine.SharedStats().Bytes > 0
	loss = lossOf(missed || isLastHolder || (writes && peers.outliveNode()), l.underway.holdsOnlyCopy() && peers.outliveNode())
	waits = loss != nil && peers.canTakeData() && time.Now().Before(s.goodbyeAt)
	if waits {
		s.ask(l, writes)
	}
	return waits, loss
}
