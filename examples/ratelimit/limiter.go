package main

import (
	"context"
	"errors"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/shard"
)

// A Rule lets a client make Limit requests at once, and then as many in each Period.
type Rule struct {
	Limit  int
	Period time.Duration
}

// Limiter applies a rule to each client, at all nodes together.
type Limiter struct {
	rule  Rule
	debts *shard.Map[time.Time] // when each client will have its whole allowance again
	spend shard.Op[Rule, time.Duration]
}

// NewLimiter makes a node take its share of the clients.
func NewLimiter(ctx context.Context, node *hearsay.Node, rule Rule) (*Limiter, error) {
	if rule.Limit <= 0 || rule.Period <= 0 {
		return nil, errors.New("the limit and the period must be positive")
	}
	// As a cache, the map waits for no disk, and a lost key only gives its client a new allowance.
	debts, err := shard.Open(ctx, node, "ratelimit", shard.Options[time.Time]{Cache: true})
	if err != nil {
		return nil, err
	}
	return &Limiter{rule, debts, debts.Op("spend", spend)}, nil
}

// Allow counts a request of a client, and returns 0. If the client has used its allowance, Allow counts nothing, and
// returns how long the client has to wait.
func (l *Limiter) Allow(ctx context.Context, client string) (wait time.Duration, err error) {
	return l.spend.Call(ctx, client, l.rule)
}

// spend is the generic cell rate algorithm (GCRA). It runs at the member that owns the client's key, for one request at a time.
func spend(e *shard.Edit[time.Time], rule Rule) (wait time.Duration, err error) {
	now := time.Now()
	debt := max(e.Value.Sub(now), 0) + rule.Period/time.Duration(rule.Limit)
	if debt > rule.Period {
		return debt - rule.Period, nil
	}
	repaid := now.Add(debt)
	e.SetUntil(repaid, repaid) // a client without a debt takes no memory
	return 0, nil
}
