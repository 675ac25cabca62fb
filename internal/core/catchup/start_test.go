package catchup

import (
	"strings"
	"testing"
)

func TestNewNodesWaitForARunningClusterFromTheStartOfTheEarliest(t *testing.T) {
	const waits = "0s unfound, 5s unfound+facts"
	own, met := Found{Listed: true, Remote: true}, Found{Seeded: true, Met: true, Remote: true}
	among := scene{found: met, members: with(fresh), fetch: complete}
	later, late := among, among
	later.lead, late.lead = 12*s, 20*s
	stories{
		"it is its only seed":  {Past{}, []scene{{found: own}}, waits + ", 15s ready"},
		"it is the earliest":   {Past{}, []scene{among}, waits + ", 15s loading, 15.1s synced"},
		"it is 12 s later":     {Past{}, []scene{later}, "0s unfound, 3s loading, 3.1s synced"},
		"it is after the wait": {Past{}, []scene{late}, "0s starting, 300ms loading, 400ms synced"},
		"another node joins":   {Past{}, []scene{{found: own}, {from: 9 * s, found: own, members: with(fresh), fetch: complete}}, waits + ", 15s loading, 15.1s synced"},
		"its cluster finds it": {Past{}, []scene{among, {from: 9 * s, found: met, members: with(fresh, ready), fetch: complete}}, waits + ", 9s loading, 9.1s synced"},
		"an operator decides":  {Past{}, []scene{among, {from: s, found: met, members: with(fresh), bootstrap: true}}, "0s unfound, 1s synced"},
		"a member has data":    {Past{}, []scene{{found: met, members: with(restarting), fetch: complete}}, "0s starting, 300ms loading, 400ms synced"},
		"its seeds are loopback addresses": {
			Past{}, []scene{{found: Found{Seeded: true, Met: true}, members: with(fresh), fetch: complete}}, "0s starting, 300ms loading, 400ms synced",
		},
	}.check(t)
}

func TestARestartedNodeNeedsAWitnessOfItsData(t *testing.T) {
	serving := Past{Saved: wasLoaded.Saved, Peers: PeersLeft, HasFacts: true, MayBeOutdated: true}
	held, bootstrapped := serving, serving
	held.NeedsWitness, bootstrapped.NeedsWitness, bootstrapped.Saved.Bootstrapped = true, true, true
	newcomer, wiped := ready, foreign // the newcomer has got its data from the node
	newcomer.Outsider, wiped.Outsider = true, true
	const waits = "0s unconfirmed, 5s unconfirmed+facts, 30s unconfirmed+all"
	then := func(c scene) []scene {
		c.from, c.fetch, c.facts = 60*s, complete, 5
		return []scene{{facts: 5}, c}
	}
	stories{
		"it serves":                     {serving, []scene{{}}, "0s outdated"},
		"a newcomer proves nothing":     {serving, then(scene{members: with(newcomer)}), "0s outdated, 1m0s loading+all, 1m0.1s outdated"},
		"a former peer returns":         {serving, then(scene{members: with(ready), hasFormerPeer: true}), "0s outdated, 1m0s loading+all, 1m0.1s synced"},
		"an operator confirms":          {serving, then(scene{bootstrap: true}), "0s outdated, 1m0s ready"},
		"it is held":                    {held, []scene{{}}, waits},
		"held beside a wiped seed":      {held, then(scene{members: with(wiped)}), waits},
		"held until a member has data":  {held, then(scene{members: with(ready)}), waits + ", 1m0s loading, 1m0.1s synced"},
		"held until a bootstrap":        {held, then(scene{bootstrap: true}), waits + ", 1m0s ready"},
		"held until its peers are gone": {held, then(scene{peersGone: true}), waits + ", 1m0s ready"},
		"a bootstrap lasts":             {bootstrapped, []scene{{}}, "0s ready"},
	}.check(t)
}

func TestANewNodeDoesNotGoOnWithTheDataOfAMemberThatIsHeld(t *testing.T) {
	held := restarting
	held.Readiness = Expecting
	stories{
		"for ever": {Past{}, []scene{{found: Found{Seeded: true, Met: true}, members: with(held), fetch: complete}}, "0s starting, 5s starting+facts"},
	}.check(t)
}

func TestEachWaitNamesItsLengthAndItsCure(t *testing.T) {
	for _, tt := range []struct {
		past         Past
		scene        scene
		length, cure string
	}{
		{Past{}, scene{found: Found{Seeded: true}}, "no time limit", "start a seed"},
		{Past{}, scene{found: Found{Lookup: NameAbsent}}, "no time limit", "hearsay bootstrap"},
		{Past{}, scene{found: Found{Seeded: true, Met: true, Silent: true}, members: with(fresh)}, "up to 30s", "start a seed"},
		{Past{}, scene{found: Found{Listed: true, Remote: true}}, "15s after", "hearsay bootstrap"},
		{Past{}, scene{refused: true}, "no time limit", "ring key"},
		{wasLoaded, scene{found: Found{Missing: true}}, "up to 30s", "hearsay force-leave"},
		{wasLoaded, scene{found: Found{Seeded: true}}, "no time limit", "start a seed"},
		{Past{Saved: wasLoaded.Saved, Peers: PeersLeft}, scene{found: Found{Seeded: true}}, "up to 30s", "start a seed"},
		{Past{Saved: wasLoaded.Saved, Peers: PeersLeft, MayBeOutdated: true, NeedsWitness: true}, scene{}, "an hour", "hearsay bootstrap"},
	} {
		text := New(0, [16]byte{'z'}, tt.past).Step(0, tt.scene.sight(0, [16]byte{})).Err.Error()
		if !strings.Contains(text, tt.length) || !strings.Contains(text, tt.cure) {
			t.Errorf("%q lacks %q or %q", text, tt.length, tt.cure)
		}
	}
}
