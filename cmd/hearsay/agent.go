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
	"github.com/hearsay-gossip/hearsay/internal/agent/configfile"
	"github.com/hearsay-gossip/hearsay/internal/agent/dns"
	"github.com/hearsay-gossip/hearsay/internal/agent/doctor"
	"github.com/hearsay-gossip/hearsay/internal/agent/memory"
	"github.com/hearsay-gossip/hearsay/internal/agent/reload"
	"github.com/hearsay-gossip/hearsay/internal/agent/setting"
	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
	"github.com/hearsay-gossip/hearsay/internal/base/secretfile"
)

// agentCmd has a flag for each setting.
type agentCmd struct {
	Config string `placeholder:"FILE" env:"HEARSAY_CONFIG" help:"Read settings from a TOML file; its keys are the names of these flags."`

	setting.Values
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
	return "To provide service discovery to Envoy over xDS, run hearsay-xds alongside the agent."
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

// config returns the configuration of the agent. Only the settings that need a conversion are named here.
func (c *agentCmd) config() (agent.Config, error) {
	cfg := setting.Config[agent.Config](&c.Values)
	cfg.Version = version()
	cfg.OffRing = true
	cfg.DataDir = dataDir(c.Data)
	cfg.Seeds = seeds(c.Join)
	cfg.NodeMeta = c.NodeMeta                                   // a value may have spaces
	cfg.CheckUpdateInterval = cmp.Or(c.CheckUpdateInterval, -1) // 0 would be the default
	cfg.DNSNoTruncate = !c.DNSTruncate
	cfg.QueryFallback = !c.StrictQueries
	cfg.LenientChecks = !c.StrictChecks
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
	} else {
		memory.WatchCgroup(os.DirFS("/"), cfg.Logger)
	}
	for _, name := range unknownVariables(t) {
		cfg.Logger.Warn("environment variable is not a setting", "name", name)
	}
	if err := c.checkData(); err != nil {
		return errors.Join(cfg.Validate(), err)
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
	} else if err := recordCrashes(cfg.DataDir); err != nil {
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
	settings := setting.ByName()
	for _, f := range now.Flags() {
		reloaded := settings[f.Name].Is(setting.Reloaded)
		if f.Name == "acl-default-token-file" && was["acl"] == string(agent.ACLOff) {
			reloaded = false
		}
		if !reloaded && was[f.Name] != settingOf(f) {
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
