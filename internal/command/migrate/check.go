package migrate

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
	"github.com/hearsay-gossip/hearsay/internal/command/cmdline"
	"github.com/hearsay-gossip/hearsay/member"
)

// Report says what a move from Consul would bring. Each finding is one line of text.
type Report struct {
	Version    string   `json:"consul_version"`
	Node       string   `json:"node"`
	Datacenter string   `json:"datacenter"`
	Works      []string `json:"works"`
	Differs    []string `json:"differs"`
	Blocks     []string `json:"blocks"`
	// Unchecked is what could not be read, and so may hide more that blocks the move.
	Unchecked []string `json:"unchecked"`
	// EtcdPrefixes is the proposed setting etcd-prefixes. It covers the keys that are known to need consensus.
	EtcdPrefixes []string `json:"etcd_prefixes,omitempty"`
	// Settings is a configuration file for hearsay agent on this host.
	Settings string `json:"settings"`
	// DefaultToken is the secret for the file that Settings names, if Consul's agent has a default token.
	DefaultToken string `json:"-"`
}

// Options are those of [Check].
type Options struct {
	// ConfigDir has Consul's configuration files; empty: they are not read.
	ConfigDir string
	// TokenFile is the name of the file for the default token, beside the settings.
	TokenFile string
	// WriteNetworks are the networks that write without a token. Nil: the operator has not said; empty: none do.
	WriteNetworks []string
}

// survey makes a report.
type survey struct {
	Report
	from  *Consul
	self  *self
	local cmdline.Agent // how commands on this host reach the agent of the settings
	Options
}

func add(list *[]string, format string, args ...any) {
	*list = append(*list, fmt.Sprintf(format, args...))
}

// Check examines a running Consul and its configuration files. It fails only if the agent cannot be read at all.
func Check(ctx context.Context, from *Consul, o Options) (*Report, error) {
	me, err := get[self](ctx, from, "agent/self")
	if err != nil {
		return nil, err
	}
	if me.Config.NodeName == "" {
		return nil, fmt.Errorf("%s does not respond like an agent of Consul", from.address)
	}
	s := &survey{from: from, self: &me, Options: o, Report: Report{
		Version: me.Config.Version, Node: me.Config.NodeName, Datacenter: me.Config.Datacenter,
		Works: []string{}, Differs: []string{}, Blocks: []string{}, Unchecked: []string{},
	}}
	folder := s.folder(o.ConfigDir)
	s.agent(ctx, folder)
	s.catalog(ctx)
	s.keys(ctx)
	s.consensus(ctx)
	s.programs(ctx)
	s.access(ctx)
	s.Settings = s.settings(ctx, folder) + s.etcdSettings()
	s.watches(folder)
	return &s.Report, ctx.Err()
}

// look reads a path, and notes if that fails. What a release of Consul lacks is empty.
func look[T any](ctx context.Context, s *survey, path string) T {
	out, err := get[T](ctx, s.from, path)
	if err != nil && !hasStatus(err, http.StatusNotFound) && !strings.Contains(err.Error(), "must be enabled") {
		add(&s.Unchecked, "%v", err)
	}
	return out
}

// listedMax is how many names a finding lists.
const listedMax = 10

// some lists the first names in alphabetical order, each once.
func some(names []string) string {
	return plaintext.Some(slices.Compact(slices.Sorted(slices.Values(names))), listedMax)
}

// addAny adds a finding if there are names: "what (2): a, b. Advice".
func addAny(list *[]string, what string, names []string, advice string) {
	if len(names) > 0 {
		add(list, "%s (%d): %s. %s", what, len(names), some(names), advice)
	}
}

