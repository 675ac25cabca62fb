package main

import (
	"context"
	"fmt"
	"strconv"

	"github.com/hearsay-gossip/hearsay"
)

// Switches turn features of an application on and off for all its nodes at once.
// Every node may turn them, and reads its own copy: on each request, if need be.
type Switches struct{ facts hearsay.Facts }

// NewSwitches returns the switches as a node knows them, a real one or one of the simulator.
func NewSwitches(n hearsay.AnyNode) Switches { return Switches{n.Facts("config/features")} }

// On reports whether a feature is on. It is off until it is turned on.
func (s Switches) On(feature string) bool {
	f, _ := s.facts.Get(feature)
	return isOn(&f)
}

// Turn turns a feature on or off. If two nodes do it at the same time, the later change
// holds on all nodes.
func (s Switches) Turn(ctx context.Context, feature string, on bool) error {
	if _, err := s.facts.Put(ctx, feature, strconv.FormatBool(on)); err != nil {
		return fmt.Errorf("turn %s: %w", feature, err)
	}
	return nil
}

// Follow calls turned for each feature as it stands, and whenever that changes,
// until ctx or the node ends.
func (s Switches) Follow(ctx context.Context, turned func(feature string, on bool)) {
	s.facts.Handle(ctx, "", func(_ context.Context, c hearsay.Change) {
		if c.Fact.Key != "" {
			turned(c.Fact.Key, isOn(&c.Fact))
		}
	})
}

func isOn(f *hearsay.Fact) bool { return f.Value == "true" }
