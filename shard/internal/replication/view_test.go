package replication

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/shard/internal/place"
)

// membersOf gives some members the runs 1, 2 and so on, and returns what the first one knows.
func membersOf(all ...place.Status) Members {
	m := Members{Statuses: map[uint64]place.Status{}}
	for i, status := range all {
		status.Run = uint64(i + 1)
		m.Statuses[status.Run] = status
	}
	m.Self = m.Statuses[1]
	return m
}

// A cache may drop its keys, so no member may take another's map for one.
func TestAMapIsACacheOnlyIfAllMembersSaySo(t *testing.T) {
	for dissenter := range 5 { // the last is nobody
		var all []place.Status
		for i := range 4 {
			all = append(all, place.Status{Cache: i != dissenter})
		}
		m := membersOf(all[:2]...)
		m.Absent = all[2:]
		if got := NewView(nil, m).IsCache; got != (dissenter == len(all)) {
			t.Errorf("if all but the member %d have a cache, the map is one: %t", dissenter, got)
		}
	}
}

func TestAViewFindsTheExceptionsToTheRuleOfTwoDisks(t *testing.T) {
	serving, inMemory := place.Status{Disk: 1, Phase: place.Serving}, place.Status{Phase: place.Serving}
	joining, stopping := place.Status{Disk: 1, Phase: place.Copying}, place.Status{Disk: 1, Phase: place.Draining}
	namesNoPeer := place.Status{Disk: 1, Phase: place.Serving, NamesNoPeer: true}
	for name, c := range map[string]struct {
		Members
		isPair, hasSuccessor, mayRestartAlone bool
	}{
		"two disks":                      {Members: membersOf(serving, serving), isPair: true},
		"three disks":                    {Members: membersOf(serving, serving, serving)},
		"a disk and a member in memory":  {Members: membersOf(serving, inMemory)},
		"it stops, and another serves":   {Members: membersOf(stopping, serving), isPair: true, hasSuccessor: true},
		"it stops, and another joins":    {Members: membersOf(stopping, joining)},
		"it stops, and has the one disk": {Members: membersOf(stopping, inMemory)},
		"a disk names no other":          {Members: membersOf(serving, namesNoPeer), isPair: true, mayRestartAlone: true},
		"that disk is the only one":      {Members: membersOf(inMemory, namesNoPeer)},
	} {
		v := NewView(nil, c.Members)
		if v.isPair != c.isPair || v.hasSuccessor != c.hasSuccessor || (v.mayRestartAlone != nil) != c.mayRestartAlone {
			t.Errorf("%s: a pair: %t, a successor: %t, may restart alone: %+v", name, v.isPair, v.hasSuccessor, v.mayRestartAlone)
		}
		if next := NewView(v, membersOf(c.Self)); next.hasSuccessor != c.hasSuccessor {
			t.Errorf("%s: once the others are gone, it has a successor: %t", name, next.hasSuccessor)
		}
	}
}
