package agent

import (
	"cmp"
	"slices"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/agent/catalog"
	"github.com/hearsay-gossip/hearsay/agent/state"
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

// published returns the metadata that the node publishes at its start: the saved metadata, and the
// version of the agent.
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
