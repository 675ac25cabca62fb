package mapstatus

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/internal/frontend/sharding"
	"github.com/hearsay-gossip/hearsay/member"
)

// A restarted holder has no member status until it has read its files and its node is ready. Meanwhile it looks like a member that no longer
// wants the map, which must not keep the map from being settled. So the reader asks such a member what its settings say.

const (
	// sharesTopic is the topic on which an agent answers an empty request with its shares, as JSON.
	sharesTopic = "hearsay/maps/shares"
	// sharesAtOnce is how many such requests an agent answers at once.
	sharesAtOnce = 4
	// openingMax is for how long after its start a member that cannot tell, such as a program, counts as opening its maps. The other
	// holders keep its place for as long.
	openingMax = 5 * time.Minute
)

// Share is a map in the settings of an agent.
type Share struct {
	Name  string
	Cache bool
}

// Answer tells other agents which maps this one holds or is opening, until ctx ends.
func (r Reader) Answer(ctx context.Context) {
	door.Inside.HandleMethod(door.WithoutDebt(ctx), r.Node, sharesTopic, sharesAtOnce, func(context.Context, hearsay.Question) ([]byte, error) {
		failed := r.notHeld()
		return json.Marshal(slices.DeleteFunc(slices.Clone(r.Shares), func(s Share) bool { return failed[s.Name] != "" }))
	})
}

// addOpening adds the other members that are opening the maps whose names wanted accepts. The holders must have answered.
func (r Reader) addOpening(ctx context.Context, all map[string][]holder, wanted func(name string) bool) {
	var mu sync.Mutex
	var asking sync.WaitGroup
	for id, expected := range r.unopened(all, wanted) {
		asking.Go(func() {
			var shares []Share
			err := r.request(ctx, id, sharesTopic, nil, &shares)
			mu.Lock()
			defer mu.Unlock()
			for name, h := range expected {
				i := slices.IndexFunc(shares, func(s Share) bool { return s.Name == name })
				if i >= 0 {
					h.published = sharding.MemberStatus{Agent: true, Cache: shares[i].Cache}
				}
				mayBeOpening := err != nil && time.Since(startOf(&h.Member)) < openingMax
				if i >= 0 || mayBeOpening {
					all[name] = append(all[name], h)
				}
			}
		})
	}
	asking.Wait()
}

// startOf returns when a member has started, by its own clock.
func startOf(m *hearsay.Member) time.Time {
	return time.Unix(0, 0).Add(time.Duration(m.Epoch) * member.EpochResolution)
}

// unopened returns the other live members that have files of maps, and have neither opened nor closed those since they started. Each
// has a holder for each such map, by the name of the map.
func (r Reader) unopened(all map[string][]holder, wanted func(name string) bool) map[member.NodeID]map[string]holder {
	found := map[member.NodeID]map[string]holder{}
	consider := func(name string, id member.NodeID, isAgent bool) {
		if !wanted(name) || slices.ContainsFunc(all[name], func(h holder) bool { return h.ID == id }) {
			return
		}
		m, listed := r.Node.LookupID(id)
		if !listed || !m.Live() || m.Self || r.hasClosed(&m, name) {
			return
		}
		if found[id] == nil {
			found[id] = map[string]holder{}
		}
		found[id][name] = holder{Member: m, published: sharding.MemberStatus{Agent: isAgent}, isOpening: true}
	}
	for name, holders := range all { // these also know a member that has no keys
		for s := range statuses(holders) {
			for _, absent := range s.Absent {
				consider(name, absent.ID, false)
			}
		}
	}
	for fact := range door.ShardFacts(r.Node).All() { // these are all that is left after a stop of all holders
		var held sharding.HolderFact
		if json.Unmarshal([]byte(fact.Value), &held) == nil && held.Disk != 0 {
			consider(held.Map, held.ID, held.Agent)
		}
	}
	return found
}

// hasClosed reports whether a member has closed or removed a map since it started.
func (r Reader) hasClosed(m *hearsay.Member, name string) bool {
	var status sharding.MemberStatus
	text := r.Node.MetaOf(m.ID)[sharding.KeyPrefix+name]
	return json.Unmarshal(text, &status) == nil && status.Epoch >= m.Epoch && status.Phase == sharding.Gone
}
