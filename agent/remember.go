package agent

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/problem"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/internal/disk/datadir"
	"github.com/hearsay-gossip/hearsay/internal/frontend/placement"
)

// nodeMeta reads NodeMeta. Its limits are those within which the catalog shows metadata.
func (c *Config) nodeMeta() (map[string][]byte, error) {
	meta := make(map[string][]byte)
	for _, pair := range c.NodeMeta {
		key, value, isPair := strings.Cut(pair, "=")
		switch {
		case !isPair || key == "" || key != strings.TrimSpace(key):
			return nil, fmt.Errorf("node-meta %.200q: want KEY=VALUE", pair)
		case key == "zone" || services.IsReserved(key):
			return nil, fmt.Errorf("node-meta %.200q: the keys zone, hearsay/… and shard/… belong to the agent; zone is a setting of its own", key)
		case len(key) > services.MetaKeyMax || len(value) > services.MetaValueMax:
			return nil, fmt.Errorf("node-meta %.200q: a key has at most %d bytes, and a value %d", key, services.MetaKeyMax, services.MetaValueMax)
		}
		meta[key] = []byte(value)
	}
	return meta, nil
}

// setsMeta reports whether NodeMeta has a key.
func (c *Config) setsMeta(key string) bool {
	return slices.ContainsFunc(c.NodeMeta, func(pair string) bool {
		set, _, _ := strings.Cut(pair, "=")
		return set == key
	})
}

// published returns the metadata that the node publishes at its start: the saved metadata, that of its
// settings and the version of the agent. If there are saved services, the catalog publishes the version after them, because
// other members take it for the sign that they have all services of the new run.
func (a *Agent) published(kept datadir.State) map[string][]byte {
	meta := make(map[string][]byte, len(kept.Facts))
	for _, f := range kept.Facts {
		if f.Key == "zone" && a.cfg.Zone != "" {
			continue // the configuration is newer
		}
		if !catalog.OwnsKey(f.Key) { // the catalogue publishes its own
			meta[f.Key] = f.Value
		}
	}
	configured, _ := a.cfg.nodeMeta() // it is valid
	maps.Copy(meta, configured)
	if a.cfg.OffRing {
		meta[placement.OffRingKey] = []byte("1")
	}
	if len(a.disk.registered) == 0 {
		meta[catalog.VersionKey] = []byte(a.build.Version)
	}
	return meta
}

// keepsMeta reports whether a key of the node's metadata is saved. Those of the catalog are saved as
// services, and the problems are true only of this run. So are the settings.
func (a *Agent) keepsMeta(key string) bool {
	return !catalog.OwnsKey(key) && key != problem.Key && !a.cfg.setsMeta(key) && key != problem.KeyFileKey
}
