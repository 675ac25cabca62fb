package swarm

import (
	"slices"
	"time"
)

// The limits of ordinary networks.
const (
	ordinaryLoss      = 0.05
	ordinaryRoundTrip = Duration(300 * time.Millisecond)
)

// ordinarySites are the settings that users can choose, and records-few, with which a few keys do what
// many thousands do with the default.
var ordinarySites = []string{shortRetention, forgetSoon, recordsFew}

// ordinaryOps are the faults that are ordinary whatever their size.
var ordinaryOps = []Op{
	Crash, Pause, Leave, Move, Wipe, Replace, LostDisk, OldDisk, late, powerCut, HungDisk, damagedDisk, Skew,
	quota, throttle, standstill, busyMessages, busyFacts, busyMetadata,
}

// isOrdinary reports whether a schedule has only ordinary conditions.
func (s *Schedule) isOrdinary() bool {
	net := s.Network
	isHalfBroken := func(l Leftover) bool { return l.As == "deaf" || l.As == "mute" }
	if net.Loss > ordinaryLoss || 2*(net.Latency+net.Jitter) > ordinaryRoundTrip || slices.ContainsFunc(s.Leftovers, isHalfBroken) {
		return false
	}
	isExtreme := func(site string) bool { return !slices.Contains(ordinarySites, site) }
	isUnusual := func(f Fault) bool { return !slices.Contains(ordinaryOps, f.Op) && !s.isPartition(&f) }
	return !slices.ContainsFunc(s.Buggify, isExtreme) && !slices.ContainsFunc(s.Faults, isUnusual)
}

// isPartition reports whether a fault is one direction of a cut that has both.
func (s *Schedule) isPartition(f *Fault) bool {
	return f.Op == Cut && slices.ContainsFunc(s.Faults, func(back Fault) bool {
		return back.Op == Cut && back.At == f.At && back.For == f.For && slices.Equal(back.From, f.To) && slices.Equal(back.To, f.From)
	})
}
