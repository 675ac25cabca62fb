package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/alecthomas/kong"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/agent/configfile"
	"github.com/hearsay-gossip/hearsay/agent/dns"
	"github.com/hearsay-gossip/hearsay/internal/agent/doctor"
	"github.com/hearsay-gossip/hearsay/internal/agent/memory"
	"github.com/hearsay-gossip/hearsay/internal/agent/reload"
	"github.com/hearsay-gossip/hearsay/internal/plaintext"
	"github.com/hearsay-gossip/hearsay/internal/secretfile"
)

// agentCmd has a flag for each setting; package configfile has the same names.
type agentCmd struct {
	Config string `placeholder:"FILE" env:"HEARSAY_CONFIG" help:"Read settings from a TOML file; its keys are the names of these flags."`

	Name       string   `placeholder:"N" env:"HEARSAY_NAME" help:"Name of the node (default: the name of the host)."`
	Bind       string   `placeholder:"HOST:PORT" env:"HEARSAY_BIND" help:"Address on which the node listens for gossip (default ${default_bind}; with --dev 127.0.0.1${default_bind})."`
	Advertise  string   `placeholder:"HOST[:PORT]" env:"HEARSAY_ADVERTISE" help:"Address at which other members reach the node, if that is not the one in --bind."`
	Join       []string `placeholder:"HOST:PORT" sep:"none" env:"HEARSAY_JOIN" help:"Seeds: members to join, as host:port, host, srv:NAME, or exec:COMMAND, which prints some. They are tried until one answers."`
	Network    string   `enum:"lan,wan,local" default:"lan" env:"HEARSAY_NETWORK" help:"How far apart the members are: ${enum}."`
	Zone       string   `placeholder:"NAME" env:"HEARSAY_ZONE" help:"Zone of the node: what may fail together with it, such as a rack or a datacenter."`
	NodeMeta   []string `placeholder:"KEY=VALUE" env:"HEARSAY_NODE_META" help:"Metadata of the node, set at each start."`
	PairWaits  bool     `env:"HEARSAY_PAIR_WAITS" help:"In a cluster of two nodes, wait half a minute before going on without the other."`
	StreamOnly bool     `env:"HEARSAY_STREAM_ONLY" help:"Use only TCP, for networks that block UDP."`
	MembersMax uint32   `placeholder:"N" env:"HEARSAY_MEMBERS_MAX" help:"Largest number of members to keep, including those that have left or died (default ${default_members_max})."`

	MaxMessageSize uint32 `aliases:"max-event-size" placeholder:"BYTES" env:"HEARSAY_MAX_MESSAGE_SIZE,HEARSAY_MAX_EVENT_SIZE" help:"Largest payload of a message (default ${default_max_message_size})."`

	Secret   string `placeholder:"DIR" env:"HEARSAY_SECRET" help:"Directory with ring.key, which hearsay init writes."`
	Data     string `placeholder:"DIR" env:"HEARSAY_DATA" help:"Directory for the node's key and state. Without it the agent is a new node after each start."`
	Dev      bool   `env:"HEARSAY_DEV" help:"Try hearsay on this host: use a publicly known key, and only loopback addresses."`
	Insecure bool   `env:"HEARSAY_INSECURE" help:"Send plaintext, which anybody on the network can read and forge."`

	DataOwner   string `placeholder:"NAME" env:"HEARSAY_DATA_OWNER" help:"Name of this installation. If --data has the data of another one, or of another cluster, use a subdirectory."`
	StrictReady bool   `env:"HEARSAY_STRICT_READY" help:"Never be ready without the cluster's data, even if the names of the seeds do not exist."`

	HTTP         string   `name:"http" placeholder:"HOST:PORT" env:"HEARSAY_HTTP" help:"Address of the HTTP interface: host:port, https://host:port, unix:///path, or several, separated by commas (default ${default_http})."`
	HTTPMode     string   `name:"http-socket-mode" placeholder:"MODE" env:"HEARSAY_HTTP_SOCKET_MODE" help:"Permissions of a Unix socket in --http (default ${default_http_socket_mode})."`
	HTTPHosts    []string `name:"http-hosts" placeholder:"NAME" env:"HEARSAY_HTTP_HOSTS" help:"Names of this host that URLs may use, besides localhost and IP addresses."`
	HTTPWriters  []string `name:"http-write-networks" placeholder:"CIDR" env:"HEARSAY_HTTP_WRITE_NETWORKS" help:"Networks whose clients may write without a token, such as those of containers."`
	HTTPConns    uint32   `name:"http-max-conns-per-client" placeholder:"N" env:"HEARSAY_HTTP_MAX_CONNS_PER_CLIENT" help:"Most connections, and so blocking queries, from one address of another host (default 1024)."`
	TLSCert      string   `name:"tls-cert" placeholder:"FILE" env:"HEARSAY_TLS_CERT" help:"Certificate for the https addresses in --http, with those of intermediate CAs."`
	TLSKey       string   `name:"tls-key" placeholder:"FILE" env:"HEARSAY_TLS_KEY" help:"Private key of that certificate (default: in the same file)."`
	TLSClientCA  string   `name:"tls-client-ca" placeholder:"FILE" env:"HEARSAY_TLS_CLIENT_CA" help:"Require client certificates at the https addresses, signed by a CA in this file."`
	TokenFile    string   `placeholder:"FILE" env:"HEARSAY_TOKEN_FILE" help:"File with the token that clients need for writes; with --acl, the management token."`
	RequireToken bool     `env:"HEARSAY_REQUIRE_TOKEN" help:"Require the token for reads as well."`
	Pprof        bool     `env:"HEARSAY_PPROF" help:"Serve profiles of this process below /debug/pprof/, to this host only."`

	ACL                 string `name:"acl" enum:"off,log,enforce" default:"off" env:"HEARSAY_ACL" help:"What to do with policies and tokens: ${enum}. With enforce, what no rule allows is denied."`
	ACLDefaultTokenFile string `name:"acl-default-token-file" placeholder:"FILE" env:"HEARSAY_ACL_DEFAULT_TOKEN_FILE" help:"File with the token for DNS and for requests without a token."`
	ACLSecretsKeyFile   string `name:"acl-secrets-key-file" placeholder:"FILE" env:"HEARSAY_ACL_SECRETS_KEY_FILE" help:"Store the secrets of tokens, encrypted with the key in this file, and show them to clients with acl:write."`
	AuditLog            string `placeholder:"FILE" env:"HEARSAY_AUDIT_LOG" help:"Where to record writes and refusals: a file, log, or off (default: log, unless --acl is off)."`

	Datacenter   string   `placeholder:"NAME" env:"HEARSAY_DATACENTER" help:"Name of the datacenter that this cluster is, the same on all its agents (default: each zone is reported as one)."`
	Primary      string   `name:"primary-datacenter" placeholder:"NAME" env:"HEARSAY_PRIMARY_DATACENTER" help:"Datacenter that owns policies and tokens, which the others copy (default: each has its own)."`
	Gateway      string   `placeholder:"HOST:PORT" env:"HEARSAY_GATEWAY" help:"Be a gateway: listen here for the gateways of other datacenters. --tls-cert must name gateway.NAME.consul."`
	Remote       []string `placeholder:"NAME=HOST:PORT" env:"HEARSAY_REMOTE" help:"A gateway of another datacenter; repeat it for each."`
	GatewayCA    string   `name:"gateway-ca" placeholder:"FILE" env:"HEARSAY_GATEWAY_CA" help:"CAs that sign the certificates of other gateways."`
	GatewayAllow []string `placeholder:"[NAME=]WHAT" env:"HEARSAY_GATEWAY_ALLOW" help:"What other datacenters, or one of them, may do besides reading the catalog: keys, writes."`

	StrictQueries bool `env:"HEARSAY_STRICT_QUERIES" help:"Answer NAME.query.consul only by a prepared query, as Consul does, and never by the service NAME."`

	DNS          string   `name:"dns" placeholder:"HOST:PORT" env:"HEARSAY_DNS" help:"Address of the DNS server, which resolves web.service.consul, or off (default ${default_dns})."`
	DNSDomain    string   `name:"dns-domain" placeholder:"DOMAIN" env:"HEARSAY_DNS_DOMAIN" help:"Another domain to answer for, besides consul."`
	DNSRecursors []string `name:"dns-recursors" placeholder:"HOST" env:"HEARSAY_DNS_RECURSORS" help:"DNS servers, each host or host:port, to ask for other domains and for the host names of services."`
	DNSTTLs      []string `name:"dns-ttls" placeholder:"SERVICE=DURATION" env:"HEARSAY_DNS_TTLS" help:"How long clients may cache answers about a service, such as web=10s, or *=5s for all."`
	DNSPassing   bool     `name:"dns-only-passing" env:"HEARSAY_DNS_ONLY_PASSING" help:"Leave instances with a warning out of answers about services."`
	DNSPacketMax int      `name:"dns-packet-max" placeholder:"BYTES" env:"HEARSAY_DNS_PACKET_MAX" help:"Largest answer over UDP, for clients that accept that much (default ${default_dns_packet_max})."`
	DNSTruncate  bool     `name:"dns-truncate" default:"true" env:"HEARSAY_DNS_TRUNCATE" help:"Set the flag TC in answers that have only some of the records (default true). Old musl behind dnsmasq needs false."`

	ServiceDir    string   `placeholder:"DIR" env:"HEARSAY_SERVICE_DIR" help:"Directory with definitions of services, in Consul's JSON or HCL."`
	ServiceGuard  bool     `env:"HEARSAY_SERVICE_GUARD" help:"While no instance of a service passes, offer those whose checks failed in the last ten minutes."`
	CheckCommands bool     `env:"HEARSAY_CHECK_COMMANDS" help:"Let checks that are defined in --service-dir run commands."`
	Redirects     bool     `name:"check-redirects" env:"HEARSAY_CHECK_REDIRECTS" help:"Let HTTP checks follow redirects, as in Consul."`
	CheckNetworks []string `placeholder:"CIDR" env:"HEARSAY_CHECK_NETWORKS" help:"Networks that checks may reach (default: all but link-local)."`
	CheckCA       string   `name:"check-ca" placeholder:"FILE" env:"HEARSAY_CHECK_CA" help:"CAs that checks over TLS trust, besides those of the system."`
	CheckCert     string   `placeholder:"FILE" env:"HEARSAY_CHECK_CERT" help:"Client certificate for checks over TLS."`
	CheckKey      string   `placeholder:"FILE" env:"HEARSAY_CHECK_KEY" help:"Private key of that certificate (default: in the same file)."`

	CheckUpdateInterval time.Duration `default:"5m" env:"HEARSAY_CHECK_UPDATE_INTERVAL" help:"How often a check's output reaches the catalog at most, while its status stays the same."`
	DiscardCheckOutput  bool          `env:"HEARSAY_DISCARD_CHECK_OUTPUT" help:"Keep the output of this agent's checks out of the catalog."`

	MaxStale     time.Duration `placeholder:"DURATION" env:"HEARSAY_MAX_STALE" help:"Refuse reads, DNS queries and tokens while the data of the agent is older than this, as in a partition (default: no limit)."`
	KVCopies     string        `name:"kv-copies" placeholder:"N" env:"HEARSAY_KV_COPIES" help:"How many members, or all, must have a KV write before its response; 1 responds at once (default: those that are alive, for about 1s at most)."`
	LeaveTimeout time.Duration `default:"5s" env:"HEARSAY_LEAVE_TIMEOUT" help:"How long the agent may take to leave the cluster when it stops."`
	ForgetDead   time.Duration `name:"forget-dead-after" default:"72h" env:"HEARSAY_FORGET_DEAD_AFTER" help:"How long a dead member counts before it is retired; at least 5m."`
	ListLeft     time.Duration `default:"24h" env:"HEARSAY_LIST_LEFT" help:"How long lists show members that have left or were replaced."`
	LogLevel     string        `enum:"debug,info,warn,error" default:"info" env:"HEARSAY_LOG_LEVEL" help:"Lowest level to log: ${enum}."`
	LogFormat    string        `enum:"text,json" default:"text" env:"HEARSAY_LOG_FORMAT" help:"Format of the log on standard error: ${enum}."`
}

