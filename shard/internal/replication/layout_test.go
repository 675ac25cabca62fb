package replication_test

import (
	"slices"
	"sync"

	"github.com/hearsay-gossip/hearsay/shard/internal/place"
)

// A layout costs as much as a hundred events, since it needs a hash ring. The worlds therefore share the layouts that they have
// computed, in a form that has the first byte of each member's ID in place of its run.

// machinesMax is how many machines a world may have. Their names are the first letters of the alphabet.
const machinesMax = 5

// layoutKey is all that the homes of a shard depend on.
type layoutKey struct {
	copies  int
	members [machinesMax]struct {
		zone                    string
		phase                   place.Phase
		health                  place.Health
		hasDisk, isShort, keeps bool
	}
}

var layouts sync.Map // of *place.Layout, by layoutKey

// layoutOf returns the layout of a map with one shard.
func layoutOf(members place.Members, copies int) *place.Layout {
	key, runs, sum := layoutKey{copies: copies}, [machinesMax]uint64{}, uint64(0)
	for run, status := range members.Statuses {
		m := &key.members[status.ID[0]-'a']
		m.health, m.isShort, m.keeps = status.Health, status.Short, status.Keeps
		runs[status.ID[0]-'a'] = run
		if status.Keeps {
			m.zone = status.Zone
		}
		if status.Phase.Serves() || status.Phase.WillServe() {
			m.zone, m.phase, m.hasDisk = status.Zone, status.Phase, status.Disk != 0
			sum += run << 32
		}
	}
	shared := sharedLayout(key, members)
	homes := slices.Clone(shared.Homes[0])
	for i := range homes {
		homes[i].Run = runs[homes[i].Run-'a']
	}
	return &place.Layout{Members: members, Homes: [][]place.Home{homes}, Sum: shared.Sum + sum, Resting: shared.Resting}
}

func sharedLayout(key layoutKey, members place.Members) *place.Layout {
	if l, isKnown := layouts.Load(key); isKnown {
		return l.(*place.Layout)
	}
	statuses := map[uint64]place.Status{}
	for _, status := range members.Statuses {
		status.Run = uint64(status.ID[0])
		statuses[status.Run] = status
	}
	full := ringOfAll[key.copies]().With(place.Members{Statuses: statuses})
	l := &place.Layout{Homes: full.Homes, Sum: full.Sum, Resting: full.Resting} // without its ring
	layouts.Store(key, l)
	return l
}

// ringOfAll has a layout for each number of copies whose ring has the tokens of all machines. Other rings are made from it quickly.
var ringOfAll = map[int]func() *place.Layout{2: layoutOfAll(2), 3: layoutOfAll(3)}

func layoutOfAll(copies int) func() *place.Layout {
	return sync.OnceValue(func() *place.Layout {
		statuses := map[uint64]place.Status{}
		for i := range byte(machinesMax) {
			status := place.Status{Run: uint64('a' + i), Phase: place.Serving}
			status.ID[0] = 'a' + i
			statuses[status.Run] = status
		}
		return place.New(1, copies).With(place.Members{Statuses: statuses})
	})
}
