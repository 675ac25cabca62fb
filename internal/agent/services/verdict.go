package services

import "time"

// One rule says which instances clients get: passing means passing, and doubtful instances are a last
// resort. A last resort keeps an answer from becoming empty. It never stands beside a passing instance.
// A suspect is the weakest doubt, so it takes effect only while it spares half of the service.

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
	GuardMeta = "hearsay-guard"
)

// reach says what this node knows of the way to another.
type reach uint8

const (
	reachable reach = iota // alive, or only suspected; see situation.suspected
	doubtful               // missing, but a partition is more likely than its death; or its news does not arrive
	missing                // dead, or doubtful for LastResortMax
)

// supply says how well a service does without its doubtful instances.
type supply uint8

const (
	nonePasses supply = iota // no instance is reachable and passing
	somePass                 // some are, but fewer of them are unsuspected than there are usable suspects
	enoughPass               // at least as many are unsuspected as there are usable suspects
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
	usable := !s.status.Worse(Warning)
	switch {
	case s.supply == nonePasses && s.reach == doubtful && usable:
		return resortPartition
	case s.supply == nonePasses && s.reach == reachable && s.status == Critical && s.lapsed && s.guard:
		return resortGuard
	case s.supply == enoughPass && s.suspected && usable:
		return asSuspect
	case s.reach == reachable:
		return asChecked
	case s.keep:
		return asLost
	}
	return lost
}

func (v verdict) isLastResort() bool { return v == resortPartition || v == resortGuard }