// agent examines what was registered with this agent over HTTP, and its settings.
func (s *survey) agent(ctx context.Context, f *folder) {
	var registered, commands []string
	offered := look[map[string]service](ctx, s, "agent/services")
	for id, one := range offered {
		if !f.services[id] && !one.isProxy() {
			registered = append(registered, id)
		}
	}
	missing := slices.DeleteFunc(slices.Collect(maps.Keys(f.services)), func(id string) bool { return offered[id].ID != "" })
	addAny(&s.Differs, "Services in files that Consul does not offer", missing, "hearsay will offer them: remove them from the files, or reload Consul.")
	for id, k := range look[map[string]check](ctx, s, "agent/checks") {
		if k.Type == "script" && !f.checks[id] {
			commands = append(commands, id)
		}
	}
	addAny(&s.Works, "Services that applications have registered with this agent", registered, "hearsay mirror copies them until they register with hearsay.")
	addAny(&s.Blocks, "Checks that run commands and are in no file that was read", commands, "hearsay takes commands from files only: define them there.")
	config := &s.self.DebugConfig
	for _, setting := range []struct {
		set    bool
		effect string
	}{
		{config.TranslateWANAddrs, "translate_wan_addrs has no counterpart: clients always get the LAN address."},
		{config.EnableAgentTLSForChecks, "enable_agent_tls_for_checks: name the files in check-ca, check-cert and check-key."},
		{config.KVMaxValueSize > api.KVValueMax, "kv_max_value_size is raised: hearsay kv import leaves out values above 512 KiB, and lists them."},
	} {
		if setting.set {
			s.Differs = append(s.Differs, setting.effect)
		}
	}
	if more := len(config.Watches) - len(f.watches); more > 0 {
		add(&s.Blocks, "Watches that are in no file that was read (%d). Replace each by a command with --exec.", more)
	}
}

// catalog examines the nodes and services of the whole datacenter.
func (s *survey) catalog(ctx context.Context) {
	c, err := readCatalog(ctx, s.from)
	if err != nil {
		add(&s.Unchecked, "%v", err)
		return
	}
	var agents, external, misnamed, mesh, foreign, unfit []string
	names := make(map[string]bool)
	for _, n := range c.nodes {
		if c.isExternal(n.Node) {
			external = append(external, n.Node)
		} else if agents = append(agents, n.Node); member.Name(n.Node).Validate() != nil {
			misnamed = append(misnamed, n.Node)
		}
		offered, err := servicesOf(ctx, s.from, n.Node)
		if err != nil {
			add(&s.Unchecked, "%v", err)
			return
		}
		for _, one := range offered {
			if one.isProxy() || one.Connect.Native {
				mesh = append(mesh, one.Service)
			} else if one.Service != "consul" {
				names[one.Service] = true
			}
			if err := one.check(); err != nil {
				unfit = append(unfit, fmt.Sprintf("%s on %s (%v)", one.ID, n.Node, err))
			}
		}
		for _, k := range c.checks[n.Node] {
			if slices.Contains([]string{"docker", "h2ping", "os_service"}, k.Type) {
				foreign = append(foreign, fmt.Sprintf("%s on %s (%s)", k.CheckID, k.Node, k.Type))
			}
		}
	}
	addAny(&s.Works, "Nodes with an agent", agents, "Each needs an agent of hearsay; run this command on each.")
	addAny(&s.Works, "Services of the datacenter", slices.Collect(maps.Keys(names)), "Clients find them under the same names, over HTTP and DNS.")
	addAny(&s.Works, "External nodes", external, "hearsay migrate nodes copies them.")
	if slices.ContainsFunc(external, func(node string) bool { return len(c.checks[node]) > 0 }) {
		add(&s.Differs, "Checks of external nodes keep the status that is copied. consul-esm needs transactions on the catalog, and cannot update them: move them to a file of an agent.")
	}
	addAny(&s.Differs, "Nodes that need another name", misnamed, "A name has up to 128 of A-Z a-z 0-9 . _ -.")
	addAny(&s.Blocks, "Instances in the service mesh", mesh, "hearsay has no mesh.")
	addAny(&s.Blocks, "Instances above a limit of hearsay", unfit, "Change them in Consul.")
	addAny(&s.Blocks, "Checks of kinds that hearsay lacks", foreign, "Use http, tcp, grpc or a command.")
}

func (s *survey) keys(ctx context.Context) {
	keys := look[[]string](ctx, s, "kv/?keys")
	var unfit []string
	for _, key := range keys {
		if keyProblem(key) != "" {
			unfit = append(unfit, fmt.Sprintf("%.60q", key))
		}
	}
	if fit := len(keys) - len(unfit); fit > 0 {
		add(&s.Works, "Keys (%d). hearsay kv import copies them.", fit)
		add(&s.Differs, "Of two writes to a key the later one wins. Requests with cas get status 501 outside etcd-prefixes, and clients with a 32-bit ModifyIndex fail, such as Micronaut's; this command cannot see them all.")
	}
	addAny(&s.Blocks, "Keys above 512 bytes or with a zero byte", unfit, "hearsay kv import leaves them out: rename them.")
}

