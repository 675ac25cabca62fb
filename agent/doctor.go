package agent

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/doctor"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpaddr"
	"github.com/hearsay-gossip/hearsay/internal/base/errno"
	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
	"github.com/hearsay-gossip/hearsay/internal/base/secretfile"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/internal/node/hostaddr"
	"github.com/hearsay-gossip/hearsay/internal/node/resolve"
	"github.com/hearsay-gossip/hearsay/internal/node/trial"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport"
	"github.com/hearsay-gossip/hearsay/transport/udp"
)

// startDoctor makes the agent take part in the trials of hearsay doctor. node is the configuration
// with which its node was started.
func (a *Agent) startDoctor(node *hearsay.Config) {
	seeds := a.cfg.Seeds
	a.seeds.Store(&seeds)
	resolver := node.Resolver
	a.doctor = &doctor.Doctor{
		Node: withMissing{a.node}, Disk: doctor.NewDisk(a.cfg.DataDir), Try: a.trials(node),
		Seeds:         func(ctx context.Context) []doctor.Seed { return resolveSeeds(ctx, resolver, *a.seeds.Load(), false) },
		Problems:      func() []api.AgentProblem { return a.listProblems(true) },
		InMaintenance: a.inMaintenance(),
		Ready:         a.node.Ready,
		Ended:         a.endedProblems, Recheck: a.recheck, Etcd: a.examineEtcd, OldEtcd: a.oldEtcdVersions,
	}
	if a.keys != nil {
		a.doctor.Keys = a.keys.Status
	}
	a.doctor.Serve(a.ctx, &a.running)
}

// recheck returns why the next start would fail.
func (a *Agent) recheck() error {
	cfg, inForce := a.cfg, a.Reloaded()
	cfg.TokenFile, cfg.ACLDefaultTokenFile = inForce.TokenFile, inForce.ACLDefaultTokenFile
	return a.watches.files.Do("a check of the settings", func() error {
		files := []string{cfg.TokenFile, cfg.ACLDefaultTokenFile, cfg.ACLSecretsKeyFile, cfg.TLSCert, cfg.TLSKey, cfg.TLSClientCA}
		switch {
		case slices.ContainsFunc(files, secretfile.IsOneShot):
			return nil
		case a.reread != nil:
			return a.reread()
		}
		return ValidateFiles(cfg)
	})
}

// trials returns the function that tries a path with the agent's present ring.
func (a *Agent) trials(node *hearsay.Config) doctor.Try {
	if node.Transport != nil { // its addresses may mean something else on the real network
		return func(context.Context, netip.AddrPort, member.NodeID) trial.Result {
			return trial.Result{UDP: trial.Untried, TCP: trial.Untried}
		}
	}
	settings := trial.Config{Insecure: node.Insecure, StreamOnly: node.StreamOnly, From: boundTo(node.Bind).Addr()}
	return func(ctx context.Context, addr netip.AddrPort, want member.NodeID) trial.Result {
		c := settings
		c.Ring = a.ring
		if a.keys != nil {
			c.Ring = a.keys.Ring()
		}
		return c.Try(ctx, addr, want)
	}
}

// boundTo returns the port of a bind address, with the IP address if it has one.
func boundTo(bind string) netip.AddrPort {
	host, digits, _ := resolve.CutPort(bind)
	ip, _ := netip.ParseAddr(host)  // zero for all interfaces, and for a name
	port, _ := resolve.Port(digits) // Validate has checked it
	return netip.AddrPortFrom(ip.Unmap(), port)
}

// resolveSeeds resolves seeds, all at once. Unless commands is set, it leaves out seeds that run one:
// no HTTP request runs a command.
func resolveSeeds(ctx context.Context, r hearsay.Resolver, texts []string, commands bool) []doctor.Seed {
	if r == nil {
		r = resolve.System{Resolver: net.DefaultResolver}
	}
	seeds := make([]doctor.Seed, len(texts))
	var all sync.WaitGroup
	for i, text := range texts {
		all.Go(func() {
			seed, err := resolve.ParseSeed(text, hearsay.DefaultPort)
			if err != nil {
				seeds[i].Err = err
				return
			}
			if commands {
				seed = seed.Local()
			}
			found := resolve.Seeds(ctx, r, []resolve.Seed{seed})
			if !errors.Is(found.Errs[0], resolve.ErrNotLocal) {
				seeds[i] = doctor.Seed{Addrs: found.Addrs, Err: found.Errs[0]}
			}
		})
	}
	all.Wait()
	return seeds
}

