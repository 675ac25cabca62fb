package congestion

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion/internal/estimate"
	"github.com/hearsay-gossip/hearsay/internal/core/congestion/internal/policy"
	"github.com/hearsay-gossip/hearsay/member"
)

// Config has the timing of the failure detector. Both durations are required.
type Config struct {
	Period  time.Duration // of probes
	Timeout time.Duration // of a probe: the longest round trip that is expected of a peer
	Peers   func() int    // returns how many other members are live; nil stands for several
}

// Control is the congestion control of one node, as a set of handles. Each handle offers the few operations of one
// topic. A caller is given only the handles that it needs, except for package broadcast, which needs nearly all.
//
// The handles may be copied, and all refer to the same controller. They are not safe for concurrent use.
type Control struct {
	// These handles report what the node observes.
	Sampler Sampler
	Traffic Traffic
	Streams Streams
	Detours Detours
	Host    Host

	// These handles only read.
	Gauge  Gauge
	Delays Delays
	Peers  Peers

	// These handles decide what may be sent.
	Budget   Budget
	Losses   Losses
	Throttle Throttle
	Drains   Drains
	Scouts   Scouts
}

// controller connects the estimators with the policies. It has no timer or flag of its own, and cannot reach theirs:
// it passes each event to their methods, in a fixed order.
type controller struct {
	cfg Config

	overall    estimate.RoundTrip // of all peers, without single late or slow peers
	paths      estimate.Paths
	stalls     estimate.Stalls
	arrivals   estimate.Arrivals
	silence    estimate.Silence
	queue      estimate.Queue
	shortQueue estimate.ShortQueue
	surge      estimate.Surge
	datagrams  estimate.Deficit
	chunks     estimate.Deficit // separate, since datagrams overtake what waits in the buffers of streams
	load       estimate.Load
	backlog    estimate.Backlog
	frames     estimate.Frames
	cpu        estimate.CPU
	pause      estimate.Pause

	verdict   policy.Verdict
	window    policy.Window
	drain     policy.Drain
	tokens    policy.Tokens
	questions policy.Questions
	scouting  policy.Scouting
}

// New returns the congestion control of a node that has measured nothing, and has a full budget.
func New(now member.Time, cfg Config) *Control {
	if cfg.Peers == nil {
		cfg.Peers = func() int { return 2 }
	}
	c := &controller{
		cfg:       cfg,
		paths:     estimate.NewPaths(cfg.Period, cfg.Timeout),
		stalls:    estimate.NewStalls(cfg.Period),
		arrivals:  estimate.NewArrivals(cfg.Period),
		silence:   estimate.NewSilence(cfg.Period),
		queue:     estimate.NewQueue(now, cfg.Period),
		surge:     estimate.NewSurge(cfg.Period),
		datagrams: estimate.NewDeficit(cfg.Period),
		chunks:    estimate.NewDeficit(cfg.Period),
		load:      estimate.NewLoad(cfg.Period),
		backlog:   estimate.NewBacklog(cfg.Period),
		frames:    estimate.NewFrames(cfg.Period),
		cpu:       estimate.NewCPU(cfg.Period),
		pause:     estimate.NewPause(cfg.Period),
		verdict:   policy.NewVerdict(cfg.Period),
		window:    policy.NewWindow(cfg.Period),
		drain:     policy.NewDrain(cfg.Period),
		scouting:  policy.NewScouting(cfg.Period),
	}
	c.tokens = policy.NewTokens(now, cfg.Period, c.pause.Recent)
	return &Control{
		Sampler:  Sampler{c},
		Traffic:  Traffic{c},
		Streams:  Streams{c},
		Detours:  Detours{c},
		Host:     Host{c},
		Gauge:    Gauge{c},
		Delays:   Delays{c},
		Peers:    Peers{c},
		Budget:   Budget{c},
		Losses:   Losses{c},
		Throttle: Throttle{c},
		Drains:   Drains{c},
		Scouts:   Scouts{c},
	}
}

func (c *controller) periods(n int) time.Duration { return time.Duration(n) * c.cfg.Period }

// RoundTrip is a smoothed round trip and its mean deviation. The zero value has no sample.
type RoundTrip = estimate.RoundTrip

// Backoff is a wait that doubles with each failure.
type Backoff = estimate.Backoff
