package processes

import (
	"time"

	"github.com/hearsay-gossip/hearsay/bench/node"
	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

// outcome is the result of one step.
type outcome struct {
	accepted   int           // messages that the sender's library took
	missed     int           // accepted messages that some node never got
	toAll      time.Duration // median time for a message to reach its last node
	p99        time.Duration // of all deliveries
	sending    time.Duration // how long the sender took
	cpu        time.Duration // of all nodes meanwhile
	deliveries int           // at all nodes meanwhile
}

// judge summarizes the reports of the receivers. A delivery that did not happen counts with the timeout.
func judge(accepted int, reports []node.Reply) outcome {
	var each, last []time.Duration
	for i := range accepted {
		before, slowest := len(each), time.Duration(0)
		for _, r := range reports {
			if latency := r.Latencies[i]; latency > 0 {
				each, slowest = append(each, latency), max(slowest, latency)
			}
		}
		if len(each)-before == len(reports) {
			last = append(last, slowest)
		}
	}
	return outcome{
		accepted: accepted, missed: accepted - len(last),
		toAll: harness.Quantile(last, accepted, 0.5, timeout),
		p99:   harness.Quantile(each, accepted*len(reports), 0.99, timeout),
	}
}

// keepsUp reports whether the system has carried a step.
func (o outcome) keepsUp(step node.Step) bool {
	rate := harness.Per(o.accepted, o.sending.Seconds())
	return o.accepted == step.Messages && o.p99 <= p99Max && rate >= acceptedMin*float64(step.Rate)
}
