package estimate

import (
	"testing"
	"time"
)

func TestOneResponseWithoutAWaitEndsAShortQueue(t *testing.T) {
	var q ShortQueue
	for range 100 {
		q.Add(25*ms, false, true)
	}
	check(t, "all wait", q.AllWait(), true)
	check(t, "steady", q.Steady(), true)
	q.Add(0, false, true)
	check(t, "all wait afterwards", q.AllWait(), false)
	check(t, "most wait afterwards", q.MostWait(), true)
}

func TestVaryingWaitsAreJitterOnlyOnALongRoute(t *testing.T) {
	var q ShortQueue
	for range 50 {
		q.Add(15*ms, false, true)
		q.Add(75*ms, false, true)
	}
	check(t, "on a long route", q.IsJitter(135*ms), true)
	check(t, "on a LAN", q.IsJitter(46*ms), false)
}

func TestAStallLengthensOnlyTheNextTimeout(t *testing.T) {
	var q ShortQueue
	q.Add(time.Second, true, true)
	check(t, "margin", q.Margin(), 2*Slack)
	check(t, "longest queue", q.Longest(), 0)
}
