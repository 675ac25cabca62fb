package services

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"
)

// The output of a check often has a time in it. If each run were published, it would wake all watchers, and
// every member would receive all runs of the cluster. So an output that changes while its status stays the
// same waits for an interval. If the check passes, it also waits until its node's share of outputRate allows it.

const (
	// OutputInterval is the default of [Config.OutputInterval].
	OutputInterval = 5 * time.Minute

	// outputRate is how many bytes a second a member of a large cluster receives for the outputs of passing checks.
	// Probes take as much again at most, so the sum is less than 1 kB/s.
	outputRate = 400
	// smallCluster is how many members do not count for the shares. So a cluster of this size has no bound, and
	// one of twice the size has twice the rate.
	smallCluster = 20
	// outputOverhead is what a member receives for an output beside the two values. Each of the two broadcasts has
	// 240 bytes of key, headers and two signatures, and 172 of encryption: in a large cluster most datagrams
	// come from a member that must first claim its session. The rest is acknowledgements and digests.
	outputOverhead = 1000
	// outputCredit is for how long a node may save up its share, since its checks are often due together.
	outputCredit = OutputInterval
)

// outputs decides when the output of a check is published.
type outputs struct {
	*step
	hosts     *hosts
	registry  *registry
	publisher *publisher

	interval time.Duration
	unlisted int       // see [Config.Unlisted]
	paid     time.Time // when this node's share has paid for the outputs so far; zero before the first
	turn     timer     // set while the share is used up
}

// tell publishes the result of a check if it has changed, or if its output may be published now.
func (o *outputs) tell(k *ownCheck, changed bool) {
	if o.isOutdated(k) && (changed || o.admit(k)) {
		k.told, k.toldAt, changed = k.output, o.now, true
	}
	if changed {
		o.publisher.publishResult(k)
	}
}

func (o *outputs) isOutdated(k *ownCheck) bool { return k.told != k.output && !o.publisher.discard }

// dueAt returns when tell must be called for the output of a check; zero if it need not be.
func (o *outputs) dueAt(k *ownCheck) time.Time {
	if at := after(k.toldAt, o.interval); o.isOutdated(k) && !o.due(at) {
		return at
	}
	return time.Time{}
}

// admit reports whether an output may be published without a change of status. If so, it is paid for.
func (o *outputs) admit(k *ownCheck) bool {
	switch {
	case k.toldAt.IsZero(): // it is the first
		return true
	case !o.due(k.toldAt.Add(o.interval)):
		return false
	case k.status != Passing:
		return true
	case o.paid.IsZero(): // nodes that start together take their turns at different times
		o.pay(o.cost(k) / math.MaxUint16 * time.Duration(uint16(hashOf([]byte(o.hosts.self.key)))))
	}
	if !o.turn.at.IsZero() {
		return false
	}
	o.pay(o.cost(k))
	return true
}

// cost returns how long this node's share takes to pay for the output of a check, which goes with its whole bucket.
func (o *outputs) cost(k *ownCheck) time.Duration {
	sharing := o.hosts.members + o.unlisted - smallCluster
	if sharing <= 0 {
		return 0
	}
	c := o.hosts.self.bucket(bucketOf(k.definition.ServiceID)).shown
	output := slices.Clone(c.output)
	output.set(k.definition.ID, k.output)
	size := outputOverhead + len(encodeOutput(output)) + len(encodeHealth(c.marks))
	return time.Duration(size) * time.Duration(sharing) * (time.Second / outputRate)
}

func (o *outputs) pay(cost time.Duration) {
	if o.paid.Before(o.now) {
		o.paid = o.now
	}
	o.paid = o.paid.Add(cost)
	if next := o.paid.Add(-outputCredit); !o.due(next) {
		o.timers.set(&o.turn, next)
	}
}

// onTurn publishes the outputs that have waited longest.
func (o *outputs) onTurn() {
	var waiting []*ownCheck
	for _, k := range o.registry.checks { //purity:ok sorted below
		if o.isOutdated(k) {
			waiting = append(waiting, k)
		}
	}
	slices.SortFunc(waiting, func(a, b *ownCheck) int {
		return cmp.Or(a.toldAt.Compare(b.toldAt), strings.Compare(a.definition.ID, b.definition.ID))
	})
	for _, k := range waiting {
		o.tell(k, false)
	}
}
