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
	var was catchup.Status
	if old != nil {
		was = old.Status
	}
	l.logWait(was, s)
	l.PublishFacts()
	l.publishFreshness()
	l.driver.replaceLoading(s, false)
}

// logWait logs the waits that no failed join explains. Most nodes meet a member at once, so the waits for peers count only when they last.
func (l *Loop) logWait(was, is catchup.Status) {
	lasts := func(s catchup.Status, cause error) bool {
		return errors.Is(s.Err, cause) && (errors.Is(cause, catchup.ErrUnfound) || catchup.Allows(s.Err, catchup.Facts))
	}
	for _, cause := range []error{catchup.ErrUnfound, catchup.ErrPeers, catchup.ErrUnconfirmed} {
		if lasts(is, cause) && !lasts(was, cause) {
			l.log.Info("not ready yet", "reason", is.Err)
		}
	}
	servesOldData := is.Err == nil && is.Unconfirmed
	if servesOldData && (was.Err != nil || !was.Unconfirmed) {
		l.log.Info(`serving the data of the last run as stale until one of that run's peers returns; if they are gone for good, use "hearsay bootstrap" or Node.Bootstrap`)
	}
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

// ForgetPeers is [core.PeersGone].
func (l *Loop) ForgetPeers() {
	l.Step(core.PeersGone{})
	l.publishLoading()
}

// Bootstrap makes a node go on with the data that it has, and take that data for current.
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
