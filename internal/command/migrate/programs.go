package migrate

import (
	"bytes"
	"context"
	"fmt"
	"regexp"
	"slices"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// Consul does not say who its clients are, and most hold a session only for moments, as RabbitMQ does while it
// first starts. But they leave traces in the keys.

// casKeys matches the default keys of programs that use compare-and-set, which leaves no trace of its own.
var casKeys = []struct {
	program string
	key     *regexp.Regexp
}{
	{"Cortex, Loki, Mimir or Tempo", regexp.MustCompile(`^collectors/(ring|distributor|compactor|scheduler|store-gateway)$|^ha-tracker/`)},
	{"rqlite", regexp.MustCompile(`^rqlite/(.+/)?leader$`)},
}

// casProgram returns the program that writes a key by compare-and-set, or "" if none is known to.
func casProgram(k *api.KVPair) string {
	for _, known := range casKeys {
		if known.key.MatchString(k.Key) {
			return known.program
		}
	}
	if bytes.Contains(k.Value, []byte(`"terraform_version"`)) && bytes.Contains(k.Value, []byte(`"lineage"`)) {
		return "Terraform's state"
	}
	return ""
}

// programs names the programs that would fail with hearsay, or need another setting.
func (s *survey) programs(ctx context.Context) {
	keys := look[[]api.KVPair](ctx, s, "kv/?recurse")
	written := make(map[uint64]int)
	for _, k := range keys {
		written[k.ModifyIndex]++
	}
	var locked, compared, together []string
	for _, k := range keys {
		switch program := casProgram(&k); {
		case k.LockIndex > 0: // it has been acquired
			locked = append(locked, fmt.Sprintf("%.60q", k.Key))
		case program != "":
			compared = append(compared, fmt.Sprintf("%.60q (%s)", k.Key, program))
		case written[k.ModifyIndex] > 1: // only the keys of one transaction share it
			together = append(together, fmt.Sprintf("%.60q", k.Key))
		}
	}
	const advice = "Move their writers to another store, or keep Consul for them. Delete the keys that are no longer used."
	addAny(&s.Blocks, "Keys that have been locked", locked, advice)
	addAny(&s.Blocks, "Keys that are written by compare-and-set", compared, advice)
	addAny(&s.Blocks, "Keys that were last written in a transaction", together, "hearsay has none: have their writers put one key at a time.")

	if s.self.Config.Server { // these concern the whole datacenter, so not every host repeats them
		add(&s.Differs, "No agent is a server: tools for Raft, snapshots and Consul's web UI get status 501, and Datadog's check needs single_node_install on one host.")
		add(&s.Differs, "Instances of a dead node are left out, not critical. If alerts wait for that, as with consul_exporter, give the services the meta hearsay-keep = true.")
	}
	config := &s.self.DebugConfig
	for _, host := range hostsOf(slices.Concat(config.HTTPAddrs, config.HTTPSAddrs)) {
		if !host.IsLoopback() {
			add(&s.Differs, "If clients call this agent by a name with a dot, such as host.docker.internal, add it to http-hosts, or they get status 421.")
			break
		}
	}
}