// consensus looks for the features that need servers.
func (s *survey) consensus(ctx context.Context) {
	type named struct{ ID, Name, Node, SourceName, DestinationName string }
	list := func(path string, name func(named) string) (names []string) {
		for _, n := range look[[]named](ctx, s, path) {
			names = append(names, name(n))
		}
		return names
	}
	plainly := func(n named) string { return cmp.Or(n.Name, n.ID) }
	addAny(&s.Blocks, "Sessions in use", list("session/list", func(n named) string { return fmt.Sprintf("%q on %s", plainly(n), n.Node) }),
		"hearsay serves sessions only from an etcd: set etcd and etcd-prefixes, or move their owners to another store.")
	addAny(&s.Blocks, "Intentions of the service mesh", list("connect/intentions", func(n named) string { return n.SourceName + " -> " + n.DestinationName }),
		"hearsay has no mesh.")
	addAny(&s.Blocks, "Peered clusters", list("peerings", plainly), "hearsay has no peering: connect them as datacenters, by gateways.")
	for _, places := range []string{"namespaces", "partitions"} {
		addAny(&s.Blocks, "Further "+places, slices.DeleteFunc(list(places, plainly), isDefault), "hearsay has only the default one, and copies nothing from the others.")
	}
	if s.self.DebugConfig.ACLsEnabled {
		addAny(&s.Blocks, "ACL auth methods", list("acl/auth-methods", plainly),
			"hearsay has no login: give these clients tokens. For Nomad, remove its workload identities for Consul, and give its clients a token in CONSUL_HTTP_TOKEN.")
	}
}

// access examines policies, tokens and prepared queries.
func (s *survey) access(ctx context.Context) {
	if r, err := ReadRecords(ctx, s.from); err != nil {
		add(&s.Unchecked, "%v", err)
	} else {
		s.Differs, s.Blocks = append(s.Differs, r.Differs...), append(s.Blocks, r.Blocks...)
		if r.Count() > 0 {
			add(&s.Works, "Policies (%d), roles (%d), tokens (%d) and prepared queries (%d). hearsay migrate records copies them.", r.Policies, r.Roles, r.Tokens, r.Queries)
		}
	}
	config := &s.self.DebugConfig
	if !config.ACLsEnabled {
		return
	}
	s.Differs = append(s.Differs, hiddenSecrets)
	if cmp.Or(config.ACLResolverSettings.ACLDefaultPolicy, config.ACLDefaultPolicy) == "allow" {
		add(&s.Blocks, "default_policy is allow. hearsay denies what no rule allows: give each token, and the anonymous one, a policy for all that it does.")
	}
	nobody := *s.from
	nobody.token, nobody.tokenFile = "", ""
	token, err := get[consulToken](ctx, &nobody, "acl/token/self")
	switch {
	case err != nil && !hasStatus(err, http.StatusForbidden):
		add(&s.Unchecked, "The default token: %v", err)
	case err == nil && token.AccessorID != acl.AnonymousToken:
		s.DefaultToken = token.SecretID
	}
}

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
	var locked, compared, together, all []string
	for _, k := range keys {
		switch program := casProgram(&k); {
		case k.LockIndex > 0: // it has been acquired
			locked = append(locked, fmt.Sprintf("%.60q", k.Key))
		case program != "":
			compared = append(compared, fmt.Sprintf("%.60q (%s)", k.Key, program))
		case written[k.ModifyIndex] > 1: // only the keys of one transaction share it
			together = append(together, fmt.Sprintf("%.60q", k.Key))
		default:
			continue
		}
		all = append(all, k.Key)
	}
	const advice = "Store them in an etcd with the settings etcd and etcd-prefixes, or move their writers to another store. Delete the keys that are no longer used."
	addAny(&s.Blocks, "Keys that have been locked", locked, advice)
	addAny(&s.Blocks, "Keys that are written by compare-and-set", compared, advice)
	addAny(&s.Blocks, "Keys that were last written in a transaction", together, "Transactions need the settings etcd and etcd-prefixes. Otherwise, have their writers put one key at a time.")
	s.proposePrefixes(all)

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
