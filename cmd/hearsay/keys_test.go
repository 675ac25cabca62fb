package main

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/command/cmdline"
)

func TestTheNextStepOfAKeyIsNamed(t *testing.T) {
	member := func(state string, keys ...string) api.RingMember { return api.RingMember{State: state, Keys: keys} }
	out := api.RingMember{Member: "x", ID: "0123", State: "alive", Keys: []string{"a"}, LeftOut: true}
	pending := []api.RingKey{{ID: "a", State: "primary"}, {ID: "b", State: "installed"}}
	for _, tt := range []struct {
		name    string
		keys    []api.RingKey
		members []api.RingMember
		want    string
	}{
		{
			"one key", pending[:1],
			[]api.RingMember{member("alive", "a"), member("alive", "a")},
			"no rotation is in progress",
		},
		{
			"all have the new key", pending,
			[]api.RingMember{member("alive", "a", "b"), member("dead", "a", "b")},
			"next: hearsay keys use b",
		},
		{
			"one lacks it", pending,
			[]api.RingMember{member("alive", "a", "b"), member("dead", "a")},
			"next: hearsay keys install b, since not all members have it, then hearsay keys use b",
		},
		{
			"a live member lacks it", pending,
			[]api.RingMember{member("alive", "a", "b"), {Member: "x", State: "alive", Keys: []string{"a"}}},
			"key b is missing on x: if you do not know one, run hearsay expel; if you trust all, run hearsay keys install b, then hearsay keys use b",
		},
		{
			"one was left out", pending,
			[]api.RingMember{member("alive", "a", "b"), out},
			"next: hearsay keys use b --without x",
		},
		{
			"one was left out, and another has its name", pending,
			[]api.RingMember{member("alive", "a", "b"), out, {Member: "x", State: "dead", Keys: []string{"a"}}},
			"next: hearsay keys install b --without 0123, since not all members have it, then hearsay keys use b --without 0123",
		},
		{
			"all but the one that was left out use it",
			[]api.RingKey{{ID: "b", State: "primary"}, {ID: "a", State: "retiring"}},
			[]api.RingMember{member("alive", "b", "a"), out},
			"next: hearsay keys remove a --without x",
		},
		{
			"two primary keys", pending,
			[]api.RingMember{member("alive", "a", "b"), member("alive", "b")},
			"members encrypt with different keys, a and b: to make all use the newer one, run hearsay keys use ID",
		},
	} {
		if got := nextKeyStep(cmdline.Agent{}, &api.RingStatus{Keys: tt.keys, Members: tt.members}); got != tt.want {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
}
