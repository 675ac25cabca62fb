package driver

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// overload joins the fallbacks of a node into episodes, and finds their likely cause. Under a load that lasts,
// a node falls back, drains the queue, speeds up and falls back again. That is one episode, as long as the node
// has fallen back for half of the time.
type overload struct {
	waited time.Duration // moving average of how long datagrams have waited for this node

	looked core.Time
	fallen bool          // at that look
	credit time.Duration // the time fallen back less the time not; from 0 to lingerMax

	// These hold during an episode, which is while fallen || credit > 0.
	since   core.Time
	delay   time.Duration // the shortest round trip of the last fallback
	origins origins
}

const (
	// lingerMax is the longest calm within an episode: the time in which the congestion window opens fully.
	lingerMax = 5 * time.Second
	// The CPU is the cause if datagrams wait for a cpuShare-th of a round trip, and cpuWaitMin at least. Where all nodes share
	// one CPU, each way has half of the wait.
	cpuShare   = 4
	cpuWaitMin = 25 * time.Millisecond
)

func (o *overload) active() bool { return o.fallen || o.credit > 0 }

func (o *overload) onDatagram(waited time.Duration) { o.waited += (waited - o.waited) / 8 }

// onData notes a message or a write.
func (o *overload) onData(origin member.NodeID, size int) {
	if o.active() {
		o.origins.add(origin, size)
	}
}

// onEvent notes the data of an event. That of a shared fact has no value, so it is looked up.
func (o *overload) onEvent(e *core.Event, m *core.Machine) {
	if !o.active() {
		return
	}
	switch e.Kind {
	case effect.SharedSet:
		if entry := m.Shared(e.Key); entry != nil {
			o.onData(e.ID, len(e.Key)+len(entry.Value()))
		}
	case effect.MessageReceived, effect.QueryReceived, effect.SharedDeleted, effect.MetaSet, effect.MetaDeleted:
		o.onData(e.ID, len(e.Key)+len(e.Value))
	}
}

// look takes the present status. The last one counts for the time in between, so a pause is no overload.
func (o *overload) look(now core.Time, s congestion.Status) {
	if passed := now.Sub(o.looked); o.fallen {
		o.credit = min(o.credit+passed, lingerMax)
	} else {
		o.credit = max(o.credit-passed, 0)
	}
	if !o.active() {
		o.since, o.origins = now, origins{begun: now}
	}
	o.origins.look(now)
	o.looked, o.fallen = now, s.Since != member.Never
	if o.fallen {
		o.delay = s.Delay
	}
}

// cause says what probably keeps the node overloaded. It has no figures, so that it stays the same.
func (o *overload) cause(nameOf func(member.NodeID) string) string {
	cause := "its link is full, or all other members are overloaded"
	if o.waited >= max(o.delay/cpuShare, cpuWaitMin) {
		cause = "packets wait for its CPU"
	}
	if !o.origins.busiest.IsZero() {
		cause += "; most messages and writes come from " + nameOf(o.origins.busiest)
	}
	return cause
}

// origins finds the member from which most new data comes.
type origins struct {
	busiest member.NodeID // in the last round; zero if none stood out

	begun core.Time
	bytes map[member.NodeID]int // in this round
}

const (
	originsRound = 5 * time.Second
	// itemOverhead is about what a message or a write takes in a packet besides its key and value.
	itemOverhead = 100
	// busyMin is the least bytes in a second for which an origin is named: about what the probes take.
	busyMin = 500
)

func (o *origins) add(id member.NodeID, size int) {
	if o.bytes == nil {
		o.bytes = make(map[member.NodeID]int)
	}
	o.bytes[id] += size + itemOverhead
}

// look ends a round if it is time to.
func (o *origins) look(now core.Time) {
	took := now.Sub(o.begun)
	if took < originsRound {
		return
	}
	total, next := 0, origins{begun: now}
	for _, bytes := range o.bytes {
		total += bytes
	}
	for id, bytes := range o.bytes {
		if 2*bytes > total && bytes >= busyMin*int(took/time.Second) {
			next.busiest = id
		}
	}
	*o = next
}

// Congestion is how a node copes with its load. The CongestionStats of the root package explain it.
type Congestion struct {
	Overloaded                time.Duration
	Cause                     string
	Waited                    time.Duration
	Budget                    int
	Spent, Refused, Fallbacks uint64
}

// Congestion returns how the node copes with its load.
func (l *Loop) Congestion() Congestion {
	now, o := l.Now(), &l.overload
	s := l.Machine.Congestion(now)
	o.look(now, s)
	c := Congestion{Waited: o.waited, Budget: s.Budget, Spent: s.Spent, Refused: s.Refused, Fallbacks: s.Fallbacks}
	if o.active() {
		c.Overloaded, c.Cause = max(now.Sub(o.since), 1), o.cause(l.nameOf)
	}
	return c
}

func (l *Loop) nameOf(id member.NodeID) string {
	if v, known := l.Machine.Lookup(id); known {
		return string(v.Name)
	}
	return id.Short()
}
