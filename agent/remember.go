package agent

import (
	"cmp"
	"slices"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/agent/catalog"
	"github.com/hearsay-gossip/hearsay/agent/state"
	"github.com/hearsay-gossip/hearsay/internal/loading"
	"github.com/hearsay-gossip/hearsay/member"
)

// rejoinMax is how many remembered peers serve as seeds after a restart. A node tries five random
// seeds at a time. With this limit it tries the configured seeds within the first few attempts,
// even if all peers are gone.
const rejoinMax = 15

// seedsOf returns the addresses of the best remembered peers. A node that was
// made to leave does not return to them by itself.
func seedsOf(kept state.State) []string {
	if kept.Left {
		return nil
	}
	peers := slices.Clone(kept.Peers)
	slices.SortStableFunc(peers, func(a, b state.Peer) int { return cmp.Compare(a.State, b.State) })
	var seeds []string
	for _, p := range peers[:min(len(peers), rejoinMax)] {
		if p.State != member.Left && p.Addr.IsValid() && p.Addr.Port() != 0 {
			seeds = append(seeds, p.Addr.String())
		}
	}
	return seeds
}

// namesOf returns the names of the peers that a node expects after a restart: those that were live
// or, if it was cut off from all, the dead ones.
func namesOf(kept state.State) []string {
	if kept.Left {
		return nil
	}
	var live, dead []string
	for _, p := range kept.Peers {
		switch p.State {
		case member.Alive, member.Suspect:
			live = append(live, string(p.Name))
		case member.Dead:
			dead = append(dead, string(p.Name))
		}
	}
	if len(live) == 0 {
		return dead
	}
	return live
}

// published returns the metadata that the node publishes at its start: the saved metadata, the
// version of the agent, and that it is not loaded.
func (a *Agent) published(kept state.State) map[string][]byte {
	meta := make(map[string][]byte, len(kept.Facts))
	for _, f := range kept.Facts {
		if f.Key == "zone" && a.cfg.Zone != "" {
			continue // the configuration is newer
		}
		if !catalog.OwnsKey(f.Key) { // the catalogue publishes its own
			meta[f.Key] = f.Value
		}
	}
	meta[catalog.VersionKey] = []byte(a.build.Version)
	if len(a.cfg.Seeds) > 0 || len(seedsOf(kept)) > 0 { // no member must see the node before it is marked
		meta[loading.Key] = []byte(loading.Searching)
	}
	return meta
}

// changesState reports whether an event makes the saved state outdated.
func changesState(k hearsay.EventKind) bool {
	switch k {
	case hearsay.Paused, hearsay.HealthChanged, hearsay.SelfRefuted, hearsay.NameConflict, hearsay.NameResolved:
		return false
	}
	return true
}
