package driver

import (
	"errors"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
)

// Loading is the status of package catchup as readers see it.
type Loading struct {
	catchup.Status
	// Ended is set if the node has left or stopped, so that this is the last status.
	Ended bool
	// Replaced is closed when there is a newer one.
	Replaced chan struct{}
}

// Loading returns whether the node has its cluster's data.
func (d *Driver) Loading() *Loading { return d.loading.Load() }

// FoundingSaved answers [catchup.Status.AwaitsDisk].
func (d *Driver) FoundingSaved() { d.post(func(l *Loop) { l.Step(core.FoundingSaved{}) }) }

func (d *Driver) replaceLoading(s catchup.Status, ended bool) {
	if old := d.loading.Swap(&Loading{s, ended, make(chan struct{})}); old != nil {
		close(old.Replaced)
	}
}

// endLoading publishes the last status. cause is why a node that is not loaded never will be.
func (d *Driver) endLoading(cause error) {
	old := d.Loading()
	if old.Ended {
		return
	}
	s := old.Status
	if s.Err != nil {
		s.Err = catchup.Error{Cause: cause}
	}
	d.replaceLoading(s, true)
}

// publishLoading lets readers see the present status. They get the data before they hear that it is complete.
func (l *Loop) publishLoading() {
	s, old := l.Machine.Loading(), l.driver.Loading()
	if old != nil && (old.Ended || old.Status == s) {
		return
	}
	if old != nil && s.Err == nil && !s.Stale && !s.Joining {
		l.DeliverEvents()
	}
	if old != nil && s.Err == nil && errors.Is(old.Err, catchup.ErrNoSeed) { // there is nobody left to join
		l.driver.becomeJoined()
	}
	if errors.Is(s.Err, catchup.ErrOnlySeed) && (old == nil || !errors.Is(old.Err, catchup.ErrOnlySeed)) {
		l.log.Info("waiting for a second node: this node has no data and is its own only seed, so a running cluster may be looking for it")
	}
	l.PublishFacts()
	l.publishFreshness()
	l.driver.replaceLoading(s, false)
}

// noteLackedKey tells the machine if handshakes have shown that the ring lacks a key, or no longer do.
func (l *Loop) noteLackedKey() {
	if _, lacked := l.driver.Proof.Lacked(); lacked != l.lackedKey {
		l.lackedKey = lacked
		l.Step(&core.LackedKey{Lacked: lacked})
	}
}

// ErrSyncing is the error of a bootstrap at a node that needs none.
var ErrSyncing = errors.New("the node is getting the data from a member")

// Bootstrap makes a node that is not loaded go on with the data that it has.
func (l *Loop) Bootstrap() error {
	why := l.Machine.Loading().Err
	var in core.Bootstrap
	l.Step(&in)
	if in.Busy {
		return ErrSyncing
	}
	if why != nil {
		l.log.Info("going on with the data that this node has, by an operator's decision", "was", errors.Unwrap(why))
		l.driver.becomeJoined()
	}
	l.publishLoading()
	return nil
}
