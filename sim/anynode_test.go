package sim

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
)

func TestWaitingLetsTimePass(t *testing.T) {
	t.Parallel()
	ctx, lab := t.Context(), New(t, Options{Nodes: 5, Seed: 1})
	n := lab.Restart(4)
	if err := n.WaitJoined(ctx); err != nil || len(n.LiveMembers()) != 5 {
		t.Fatalf("joined with %d members: %v", len(n.LiveMembers()), err)
	}
	lab.AdvanceUntil(time.Minute, "full views", lab.Converged)
	dot, err := n.Facts("").Put(ctx, "k", "v")
	if err != nil {
		t.Fatal(err)
	}
	var inHandler error
	n.After(0, func() { inHandler = n.WaitReplicated(ctx, dot, 0) })
	if err := n.WaitReplicated(ctx, dot, 0); err != nil || !errors.Is(inHandler, ErrWouldWait) {
		t.Fatalf("in the test: %v; in a handler: %v", err, inHandler)
	}
	for _, other := range lab.Running() {
		if _, found := other.Facts("").Get("k"); !found {
			t.Errorf("%s lacks a replicated write", other.Name())
		}
	}
	if err := lab.Node(0).WaitReplicated(ctx, dot, 1); !errors.Is(err, hearsay.ErrDot) {
		t.Errorf("the write of another node: %v", err)
	}
	began := lab.Now()
	if err := n.WaitReplicated(ctx, dot, 6); !errors.Is(err, context.DeadlineExceeded) || lab.Now()-began != waitLimit {
		t.Errorf("more copies than nodes: %v after %v", err, lab.Now()-began)
	}
}

func TestANodeWithoutSeedsThatRunHasNotJoined(t *testing.T) {
	t.Parallel()
	if err := Prepare(t, Options{Nodes: 2}).Start(0).WaitJoined(t.Context()); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("alone among two: %v", err)
	}
	if err := New(t, Options{Nodes: 1}).Node(0).WaitJoined(t.Context()); err != nil {
		t.Errorf("the only node: %v", err)
	}
}