// agentVars fill in the help of agentCmd.
var agentVars = map[string]string{
	"default_bind":             agent.DefaultBind,
	"default_members_max":      strconv.Itoa(hearsay.DefaultMembersMax),
	"default_max_message_size": strconv.Itoa(hearsay.DefaultMaxMessageSize),
	"default_http_socket_mode": fmt.Sprintf("%04o", agent.DefaultSocketMode),
	"default_dns":              agent.DefaultDNS,
	"default_dns_packet_max":   strconv.Itoa(dns.DatagramMax),
}

func (agentCmd) Help() string {
	return "To serve services to Envoy over xDS, run the program hearsay-xds beside the agent."
}

// BeforeResolve reads the configuration file, which is used for settings without a flag or
// variable.
func (c *agentCmd) BeforeResolve(ctx *kong.Context) error {
	path := ""
	for _, f := range ctx.Flags() {
		if f.Name == "config" {
			path, _ = ctx.FlagValue(f).(string)
		}
	}
	if path == "" {
		return nil
	}
	settings, err := configfile.Load(path)
	if err != nil {
		return err
	}
	findBeside(path, settings)
	ctx.AddResolver(kong.ResolverFunc(func(_ *kong.Context, _ *kong.Path, flag *kong.Flag) (any, error) {
		hasVariable := slices.ContainsFunc(flag.Envs, func(name string) bool { return os.Getenv(name) != "" })
		if value, ok := settings[flag.Name]; ok && !hasVariable {
			return value, nil
		}
		return nil, nil //nolint:nilnil // that is how a resolver passes
	}))
	return nil
}

