package sim

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

func TestAReadyNodeHasTheFactsOfItsCluster(t *testing.T) {
	t.Parallel()
	ctx, lab := t.Context(), New(t, Options{Nodes: 3, Seed: 1})
	const keys = 200
	for i := range keys {
		if _, err := lab.Node(0).Facts("").Put(ctx, strconv.Itoa(i), strings.Repeat("v", 10_000)); err != nil {
			t.Fatal(err)
		}
	}
	lab.Advance(10 * time.Second)
	n := lab.Restart(2)
	var inHandler error
	n.After(0, func() { inHandler = n.WaitReady(ctx) })
	lab.Advance(time.Microsecond)
	if err := n.WaitReady(ctx); err != nil || !errors.Is(inHandler, ErrWouldWait) {
		t.Fatalf("in the test: %v; in a handler: %v", err, inHandler)
	}
	if have := len(slices.Collect(n.Facts("").All())); have != keys {
		t.Errorf("it is ready with %d of %d keys", have, keys)
	}
	began := lab.Now()
	if err := n.WaitReady(ctx); err != nil || lab.Now() != began {
		t.Errorf("a second call: %v after %v", err, lab.Now()-began)
	}
}

func TestANodeIsReadyOnlyOnceASeedRuns(t *testing.T) {
	t.Parallel()
	ctx, lab := t.Context(), Prepare(t, Options{Nodes: 2})
	n := lab.Start(0)
	if err := n.WaitReady(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("alone among two: %v", err)
	}
	lab.Start(1)
	if err := n.WaitReady(ctx); err != nil {
		t.Errorf("with its seed: %v", err)
	}
	if err := New(t, Options{Nodes: 1}).Node(0).WaitReady(ctx); err != nil {
		t.Errorf("the only node: %v", err)
	}
}

func TestAStoppedNodeDoesNotBecomeReady(t *testing.T) {
	t.Parallel()
	lab := New(t, Options{Nodes: 2})
	lab.Kill(1)
	if err := lab.Node(1).WaitReady(t.Context()); !errors.Is(err, ErrClosed) {
		t.Error(err)
	}
}
