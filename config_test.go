package hearsay

import (
	"errors"
	"testing"
)

func TestDefaultsDiffer(t *testing.T) {
	var a, b Config
	if err := errors.Join(a.draw(), b.draw()); err != nil {
		t.Fatal(err)
	}
	if a.Identity.ID() == b.Identity.ID() || a.RandomSeed == b.RandomSeed {
		t.Error("two nodes drew the same identity or random seed")
	}
}