// findBeside lets settings and their default token move together: if the relative path of that file leads nowhere
// from the working directory, it starts at the directory of the settings.
func findBeside(path string, settings map[string]string) {
	const key = "acl-default-token-file"
	if _, err := os.Stat(settings[key]); err != nil && filepath.IsLocal(settings[key]) {
		settings[key] = filepath.Join(filepath.Dir(path), settings[key])
	}
}

// list returns the elements of a list that was written with commas, spaces or line
// breaks, as in a Compose file.
func list(values []string) []string { return plaintext.List(strings.Join(values, ",")) }

func (c *agentCmd) config() (agent.Config, error) {
	cfg := agent.Config{
		Name: c.Name, Bind: c.Bind, Advertise: c.Advertise, Seeds: seeds(c.Join), Network: agent.Network(c.Network),
		Zone: c.Zone, PairWaits: c.PairWaits, StreamOnly: c.StreamOnly, MembersMax: int(c.MembersMax), MaxMessageSize: int(c.MaxMessageSize),
		SecretDir: c.Secret, DataDir: c.Data, DataOwner: c.DataOwner, StrictReady: c.StrictReady,
		HTTP: c.HTTP, HTTPHosts: list(c.HTTPHosts), HTTPMaxConnsPerClient: int(c.HTTPConns), TokenFile: c.TokenFile, RequireToken: c.RequireToken, Pprof: c.Pprof,
		TLSCert: c.TLSCert, TLSKey: c.TLSKey, TLSClientCA: c.TLSClientCA, CheckCA: c.CheckCA, CheckCert: c.CheckCert, CheckKey: c.CheckKey,
		ACL: agent.ACL(c.ACL), ACLDefaultTokenFile: c.ACLDefaultTokenFile, ACLSecretsKeyFile: c.ACLSecretsKeyFile, AuditLog: c.AuditLog,
		Datacenter: c.Datacenter, PrimaryDatacenter: c.Primary, Gateway: c.Gateway, Remotes: list(c.Remote), GatewayCA: c.GatewayCA, GatewayAllow: list(c.GatewayAllow),
		DNS: c.DNS, DNSDomain: c.DNSDomain, DNSRecursors: list(c.DNSRecursors), DNSTTLs: list(c.DNSTTLs), DNSPacketMax: c.DNSPacketMax,
		CheckUpdateInterval: cmp.Or(c.CheckUpdateInterval, -1), DiscardCheckOutput: c.DiscardCheckOutput, // 0 would be the default
		ServiceDir: c.ServiceDir, ServiceGuard: c.ServiceGuard, CheckCommands: c.CheckCommands, CheckNetworks: list(c.CheckNetworks),
		StrictQueries: c.StrictQueries, CheckRedirects: c.Redirects, MaxStale: c.MaxStale, KVCopies: c.KVCopies, LeaveTimeout: c.LeaveTimeout, ListLeft: c.ListLeft, Version: version(),
		ForgetDeadAfter: c.ForgetDead, NodeMeta: c.NodeMeta, HTTPWriteNetworks: list(c.HTTPWriters), DNSOnlyPassing: c.DNSPassing,
		DNSNoTruncate: !c.DNSTruncate,
	}
	var errBind, errAdvertise error
	cfg.Bind, errBind = expandAddress("bind", c.Bind)
	cfg.Advertise, errAdvertise = expandAddress("advertise", c.Advertise)
	if err := errors.Join(errBind, errAdvertise); err != nil {
		return cfg, err
	}
	if c.HTTPMode != "" {
		mode, err := strconv.ParseUint(c.HTTPMode, 8, 9)
		if err != nil || mode == 0 {
			return cfg, fmt.Errorf("%w: http-socket-mode %q: want permissions, such as 0660", agent.ErrConfig, c.HTTPMode)
		}
		cfg.HTTPSocketMode = fs.FileMode(mode)
	}
	switch {
	case c.Dev && c.Insecure:
		return cfg, fmt.Errorf("%w: dev and insecure cannot be used together", agent.ErrConfig)
	case c.Dev:
		cfg.Security = agent.Dev
	case c.Insecure:
		cfg.Security = agent.Insecure
	}
	return cfg, nil
}

