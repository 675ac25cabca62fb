// Package netpath models network paths that are late or lossy for reasons outside the cluster.
//
// What a packet meets follows from a random seed, its sender and the time, and not from earlier packets. So two
// versions of the protocol meet the same spikes and bursts, whatever they send.
package netpath

import (
	"math/rand/v2"
	"time"
)

// Path is one direction between two hosts. The zero value delays and loses nothing.
type Path struct {
	Delay time.Duration // of the route
	Queue time.Duration // the longest wait behind foreign traffic
	Spike time.Duration // the mean extra delay during a spike
	Burst time.Duration // the mean length of a burst of loss
}

const (
	// A bulk transfer fills a queue until it loses a packet, and then halves its window. queueCycle is how long that takes.
	queueCycle = 8 * time.Second
	// A host has one spike in each spikeCycle, as on a mobile network.
	spikeCycle, spikeMin, spikeMax = 20 * time.Second, time.Second, 4 * time.Second
	// A host has one burst in each burstCycle lengths of a burst, so that 5 % of its packets are lost.
	burstCycle = 20
)

// At returns the delay of a packet that a host sends at a time, and whether it is lost.
func (p Path) At(seed uint64, host int, now time.Duration) (delay time.Duration, lost bool) {
	delay = max(p.Delay, 0)
	if p.Queue > 0 {
		delay += between(p.Queue/2, p.Queue, uint64(now%queueCycle*steps/queueCycle))
	}
	if p.Spike > 0 {
		if on, height := episode(seed, host, now, spikeCycle, spikeMin, spikeMax); on {
			delay += between(p.Spike/2, p.Spike*3/2, height)
		}
	}
	if p.Burst > 0 {
		lost, _ = episode(^seed, host, now, burstCycle*p.Burst, p.Burst/5, p.Burst*9/5)
	}
	return delay, lost
}

// episode reports whether now is within the one episode that a host has in each cycle, and returns a random number
// that is the same throughout it.
func episode(seed uint64, host int, now, cycle, shortest, longest time.Duration) (on bool, random uint64) {
	var r rand.PCG
	r.Seed(seed, uint64(host)<<40^uint64(now/cycle))
	length := between(shortest, longest, r.Uint64())
	since := now%cycle - between(0, cycle-length, r.Uint64())
	return since >= 0 && since < length, r.Uint64()
}

// steps is the resolution of between. It uses integers, since floats round differently between processors.
const steps = 1024

func between(low, high time.Duration, step uint64) time.Duration {
	return low + (high-low)*time.Duration(step%steps)/steps
}
