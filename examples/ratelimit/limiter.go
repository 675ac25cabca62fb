package main

import (
	"context"
	"fmt"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/typed"
)

// Rule says how many requests a client may make in each window, at all nodes together.
type Rule struct {
	Limit   int64 `json:"limit"`
	Seconds int64 `json:"seconds"` // the length of a window
}

// Limiter is a rate limiter for a whole cluster. Rules and counts are shared facts, so every node
// decides from its own memory. It knows nothing of sockets or of the simulator.
type Limiter struct {
	node  hearsay.AnyNode
	now   func() time.Time
	rules typed.Facts[Rule]
}

// NewLimiter returns the limiter of a node. now is its clock.
func NewLimiter(node hearsay.AnyNode, now func() time.Time) *Limiter {
	return &Limiter{node, now, typed.NewFacts[Rule](node.Facts("rules"))}
}

// SetRule sets the rule of a client, and waits until all live members have it.
func (l *Limiter) SetRule(ctx context.Context, client string, r Rule) error {
	dot, err := l.rules.Put(ctx, client, r)
	if err != nil {
		return err
	}
	return l.node.WaitReplicated(ctx, dot, hearsay.Everybody)
}

// Allow reports whether a client may make a request now, and counts it if so. A client without a rule
// may not. Requests at the same moment, or on both sides of a partition, do not see each other, so a
// client may get more than its limit.
func (l *Limiter) Allow(ctx context.Context, client string) (bool, error) {
	used, rule, err := l.usage(client)
	if err != nil || rule.Limit == 0 || used.Value() >= rule.Limit {
		return false, err
	}
	_, err = used.Add(ctx, 1)
	return err == nil, err
}

// Used returns how many requests a client has made in the present window, as far as this node knows.
func (l *Limiter) Used(client string) (int64, error) {
	used, rule, err := l.usage(client)
	if err != nil || rule.Limit == 0 {
		return 0, err
	}
	return used.Value(), nil
}

// usage returns the rule of a client, and the counter of its present window. The counter expires after
// the window. The rule is zero if there is none.
func (l *Limiter) usage(client string) (hearsay.Counter, Rule, error) {
	rule, found, err := l.rules.Get(client)
	if err != nil || !found || rule.Seconds <= 0 {
		return hearsay.Counter{}, Rule{}, err
	}
	// A request should not wait for the disk, and a crash can lose only the last second of counts.
	counts := l.node.Facts("used").On(hearsay.Terms{TTL: time.Duration(rule.Seconds) * time.Second, NoSync: true})
	return counts.Counter(fmt.Sprintf("%s/%d", client, l.now().Unix()/rule.Seconds)), rule, nil
}