func (c *agentCmd) Run(t *terminal, parsed *kong.Context) error {
	// Neither an early reload nor a log whose reader has gone may end the agent. Commands of checks would inherit
	// signal.Ignore.
	hangups := make(chan os.Signal, 1)
	if t.service != nil {
		hangups = t.service.reloads
	}
	signal.Notify(hangups, syscall.SIGHUP)
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	if os.Getenv("GOGC") == "" {
		paceCollector(gcPercentMin)
	}
	cfg, err := c.config()
	if err != nil {
		return err
	}
	var level slog.LevelVar
	cfg.Logger = c.logger(t, &level)
	if os.Getenv("GOMEMLIMIT") == "" {
		if limit := memory.FollowCgroup(os.DirFS("/"), cfg.Logger); limit != memory.Unlimited {
			cfg.Logger.Info("using the memory limit of the cgroup", "bytes", limit)
		}
	}
	for _, name := range unknownVariables(t) {
		cfg.Logger.Warn("environment variable is not a setting", "name", name)
	}
	if err := abortOnCrash(); err != nil {
		cfg.Logger.Warn("a crash will exit with code 2, as wrong settings do", "err", err)
	}
	manager, err := underSystemd()
	if err != nil {
		return err
	}
	manager.otherManager = t.service != nil
	var following sync.WaitGroup
	defer following.Wait()
	ended, end := context.WithCancel(context.Background())
	defer end()
	if t.service == nil {
		go hurry(ended, t)
	} else if err := recordCrashes(c.Data); err != nil {
		cfg.Logger.Info("a crash will leave no stack trace", "err", err)
	}
	var running atomic.Pointer[agent.Agent]
	var accepted atomic.Pointer[agentCmd]
	accepted.Store(c)
	// apply reloads the settings. If some need a restart, it also logs and returns why that restart would fail.
	apply := func() (err, restart error) {
		a := running.Load()
		if a == nil {
			return errors.New("the agent is not running yet"), nil
		}
		now, err := reread(t, parsed)
		if now != nil {
			accepted.Store(now)
		}
		needsRestart := now != nil && err != nil
		// A mistake in the settings must not keep a rotated audit log open, or a replaced token valid.
		err = errors.Join(err, accepted.Load().reload(a, &level, err != nil || isBlank(c.Config)))
		if needsRestart {
			if restart = now.checkBeside(c); restart != nil {
				cfg.Logger.Error("the agent would not start with these settings", "err", restart)
			}
		}
		return err, restart
	}
	cfg.OnReload = func() error { return errors.Join(apply()) }
	onHangup := func() error {
		err, _ := apply() // a reload by a signal fails whenever a restart is needed
		return err
	}
	ctx := doctor.WithRecheck(t.ctx, func() error { return c.recheck(t, parsed) })
	started := func(a *agent.Agent) {
		self := a.Node().Self()
		line := fmt.Sprintf("node %s  id %s  gossip %s  http %s  cluster %s",
			self.Name, self.ID, self.Addr, a.HTTPAddrs(), a.Cluster())
		if running.Swap(a) == nil {
			go reloadOn(ended, hangups, manager, onHangup, cfg.Logger)
			fmt.Fprintln(t.stdout, priority(t.stdout, slog.LevelInfo)+line)
			t.service.onStarted()
		} else if err := cfg.OnReload(); err != nil { // cfg lacks what earlier reloads have changed
			cfg.Logger.Warn("some settings were not reloaded", "err", err)
		}
		following.Go(func() { manager.follow(ended, t.ctx, a, line, cfg.Logger) })
	}
	for {
		if err := agent.Run(ctx, cfg, started); !errors.Is(err, agent.ErrRestart) {
			return manager.outcome(t.ctx, running.Load(), err, cfg.Logger)
		}
		inForce := running.Load().Reloaded() // the next run must not serve a single request without the token
		cfg.TokenFile, cfg.ACLDefaultTokenFile = inForce.TokenFile, inForce.ACLDefaultTokenFile
	}
}

