package services

import (
	"fmt"
	"strings"
	"time"
)

// keptShare says when a TTL report that changes nothing else is saved: when the report on disk is
// older than this part of the TTL. After a crash the check expires that much too early at most.
const keptShare = 8

// results takes the results of the checks of this node: from the runner, from applications, and from
// the passing of time.
type results struct {
	*step
	indexes   *indexes
	registry  *registry
	publisher *publisher
	outputs   *outputs
}

// Observe takes a result from the runner. It ignores checks that do not exist any more, and runs that
// were replaced. Serial 0 stands for the present run.
func (r *results) Observe(checkID string, serial uint64, s Status, output string) {
	k := r.registry.checks[checkID]
	if k == nil || k.kind == KindMaintenance || serial != 0 && serial != k.serial || !s.Valid() {
		return
	}
	// Until enough runs have failed, a runner repeats the status that it began with.
	k.results++
	k.passed = k.passed || s == Passing && (k.status != Passing || k.results >= k.definition.FailuresBeforeCritical)
	k.heard, k.soon = r.now, false
	r.take(k, s, output, true)
}

// Report takes a result of a TTL check from its application. Errors: [ErrUnknownCheck],
// [ErrNotTTL], [ErrInvalid].
func (r *results) Report(checkID string, s Status, output string) error {
	if !s.Valid() {
		return invalid("Status %q is not passing, warning or critical", s)
	}
	k, err := r.registry.check(checkID)
	if err != nil {
		return err
	}
	if k.kind != KindTTL {
		return fmt.Errorf("%w: %q is of kind %s", ErrNotTTL, checkID, k.kind)
	}
	k.passed = s == Passing
	r.renew(k)
	r.take(k, s, output, false)
	return nil
}

// renew lets the TTL of a check begin again.
func (r *results) renew(k *ownCheck) {
	k.heard, k.expires = r.now, r.now.Add(k.definition.TTL)
	r.registry.touch(r.registry.entries[k.definition.ServiceID])
	if r.now.Sub(k.kept) >= k.definition.TTL/keptShare {
		r.out.Save = true
	}
}

// take takes a result. found is set if this node has found it out, and nobody has reported it.
func (r *results) take(k *ownCheck, s Status, output string, found bool) {
	e, changed, lapsed := r.registry.entries[k.definition.ServiceID], s != k.status, k.lapsed
	first := k.output == FirstOutput || k.output == RestartOutput // it begins as critical, so its first failure is no change
	k.output = cutOutput(output, OutputMax)
	r.registry.touch(e)
	switch {
	case s != Critical:
		k.critical, k.failing, k.lapsed = time.Time{}, time.Time{}, time.Time{}
	case !found:
		k.lapsed = time.Time{}
	case changed && k.passed:
		k.lapsed = r.now
	}
	if s == Critical {
		k.critical, k.failing = Earliest(k.critical, r.now), Earliest(k.failing, r.now)
	}
	if k.definition.SuccessBeforePassing > 1 && isSuccess(output) {
		k.failing = time.Time{} // a service that answers is not deregistered
	}
	if changed {
		k.status, k.changed = s, r.indexes.present()
		r.publisher.save(e)
	}
	if changed || (first && s != Passing) {
		r.note(statusNote("", e.service.ID, k.definition.ID, s, output))
	}
	r.tell(k, changed || lapsed.IsZero() != k.lapsed.IsZero())
}

// tell publishes the result of a check if it has changed, or if that of its output is due.
func (r *results) tell(k *ownCheck, changed bool) {
	r.outputs.tell(k, changed)
	r.arm(k)
}

// arm sets the timer of a check.
func (r *results) arm(k *ownCheck) {
	r.timers.set(&k.timer, Earliest(k.expires, k.reapAt(), after(k.lapsed, LastResortMax), r.outputs.dueAt(k)))
}

// after returns the time d after t; zero if t is.
func after(t time.Time, d time.Duration) time.Time {
	if t.IsZero() {
		return t
	}
	return t.Add(d)
}

// reapAt returns when the service of a check is deregistered; zero: never. A check of the node is never
// removed, since its services would pass then.
func (k *ownCheck) reapAt() time.Time {
	if k.definition.DeregisterAfter == 0 || k.definition.ServiceID == "" {
		return time.Time{}
	}
	return after(k.failing, k.definition.DeregisterAfter)
}

// onTimer does what is due for a check, other than deregistering its service.
func (r *results) onTimer(k *ownCheck) {
	if r.due(k.expires) {
		output := k.output
		if k.expires = (time.Time{}); k.status != Critical {
			output = expiredOutput(k.definition.TTL, k.output)
		}
		r.take(k, Critical, output, true)
	}
	ended := r.due(after(k.lapsed, LastResortMax))
	if ended {
		k.lapsed = time.Time{}
	}
	r.tell(k, ended)
}

// expiredStart begins the output of a TTL check that has expired. Consul's interface has no field for that.
const expiredStart = "TTL of "

func expiredOutput(ttl time.Duration, last string) string {
	return fmt.Sprintf("%s%v expired; the last report was: %s", expiredStart, ttl, last)
}

// HasExpired reports whether an output is that of a TTL check that has expired.
func HasExpired(output string) bool { return strings.HasPrefix(output, expiredStart) }

// isSuccess reports whether an output is one of [SuccessOutput].
func isSuccess(output string) bool {
	var count, needed int
	_, err := fmt.Sscanf(output, "Success %d of %d needed:", &count, &needed)
	return err == nil
}

// SuccessOutput returns the output of a run that has succeeded, while more are needed to change the status.
func SuccessOutput(count, needed int, output string) string {
	return fmt.Sprintf("Success %d of %d needed: %s", count, needed, output)
}
