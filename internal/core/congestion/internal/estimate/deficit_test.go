package estimate

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/member"
)

func TestASevereDeficitShowsInFewSamples(t *testing.T) {
	for delivered, want := range map[int]bool{1: true, 4: false} {
		d, s := NewDeficit(period), RateSample{sent: 10, delivered: delivered}
		for range 100 { // good samples cannot be saved up
			d.Add(RateSample{sent: 10, delivered: 10}, WhileLate)
		}
		for range SamplesMin {
			check(t, "loss shows too early", d.ShowsLoss(s, 1), false)
			d.Add(s, WhileLate)
		}
		check(t, "loss shows", d.ShowsLoss(s, 1), want)
	}
}

func TestALossThatDeadPeersExplainIsNoDeficit(t *testing.T) {
	d, s := NewDeficit(period), RateSample{sent: 100, delivered: 25}
	for range SamplesMin {
		d.OnAcker(member.NodeID{1}, 4)
		d.Add(s, WhileLate)
	}
	check(t, "one of four peers responds", d.ShowsLoss(s, 4), false)
	d.OnAcker(member.NodeID{2}, 4)
	check(t, "two respond", d.ShowsLoss(s, 4), true)
}

func TestGrowthNeedsSeveralSamples(t *testing.T) {
	d := NewDeficit(period)
	for range SamplesMin {
		check(t, "growth shows too early", d.ShowsGrowth(), false)
		d.Add(RateSample{sent: 10, delivered: 10, growth: 5 * period}, WhileLate)
	}
	check(t, "growth shows", d.ShowsGrowth(), true)
	d.Clear()
	check(t, "growth shows after Clear", d.ShowsGrowth(), false)
}