// echo is how soon a second signal must come to be ignored as a copy of the first: some wrappers
// signal a process and then its group.
const echo = 500 * time.Millisecond

// hurry ends the process at the second signal. The first signal cancels t.ctx, which makes the
// agent begin to leave.
func hurry(ended context.Context, t *terminal) {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	defer signal.Stop(signals)
	var first time.Time
	for first.IsZero() || time.Since(first) < echo {
		select {
		case <-signals:
			if first.IsZero() {
				first = time.Now()
				continue
			}
		case <-ended.Done():
			return
		}
	}
	fmt.Fprintln(t.stderr, "hearsay: second signal: stopped without waiting until the node has left the cluster")
	os.Exit(exitFailed)
}

// reloadOn calls reload at each SIGHUP, until ctx ends.
func reloadOn(ctx context.Context, hangups chan os.Signal, manager *systemd, reload func() error, log *slog.Logger) {
	defer signal.Stop(hangups)
	for {
		select {
		case <-ctx.Done():
			return
		case <-hangups:
			if err := manager.during(reload); err != nil {
				log.Warn("some settings were not reloaded", "err", err)
				continue
			}
			log.Info("reloaded: log level, token, seeds, services")
		}
	}
}

// reread reads flags, environment and file once more. If some changes need a restart, it returns
// the settings and a [reload.Warning].
func reread(t *terminal, started *kong.Context) (*agentCmd, error) {
	var cli commands
	parser, err := newParser(&cli, t, func(int) {})
	if err != nil {
		return nil, err
	}
	now, err := parser.Parse(t.args)
	if err != nil {
		return nil, err
	}
	if names := needRestart(started, now); len(names) > 0 {
		err = reload.Warning{Err: errors.New("restart the agent to change " + strings.Join(names, ", "))}
	}
	return &cli.Agent, err
}

