package catalog

import (
	"time"
)

// If most instances of a service turn critical within a minute, the cause is more often something
// that they all need, or the checks, than each instance. Without the guard clients would have no
// address to try, and proxies would drop every back end at once. The guard shows such instances
// with their former status, and marks them as held, until they recover or guardLimit has passed.

const (
	// guardShare is the least share of critical instances, in percent: four of five are enough, two
	// of three are not.
	guardShare = 75
	// guardLeast is the least number of instances: among fewer, a share says little.
	guardLeast = 5
	// guardTime is the time within which they must have turned critical.
	guardTime = time.Minute
	// guardLimit is for how long they are held.
	guardLimit = 10 * time.Minute
)

// GuardMeta is a key of a service's Meta. If its value is "false", the guard against mass failures
// leaves the instance out.
const GuardMeta = "hearsay-guard"

// guard is the state of the guard for one service.
type guard struct {
	began time.Time // when the hold began; zero if there is none
	timer *time.Timer
}

// turn notes when an instance became critical, and its status before that.
func (o *offer) turn(was *offer) {
	if was == nil || was.record.Service.Name != o.record.Service.Name || !critical(o.checks) {
		return
	}
	if critical(was.checks) {
		o.turned, o.before = was.turned, was.before
		return
	}
	o.turned, o.before = time.Now(), was.checks
}

// critical reports whether a check has failed. A maintenance mode is no failure.
func critical(checks []*Check) bool {
	failed := false
	for _, k := range checks {
		if k.Type == string(KindMaintenance) {
			return false
		}
		failed = failed || k.Status == Critical
	}
	return failed
}

// guarded reports whether an offer is one of those that broke together.
func (o *offer) guarded(since time.Time) bool {
	return !o.turned.IsZero() && !o.turned.Before(since) && !o.host.dead() && o.record.Service.Meta[GuardMeta] != "false"
}

// watch begins or ends a hold. The caller must then discard the cached answer.
func (s *listings) watch(name string, l *listing) {
	now := time.Now()
	from := now.Add(-guardTime)
	if !l.guard.began.IsZero() {
		from = l.guard.began.Add(-guardTime)
	}
	shown, broken := 0, 0
	for _, o := range l.offers {
		if o.shown() {
			shown++
			if o.guarded(from) {
				broken++
			}
		}
	}
	many := shown >= guardLeast && broken*100 > shown*guardShare
	switch held := !l.guard.began.IsZero(); {
	case many && !held:
		l.guard.began = now
		l.guard.timer = time.AfterFunc(guardLimit, func() { s.release(name, l) })
		s.cfg.Logger.Warn("most instances of a service failed at once; their former status is shown",
			"service", name, "failed", broken, "instances", shown, "for", guardLimit)
	case !many && held:
		l.release()
		s.cfg.Logger.Info("present status of the instances of a service is shown again", "service", name)
	}
}

// release ends a hold that has lasted for long enough. It takes the lock.
func (s *listings) release(name string, l *listing) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byName[name] != l || l.guard.began.IsZero() {
		return
	}
	for _, o := range l.offers {
		o.turned = time.Time{} // its real status is shown from now on
	}
	l.release()
	s.touchListing(name, l, s.indexes.tick())
	s.indexes.settle()
	s.cfg.Logger.Warn("service has failed for a long time, and is now shown as failing", "service", name)
}

func (l *listing) release() {
	l.guard.timer.Stop()
	l.guard = guard{}
}