// Diagnose finds out why an agent with a configuration cannot start or join. It tries its files, its
// data directory, its ports, and the paths to its seeds. It starts no node and takes no lock, so it
// can run beside the agent. It fails only if ctx ends.
func Diagnose(ctx context.Context, cfg Config) (api.Diagnosis, error) {
	findings := cannotStart(cfg.Validate(), "Correct the settings.")
	cfg, err := cfg.filled()
	if err != nil || len(findings) > 0 {
		return doctor.NewDiagnosis(findings, nil, []string{noTrials}), nil //nolint:nilerr // Validate has reported it
	}
	if disk := doctor.NewDisk(cfg.DataDir); disk != nil {
		result := disk.Try(ctx)
		findings = result.Findings(cfg.Name)
		if result.Code == api.ProblemDiskHung {
			cfg.DataDir = "" // a read would hang, too
		}
	}
	findings = append(findings, cannotStart(ValidateFiles(cfg), "Fix the file, or the setting that names it.")...)
	operator, err := cfg.ring()
	if err != nil {
		return doctor.NewDiagnosis(findings, nil, []string{noTrials}), ctx.Err()
	}
	findings = append(findings, cannotStart(cfg.findData(operator), "Fix the file, or its permissions.")...)
	ring, err := cfg.ringFiles().Load(operator)
	if err != nil {
		findings, ring = append(findings, cannotStart(err, "Fix the file, or remove it.")...), operator
	}
	findings = append(findings, cannotStart(cfg.ownsData(ring), "Restore the ring.key of that cluster, or use an empty data directory.")...)

	bound := boundTo(cfg.Bind)
	trials := trial.Config{Ring: ring, Insecure: cfg.Security == Insecure, StreamOnly: cfg.StreamOnly}
	if isLocal(bound.Addr()) {
		trials.From = bound.Addr()
	}
	runs, taken := cfg.tryPorts(ctx, trials)
	findings = append(findings, cannotStart(taken, "Stop what uses the port, or set another address.")...)
	joiner := doctor.Joiner{Name: cfg.Name, Try: trials.Try, Seeds: resolveSeeds(ctx, nil, cfg.Seeds, true), Own: func(addr netip.AddrPort) bool {
		everywhere := !bound.Addr().IsValid() || bound.Addr().IsUnspecified()
		return addr == bound || (everywhere && addr.Port() == bound.Port() && isLocal(addr.Addr()))
	}}
	joined := joiner.Diagnose(ctx)
	if runs {
		joined.Notes = append(joined.Notes, "An agent of this cluster is running at "+cfg.Bind+", so its other ports were not tried.")
	}
	return doctor.NewDiagnosis(append(findings, joined.Findings...), joined.Tried, joined.Notes), ctx.Err()
}

const noTrials = "The network was not tried, since that needs valid settings and the ring key."

// cannotStart returns a finding for each line of an error.
func cannotStart(err error, remedy string) (findings []api.Finding) {
	if err == nil {
		return nil
	}
	for line := range strings.Lines(err.Error()) {
		findings = append(findings, api.Finding{Code: api.FindingCannotStart, Cause: strings.TrimSpace(line), Remedy: remedy})
	}
	return findings
}

// ownsData returns an error if the data directory has the state of another cluster.
func (c *Config) ownsData(ring *seal.Ring) error {
	if c.DataDir == "" || !exists(c.DataDir) {
		return nil
	}
	cluster, err := snapshot.ClusterOf(snapshot.OS(), c.DataDir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err == nil && cluster != ring.Cluster():
		return fmt.Errorf("data directory %s belongs to cluster %s, and the ring key to %s", c.DataDir, seal.ClusterID(cluster), ring.Cluster())
	}
	return err
}

// tryPorts returns why the agent could not listen at its addresses. If the gossip address is in use, a
// trial shows whether an agent of this cluster runs there, which is no fault.
func (c *Config) tryPorts(ctx context.Context, trials trial.Config) (runs bool, err error) {
	var errs []error
	gossip, err := udp.Listen(ctx, c.Bind)
	switch {
	case err == nil:
		errs = append(errs, gossip.Close())
	case errno.Is(err, syscall.EADDRINUSE) && trials.Try(ctx, ownAddress(c.Bind), member.NodeID{}).TCP == "":
		return true, nil
	default:
		errs = append(errs, explainBind("gossip", c.Bind, err))
	}
	listen := func(which, addr string) {
		l, err := new(net.ListenConfig).Listen(ctx, "tcp", addr)
		if err != nil {
			errs = append(errs, explainBind(which, addr, err))
			return
		}
		errs = append(errs, l.Close())
	}
	for _, addr := range plaintext.List(c.HTTP) {
		if at, err := httpaddr.Parse(addr); err == nil && at.Scheme != httpaddr.Unix {
			listen("http", at.Place)
		}
	}
	if c.DNS != "" && c.DNS != NoDNS { // an agent does without the default address if that is taken
		listen("dns", c.DNS)
	}
	return false, errors.Join(errs...)
}

// ownAddress returns where this host reaches a node that listens at bind.
func ownAddress(bind string) netip.AddrPort {
	at, err := net.ResolveTCPAddr("tcp", bind)
	if err == nil && at.IP != nil && !at.IP.IsUnspecified() {
		return transport.Unmap(at.AddrPort())
	}
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), boundTo(bind).Port())
}

// isLocal reports whether an IP address is one of this host.
func isLocal(ip netip.Addr) bool { return ip.IsLoopback() || hostaddr.Has(ip.WithZone("")) }

// diagnosisFile, in the data directory, has a secret with which clients on this host may diagnose the
// agent without a token. Each start makes a new one, so it need not survive a power cut.
const diagnosisFile = "diagnosis.token"

// newDiagnosisSecret writes the file. Without a data directory the result is zero.
func (a *Agent) newDiagnosisSecret() (p doctor.Proof, err error) {
	if a.cfg.DataDir == "" {
		return p, nil
	}
	if p.File, err = filepath.Abs(filepath.Join(a.cfg.DataDir, diagnosisFile)); err != nil {
		return p, err
	}
	p.Secret = api.DiagnosisPrefix + rand.Text()
	a.disk.proof = p
	_ = a.disk.watch().Do("write "+p.File, a.disk.writeProof) // each probe of the disk tries again, and reports a failure
	return p, nil
}
