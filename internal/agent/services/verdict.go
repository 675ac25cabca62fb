package services

import "time"

// One rule says which instances clients get: an instance is usable if it is reachable and passes or warns, and
// doubtful ones are a last resort. That keeps an answer from becoming empty. It never stands beside a usable instance.
// A suspect is the weakest doubt, so it takes effect only while it spares half of the service.
//
// Whether a service has a usable instance is decided before a request's filter is applied. Otherwise a client that asks
// for its own zone would get that zone's dead instances, and would not fail over to another zone.
//
// A suspicion counts only once other members have confirmed it, because healthy members are briefly suspected whenever
// a partition heals. sim/confirmed_test.go checks that under packet loss and in partitions.

// LastResortMax is for how long an instance may be a last resort. It outlasts the restart of a switch
// or of a database that all checks depend on.
const LastResortMax = 10 * time.Minute

// Keys of a service's Meta.
const (
	// KeepMeta, if "true", keeps an instance in all answers, as critical, after its node has died, so
	// that monitoring notices that a target is gone.
	KeepMeta = "hearsay-keep"
	// GuardMeta, if "true", makes an instance a last resort after its checks have failed. "false"
	// forbids that, whatever [Config.Guard] says.
	// The guard is off by default, because some checks fail on purpose, as on the replicas of a database. The agent that
	// runs a check publishes whether it qualifies, so that agents that start later reach the same verdict.
	GuardMeta = "hearsay-guard"
)

// reach says what this node knows of the way to another.
type reach uint8

const (
	reachable reach = iota // alive, or only suspected; see situation.suspected
	doubtful               // missing, but a partition is more likely than its death; or its news does not arrive
	missing                // dead, doubtful for LastResortMax, or another member has its address
)

// supply says how well a service does without its doubtful instances.
type supply uint8

const (
	noneUsable   supply = iota // no instance is usable
	someUsable                 // some are, but fewer of them are unsuspected than are on suspects
	enoughUsable               // at least as many are unsuspected as are on suspects
	supplies
)

// situation is all that the verdict on an instance depends on.
type situation struct {
	reach       reach
	suspected   bool   // its node is reachable, but will be declared dead unless it answers
	status      Status // of its worst check, as its node last told
	lapsed      bool   // all its critical checks are; see mark.lapsed
	guard, keep bool   // see GuardMeta and KeepMeta
	supply      supply // of its service
}

// healthy reports whether the checks of an instance allow clients to use it.
func (s situation) healthy() bool { return !s.status.Worse(Warning) }

func (s situation) usable() bool { return s.reach == reachable && s.healthy() }

// verdict says how answers about a service show an instance.
type verdict uint8

const (
	lost            verdict = iota // left out
	asChecked                      // with the results of its checks, which say whether clients use it
	asSuspect                      // critical, by the check of its member
	asLost                         // with all checks critical
	resortPartition                // a last resort, with the last results that arrived
	resortGuard                    // a last resort, with its failed checks as passing
)

// verdict decides whether an instance is offered.
func (s situation) verdict() verdict {
	switch {
	case s.supply == noneUsable && s.reach == doubtful && s.healthy():
		return resortPartition
	case s.supply == noneUsable && s.reach == reachable && s.status == Critical && s.lapsed && s.guard:
		return resortGuard
	case s.supply == enoughUsable && s.suspected && s.healthy():
		return asSuspect
	case s.reach == reachable:
		return asChecked
	case s.keep:
		return asLost
	}
	return lost
}

func (v verdict) isLastResort() bool { return v == resortPartition || v == resortGuard }
