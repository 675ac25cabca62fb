package main

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
)

func TestASuspectThatMovesIsAnUpdate(t *testing.T) {
	for address, want := range map[string]bool{"here": false, "there": true} {
		l, back := lives{}, api.Event{Kind: "recovered", Member: &api.Member{Address: address}}
		if l.isNews(&api.Event{Kind: "suspected", Member: &api.Member{Address: "here"}}) || l.isNews(&back) != want || serfKind(&back) != "member-update" {
			t.Errorf("back %s: %s, want news: %t", address, back.Kind, want)
		}
	}
}

func TestHandlersAreNotToldOfAReplacedMember(t *testing.T) {
	for _, want := range []bool{true, false} {
		if isReplaced(&api.Event{Kind: "died", Member: &api.Member{Name: "web", Replaced: want}}) != want {
			t.Errorf("want replaced: %t", want)
		}
	}
}
