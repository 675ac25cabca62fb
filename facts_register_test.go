package hearsay

import (
	"fmt"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/member"
)

// writerOf returns a store in which a node writes values of a register by hand.
func writerOf(id byte) func(value string) *facts.Entry {
	s := facts.New(1, facts.Config{ID: member.NodeID{id}, Epoch: 1, Out: &effect.Out{}})
	key := 0
	return func(value string) *facts.Entry {
		key++
		if _, err := s.Put(member.Time(key), facts.Change{Key: fmt.Sprint(key), Value: value}); err != nil {
			panic(err)
		}
		return s.Lookup(fmt.Sprint(key))
	}
}

// shows reports whether a value is seen beside others.
func shows(e *facts.Entry, beside ...*facts.Entry) bool {
	var past ancestry
	past.inherit(append(beside, e))
	return !past.has(e)
}

func TestAValueHidesAllThatItCameFrom(t *testing.T) {
	ann, bob, eve := writerOf(1), writerOf(2), writerOf(3)
	follow := func(by func(string) *facts.Entry, next uint64, old ...*facts.Entry) *facts.Entry {
		dot := by("").Dot()
		dot.Seq = next
		past := ancestryOf(old, dot)
		return by(past.encode() + "text")
	}
	first := ann("\x00text")
	second := follow(bob, 2, first)
	third := follow(eve, 2, second)
	apart := ann("\x00text")
	if shows(first, third) || shows(second, third) || !shows(third, first, second) || !shows(apart, third) {
		t.Error("wrong values are hidden: third must hide first and second, but not apart")
	}

	liar := writerOf(4)
	lie := ancestry{}
	lie.add(epochOf(first.Dot()), ^uint64(0))
	bad := liar(lie.encode() + "text")
	if shows(apart, bad) {
		t.Error("a value is visible although another value claims to replace it")
	}
	if honest := follow(ann, 4, bad); !shows(honest) { // ann has written three
		t.Error("ann's next value hides itself")
	}
}

func TestAncestryIsBounded(t *testing.T) {
	var held []*facts.Entry
	for id := range 40 {
		held = append(held, writerOf(byte(id+1))("\x00text"))
	}
	next := held[0].Dot()
	next.Seq++
	direct := ancestryOf(held, next)
	if len(direct.epochs) != len(held) {
		t.Errorf("%d of %d replaced values are listed", len(direct.epochs), len(held))
	}
	heir := writerOf(50)(direct.encode() + "text")
	if later := ancestryOf([]*facts.Entry{heir}, next); len(later.epochs) != inheritedMax || !later.has(heir) {
		t.Errorf("%d epochs are listed, want %d", len(later.epochs), inheritedMax)
	}
}
