package agent

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
)

// starting is a node that joins its cluster, and has the same facts as a member, at set times after its start.
type starting struct {
	begun         time.Time
	joins, agrees time.Duration
	alone         bool
	lag           hearsay.Lag
}

func (s *starting) Ready() error {
	if time.Since(s.begun) < s.joins {
		return hearsay.ErrAlone
	}
	return nil
}

func (s *starting) Lag() hearsay.Lag {
	lag := s.lag
	if !s.alone {
		lag.Members = []hearsay.MemberLag{{InStep: -1}, {InStep: time.Since(s.begun) - s.agrees}}
	}
	return lag
}

// Reads wait until a member has the same facts, because clients treat a missing key as deleted.
func TestFactsAreReadOnceTheyAreCompared(t *testing.T) {
	const s, never = time.Second, time.Hour
	some, loading := hearsay.Lag{Facts: 1}, hearsay.Lag{Loading: true}
	for name, tt := range map[string]struct {
		node           starting
		read, answered time.Duration // since the start
	}{
		"no seeds":                        {starting{alone: true, lag: some}, 0, 0},
		"no seed answers":                 {starting{joins: never, lag: some}, s, joinWait},
		"no seed has answered for long":   {starting{joins: never, lag: some}, 9 * s, 9 * s},
		"a member has the same facts":     {starting{joins: s, agrees: 2 * s, lag: some}, 0, 2 * s},
		"writes do not end":               {starting{joins: s, agrees: never, lag: some}, 0, s + catchUpMax},
		"no facts":                        {starting{joins: 2 * s, agrees: never}, 0, 2*s + noFactsAfter},
		"no facts, and a late first read": {starting{agrees: never}, 3 * s, 3 * s},
		"the first facts are slow":        {starting{agrees: 3 * s, lag: loading}, 0, 3 * s},
		"a late join":                     {starting{joins: 8 * s, agrees: 10 * s, lag: loading}, 9 * s, 10 * s},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				tt.node.begun = time.Now()
				c := newCatchUp(&tt.node)
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				go c.run(ctx)
				time.Sleep(tt.read)
				c.wait(ctx)
				if got := time.Since(tt.node.begun); got != tt.answered {
					t.Errorf("the read was answered after %v, want %v", got, tt.answered)
				}
			})
		})
	}
}