// recheck returns why the agent would not start with its settings as they are now.
func (c *agentCmd) recheck(t *terminal, started *kong.Context) error {
	if secretfile.IsOneShot(c.Config) {
		return nil
	}
	now, err := reread(t, started)
	if now == nil {
		return err
	}
	return now.checkAgain()
}

// isBlank reports whether a file has no setting, as a template that has failed leaves it.
func isBlank(path string) bool {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return false
	}
	settings, err := configfile.Load(path)
	return err == nil && len(settings) == 0
}

func (c *agentCmd) reload(a *agent.Agent, level *slog.LevelVar, incomplete bool) error {
	return errors.Join(
		level.UnmarshalText([]byte(c.LogLevel)),
		a.Reload(agent.Reload{Seeds: seeds(c.Join), TokenFile: c.TokenFile, ACLDefaultTokenFile: c.ACLDefaultTokenFile, Incomplete: incomplete}),
	)
}

// needRestart returns the names of the settings that have another value now, and that a reload does not apply.
func needRestart(started, now *kong.Context) (names []string) {
	was := make(map[string]string)
	for _, f := range started.Flags() {
		was[f.Name] = settingOf(f)
	}
	reloaded := map[string]bool{"log-level": true, "join": true, "token-file": true, "acl-default-token-file": was["acl"] != string(agent.ACLOff)}
	for _, f := range now.Flags() {
		if !reloaded[f.Name] && was[f.Name] != settingOf(f) {
			names = append(names, f.Name)
		}
	}
	return names
}

func settingOf(f *kong.Flag) string { return fmt.Sprint(f.Target.Interface()) }

// logger returns the logger on standard error.
func (c *agentCmd) logger(t *terminal, level *slog.LevelVar) *slog.Logger {
	if err := level.UnmarshalText([]byte(strings.ToUpper(c.LogLevel))); err != nil {
		level.Set(slog.LevelInfo) // kong has checked it
	}
	opts := &slog.HandlerOptions{Level: level}
	if c.LogFormat == "json" {
		return slog.New(withPriorities(t.stderr, slog.NewJSONHandler, opts))
	}
	return slog.New(withPriorities(t.stderr, slog.NewTextHandler, opts))
}
