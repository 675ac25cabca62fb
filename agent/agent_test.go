package agent

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/lab/ports"
	"github.com/hearsay-gossip/hearsay/internal/lab/tempdir"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/seal"
)

func TestMain(m *testing.M) {
	tempdir.UseDisk()
	goleak.VerifyTestMain(m)
}

// secret returns a directory with a new ring.
func secret(t *testing.T) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "secret")
	if _, err := Init(dir); err != nil {
		t.Fatal(err)
	}
	return dir
}

// config returns an agent on free ports of the loopback interface.
func config(name, secret string) Config {
	return Config{
		Name: name, Bind: "127.0.0.1:0", HTTP: "127.0.0.1:0", SecretDir: secret, Network: Local,
		Logger: slog.New(slog.DiscardHandler),
	}
}

func start(t *testing.T, cfg Config) *Agent {
	t.Helper()
	a, err := Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { stop(t, a) })
	return a
}

func stop(t *testing.T, a *Agent) {
	t.Helper()
	if err := a.Close(); err != nil {
		t.Error(err)
	}
}

func gossipOf(a *Agent) string { return a.Node().Self().Addr.String() }

func clientOf(t *testing.T, a *Agent) *client.Client {
	t.Helper()
	c, err := client.New(a.HTTPAddr().String(), client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.CloseIdle)
	return c
}

// patience bounds each wait, so that a stuck test fails with an error that says what is
// missing.
const patience = time.Minute

// await waits until the members that an agent lists satisfy a condition. It checks the
// condition again after every event.
func await(t *testing.T, a *Agent, holds func([]api.Member) bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	c := clientOf(t, a)
	var members []api.Member
	for _, err := range c.Events(ctx) {
		if err == nil {
			members, err = c.Members(ctx)
		}
		if err != nil {
			t.Fatalf("waiting for another state of the members %+v: %v", members, err)
		}
		if holds(members) {
			return
		}
	}
}

// has returns the condition that a member is in a state.
func has(name, state string) func([]api.Member) bool {
	return func(all []api.Member) bool {
		return slices.ContainsFunc(all, func(m api.Member) bool { return m.Name == name && m.State == state })
	}
}

func TestRestartIsTheSameNode(t *testing.T) {
	cfg := config("a", secret(t))
	cfg.DataDir = filepath.Join(t.TempDir(), "data")
	a := start(t, cfg)
	c := clientOf(t, a)
	report, err := c.SetMeta(t.Context(), "zone", []byte("eu"))
	if err != nil || !report.Durable {
		t.Fatalf("write: %+v, %v", report, err)
	}
	before := a.Node().Self()
	stop(t, a)

	a = start(t, cfg)
	after := a.Node().Self()
	if after.ID != before.ID || after.Epoch <= before.Epoch {
		t.Errorf("restarted as %v epoch %d, was %v epoch %d", after.ID, after.Epoch, before.ID, before.Epoch)
	}
	if value, err := clientOf(t, a).MetaValue(t.Context(), "zone"); err != nil || string(value) != "eu" {
		t.Errorf("zone is %q, %v", value, err)
	}
}

// A node that has left publishes nothing more, but the agent must still save its metadata.
func TestOwnMetadataOutlivesEveryGoodbye(t *testing.T) {
	ends := map[string]func(*testing.T, *Agent, context.CancelFunc){
		"leave": func(t *testing.T, a *Agent, _ context.CancelFunc) {
			if _, err := clientOf(t, a).Leave(t.Context()); err != nil {
				t.Error(err)
			}
		},
		"signal": func(_ *testing.T, _ *Agent, end context.CancelFunc) { end() },
	}
	for name, end := range ends {
		t.Run(name, func(t *testing.T) {
			cfg := config("a", secret(t))
			cfg.DataDir = filepath.Join(t.TempDir(), "data")
			for round := range 3 { // the last start reads what two leaves have saved
				ctx, cancel := context.WithCancel(t.Context())
				started, ended := make(chan *Agent, 1), make(chan error, 1)
				go func() { ended <- Run(ctx, cfg, func(a *Agent) { started <- a }) }()
				a := <-started
				c := clientOf(t, a)
				if value, err := c.MetaValue(t.Context(), "role"); round > 0 && (err != nil || string(value) != "db") {
					t.Errorf("start %d finds role %q, %v", round, value, err)
				}
				if round == 0 {
					if report, err := c.SetMeta(t.Context(), "role", []byte("db")); err != nil || !report.Durable {
						t.Errorf("write: %+v, %v", report, err)
					}
				}
				end(t, a, cancel)
				if err := <-ended; err != nil {
					t.Error(err)
				}
				cancel()
			}
		})
	}
}

// A client that was disconnected while the agent restarted asks with its last index.
func TestIndexesGrowOverARestart(t *testing.T) {
	cfg := config("a", secret(t))
	cfg.DataDir = filepath.Join(t.TempDir(), "data")
	index := make(map[string]uint64)
	for round := range 3 {
		a := start(t, cfg)
		if round == 0 {
			if err := clientOf(t, a).Put(t.Context(), "key", []byte("1"), client.Terms{}); err != nil {
				t.Fatal(err)
			}
		}
		for _, path := range []string{"key", "none", "k?recurse", "none?recurse"} {
			resp, err := http.Get("http://" + a.HTTPAddr().String() + "/v1/kv/" + path) //nolint:noctx // bounded by the agent
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
			now, err := strconv.ParseUint(resp.Header.Get("X-Consul-Index"), 10, 64)
			if err != nil || now <= index[path] {
				t.Errorf("start %d: the index of %s is %d, %v, and was %d", round, path, now, err, index[path])
			}
			index[path] = now
		}
		http.DefaultClient.CloseIdleConnections()
		stop(t, a)
	}
}

// All agents stop at once, so the facts can only come back from their disks.
func TestSharedFactsSurviveTheWholeCluster(t *testing.T) {
	secretDir := secret(t)
	var agents []*Agent
	configs := []Config{config("a", secretDir), config("b", secretDir)}
	for i := range configs {
		configs[i].DataDir = filepath.Join(t.TempDir(), "data")
		if i > 0 {
			configs[i].Seeds = []string{gossipOf(agents[0])}
		}
		agents = append(agents, start(t, configs[i]))
	}
	a, b := agents[0].Node(), agents[1].Node()
	for _, key := range []string{"kept", "deleted"} {
		dot, err := a.Facts("").Put(t.Context(), key, "1")
		if err == nil {
			err = a.WaitReplicated(t.Context(), dot, 2)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if _, err := b.Facts("").Delete(t.Context(), "deleted"); err != nil {
		t.Fatal(err)
	}
	stop(t, agents[1]) // possibly before the other agent knows of the deletion
	stop(t, agents[0])

	b = start(t, configs[1]).Node()
	if f, found := b.Facts("").Get("kept"); !found || f.Value != "1" {
		t.Errorf("after a restart b has %+v, %v", f, found)
	}
	configs[0].Seeds = []string{b.Self().Addr.String()}
	a = start(t, configs[0]).Node()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for c := range a.Facts("").Watch(ctx, "deleted") { // the restart may have brought the key back
		if _, found := a.Facts("").Get("deleted"); !found && c.Kind != hearsay.ChangeResync {
			break
		}
	}
	if ctx.Err() != nil {
		t.Error("agent a never learned of the deletion")
	}
	if _, found := b.Facts("").Get("deleted"); found {
		t.Error("the deleted key is back")
	}
}

// A write with copies also waits for the disk, so the write survives a crash.
func TestAWriteThatWasWaitedForIsOnDisk(t *testing.T) {
	cfg := config("a", secret(t))
	cfg.DataDir = filepath.Join(t.TempDir(), "data")
	a := start(t, cfg)
	c, one := clientOf(t, a), client.Terms{Copies: 1, Wait: time.Minute}
	var writers sync.WaitGroup
	for i := range 20 {
		writers.Go(func() {
			if err := c.Put(t.Context(), "k"+strconv.Itoa(i), []byte("v"), one); err != nil {
				t.Error(err)
			}
		})
	}
	writers.Wait()
	if err := c.Delete(t.Context(), "k7", one); err != nil {
		t.Fatal(err)
	}
	left := filepath.Join(t.TempDir(), "left")
	if err := errors.Join(os.CopyFS(left, os.DirFS(cfg.DataDir)), os.Chmod(filepath.Join(left, "node.key"), 0o600)); err != nil {
		t.Fatal(err)
	}
	stop(t, a)
	cfg.DataDir = left
	keys, err := clientOf(t, start(t, cfg)).Keys(t.Context(), "")
	if err != nil || len(keys) != 19 || slices.Contains(keys, "k7") {
		t.Errorf("wrong keys after a crash: %q, %v", keys, err)
	}
}

// An agent that has seeds but has not reached any of them yet does not assume that it is the
// whole cluster.
func TestAllCopiesWaitForTheCluster(t *testing.T) {
	dir := secret(t)
	a := start(t, config("a", dir))
	cfg := config("b", dir)
	seed := gossipOf(a)
	stop(t, a)
	cfg.Seeds = []string{seed}
	c := clientOf(t, start(t, cfg))
	err := c.Put(t.Context(), "k", []byte("v"), client.Terms{Copies: -1, Wait: 100 * time.Millisecond})
	if !errors.Is(err, client.ErrCopies) {
		t.Errorf("without a cluster: %v", err)
	}
}

func TestWithoutDataEachStartIsANewNode(t *testing.T) {
	cfg := config("a", secret(t))
	a := start(t, cfg)
	before := a.Node().Self().ID
	report, err := clientOf(t, a).SetMeta(t.Context(), "zone", []byte("eu"))
	if err != nil || report.Durable || report.Problem != "" {
		t.Errorf("write: %+v, %v", report, err)
	}
	stop(t, a)
	if a = start(t, cfg); a.Node().Self().ID == before {
		t.Error("the node kept its identity")
	}
}

func TestRestartFindsItsPeersWithoutSeeds(t *testing.T) {
	dir := secret(t)
	a := start(t, config("a", dir))
	cfg := config("b", dir)
	cfg.DataDir = filepath.Join(t.TempDir(), "data")
	cfg.Seeds = []string{gossipOf(a)}
	b := start(t, cfg)
	await(t, b, has("a", "alive"))
	stop(t, b)
	cfg.Seeds = nil
	b = start(t, cfg)
	await(t, b, has("a", "alive"))
	if err := (surface{b}).Ready(); err != nil {
		t.Errorf("not ready: %v", err)
	}
}

func TestAnAgentWhoseGoodbyeWaitsIsUnreadyAndWithdrawsItsServices(t *testing.T) {
	dir := secret(t)
	a := start(t, config("a", dir))
	cfg := config("b", dir)
	cfg.Seeds = []string{gossipOf(a)}
	cfg.Network, cfg.PairWaits = WAN, true // b keeps waiting for a after a has stopped
	b := start(t, cfg)
	await(t, b, has("a", "alive"))
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := b.catalog.Register(catalog.Registration{Service: catalog.Service{Name: "checkout"}}, false); err != nil {
		t.Fatal(err)
	}
	isPublished := func() bool {
		for _, value := range b.node.Meta().All() {
			if strings.Contains(string(value), "checkout") {
				return true
			}
		}
		return false
	}
	pollUntil(ctx, t, isPublished)
	stop(t, a)
	put := func() error {
		_, err := b.node.Facts("").Put(t.Context(), "k", "v")
		return err
	}
	if err := put(); err != nil {
		t.Fatal(err)
	}
	var leave sync.WaitGroup
	leave.Go(func() { _, _ = b.leave(ctx) }) // it waits for a, which never takes the write
	pollUntil(ctx, t, func() bool { return put() != nil })
	if (surface{b}).Ready() == nil {
		t.Error("the agent is ready")
	}
	pollUntil(ctx, t, func() bool { return !isPublished() })
	if self := b.node.Self(); !self.Live() {
		t.Error("the service was published until the goodbye")
	}
	cancel()
	leave.Wait()
}

// An agent that crashes after a restart, before it has rejoined the cluster, must not lose the
// addresses of its peers.
func TestPeersAreKeptUntilTheClusterIsFound(t *testing.T) {
	dir := secret(t)
	a := start(t, config("a", dir))
	cfg := config("b", dir)
	cfg.DataDir = filepath.Join(t.TempDir(), "data")
	cfg.Seeds = []string{gossipOf(a)}
	b := start(t, cfg)
	await(t, b, has("a", "alive"))
	stop(t, b)
	stop(t, a)
	cfg.Seeds = nil
	b = start(t, cfg)
	if err := (surface{b}).Ready(); !errors.Is(err, hearsay.ErrAlone) || strings.Contains(err.Error(), "seed") {
		t.Errorf("ready although no peer is there: %v", err)
	}
	stop(t, b)
	b = start(t, cfg)
	if got := b.disk.opened.Kept.Peers; len(got) != 1 || got[0].Name != "a" {
		t.Errorf("remembered peers are %+v", got)
	}
}

func TestAnAgentThatWasMadeToLeaveStaysAway(t *testing.T) {
	dir := secret(t)
	a := start(t, config("a", dir))
	cfg := config("b", dir)
	cfg.DataDir = filepath.Join(t.TempDir(), "data")
	cfg.Seeds = []string{gossipOf(a)}
	b := start(t, cfg)
	await(t, b, has("a", "alive"))
	report, err := clientOf(t, b).Leave(t.Context())
	if err != nil || report != (api.LeaveReport{Asked: 1, Acked: 1}) {
		t.Errorf("leave: %+v, %v", report, err)
	}
	<-b.Done()
	if err := b.Err(); err != nil {
		t.Errorf("ended with %v", err)
	}
	await(t, a, has("b", "left"))
	stop(t, b)
	cfg.Seeds = nil
	b = start(t, cfg)
	if err := (surface{b}).Ready(); err != nil || len(b.node.Members()) != 1 {
		t.Errorf("the node rejoined its old peers or is not ready: %v", err)
	}
}

func TestRunSaysGoodbyeAtItsEnd(t *testing.T) {
	dir := secret(t)
	a := start(t, config("a", dir))
	cfg := config("b", dir)
	cfg.Seeds = []string{gossipOf(a)}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended, started := make(chan error, 1), make(chan *Agent, 1)
	go func() { ended <- Run(ctx, cfg, func(b *Agent) { started <- b }) }()
	await(t, <-started, has("a", "alive")) // a node announces its leave only to members it knows
	cancel()
	await(t, a, has("b", "left"))
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

func TestUnreachableSeedsLeaveANodeUnready(t *testing.T) {
	cfg := config("a", secret(t))
	cfg.Seeds = []string{"127.0.0.1:9"}
	a := start(t, cfg)
	if err := (surface{a}).Ready(); !errors.Is(err, hearsay.ErrAlone) {
		t.Errorf("ready: %v, want %v", err, hearsay.ErrAlone)
	}
}

// logs is a buffer that an agent may write while a test reads.
type logs struct {
	mu   sync.Mutex
	text bytes.Buffer
	has  chan struct{} // receives a value after each line
}

func (l *logs) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	select {
	case l.has <- struct{}{}:
	default:
	}
	return l.text.Write(b)
}

// await returns once the log contains a text.
func (l *logs) await(t *testing.T, text string) {
	t.Helper()
	late := time.After(patience)
	for {
		l.mu.Lock()
		log := l.text.String()
		l.mu.Unlock()
		if strings.Contains(log, text) {
			return
		}
		select {
		case <-l.has:
		case <-late:
			t.Fatalf("waiting for %q in the log:\n%s", text, log)
		}
	}
}

func logged() (*logs, *slog.Logger) {
	l := &logs{has: make(chan struct{}, 1)}
	return l, slog.New(slog.NewTextHandler(l, nil))
}

func TestEachAddressThatOtherHostsReachIsWarnedOf(t *testing.T) {
	cfg := config("a", secret(t))
	log, logger := logged()
	cfg.HTTP, cfg.Logger = "127.0.0.1:0,0.0.0.0:0", logger
	start(t, cfg)
	log.await(t, "http interface is open to other hosts")
}

func TestTwoNodesOfOneNameAreWarnedOfOnBoth(t *testing.T) {
	dir := secret(t)
	first, second := config("a", dir), config("a", dir)
	var log1, log2 *logs
	log1, first.Logger = logged()
	log2, second.Logger = logged()
	a := start(t, first)
	second.Seeds = []string{gossipOf(a)}
	b := start(t, second)
	const warning = "another node has the name of this one"
	log1.await(t, warning)
	log2.await(t, warning)
	for _, agent := range []*Agent{a, b} {
		await(t, agent, func(all []api.Member) bool {
			return slices.ContainsFunc(all, func(m api.Member) bool { return m.Conflict })
		})
	}
}

func TestAHostThatReplacesOneOfAPairIsNotToldToRenameItself(t *testing.T) {
	testsize.Slow(t)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	dir := secret(t)
	a, cfg := start(t, config("a", dir)), config("b", dir)
	cfg.Seeds = []string{gossipOf(a)}
	old := start(t, cfg)
	if err := errors.Join(old.node.WaitReady(ctx), old.node.Close()); err != nil {
		t.Fatal(err)
	}
	var log *logs
	log, cfg.Logger = logged()
	b := start(t, cfg)
	pollUntil(ctx, t, func() bool {
		m, _ := b.node.LookupID(old.node.Self().ID)
		return m.State.Gone()
	})
	stop(t, b)
	if text := log.text.String(); strings.Contains(text, "rename one of them") {
		t.Errorf("the log:\n%s", text)
	}
}

func TestReloadTakesTokenAndSeeds(t *testing.T) {
	dir := secret(t)
	a, b := start(t, config("a", dir)), start(t, config("b", dir))
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte("a-token-of-some-length\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := b.Reload(Reload{Seeds: []string{gossipOf(a)}, TokenFile: file}); err != nil {
		t.Fatal(err)
	}
	await(t, b, has("a", "alive"))
	if _, err := clientOf(t, b).SetMeta(t.Context(), "k", nil); client.ReasonOf(err) != api.ReasonToken {
		t.Errorf("a write without the token: %v", err)
	}
	if err := b.Reload(Reload{Seeds: []string{"a b"}, TokenFile: file + "x"}); !errors.Is(err, ErrConfig) || !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("reload of an invalid configuration returned the wrong error: %v", err)
	}
	if _, err := clientOf(t, b).SetMeta(t.Context(), "k", nil); client.ReasonOf(err) != api.ReasonToken {
		t.Errorf("a write without the token after a reload that went wrong: %v", err)
	}
}

func TestTheSeedOfAReloadIsTriedAgain(t *testing.T) {
	dir, addr := secret(t), ports.Addr(t)
	down, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	b := start(t, config("b", dir))
	if err := b.Reload(Reload{Seeds: []string{addr}}); err != nil {
		t.Fatal(err)
	}
	first, err := down.Accept()
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(down.Close(), first.Close()); err != nil {
		t.Fatal(err)
	}
	cfg := config("a", dir)
	cfg.Bind = addr
	start(t, cfg)
	await(t, b, has("a", "alive"))
}

func TestPortsInUseAreNamed(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	addr := taken.Addr().String()
	gossip, http := config("a", secret(t)), config("a", secret(t))
	gossip.Bind, http.HTTP = addr, addr
	for which, cfg := range map[string]Config{"gossip": gossip, "http": http} {
		_, err := Start(t.Context(), cfg)
		if want := which + " address " + addr + " is in use"; !errors.Is(err, syscall.EADDRINUSE) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

func TestDirectoriesThatCannotBeUsed(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "file")
	if err := os.WriteFile(file, []byte("hearsay ring 1\ncluster 00\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	ring := secret(t)
	data := filepath.Join(dir, "data")
	held := config("a", ring)
	held.DataDir = data
	start(t, held)

	open := secret(t)
	if err := os.Chmod(filepath.Join(open, seal.RingFile), 0o644); err != nil {
		t.Fatal(err)
	}
	damaged := t.TempDir()
	if err := os.Link(file, filepath.Join(damaged, seal.RingFile)); err != nil {
		t.Fatal(err)
	}
	tests := []struct {
		name, secret, data string
		want               error
		text               string
	}{
		{"no ring", dir, "", fs.ErrNotExist, "hearsay init"},
		{"ring open to others", open, "", seal.ErrKeyFileMode, "secret"},
		{"damaged ring", damaged, "", seal.ErrKeyFile, "line 2"},
		{"data is a file", ring, file, syscall.ENOTDIR, "data directory"},
		{"data in use", ring, data, hearsay.ErrDataLocked, "in use by another process"},
		{"data of another cluster", secret(t), data, hearsay.ErrDataLocked, data},
	}
	for _, tt := range tests {
		cfg := config("a", tt.secret)
		cfg.DataDir = tt.data
		if _, err := Start(t.Context(), cfg); !errors.Is(err, tt.want) || !strings.Contains(err.Error(), tt.text) {
			t.Errorf("%s: %v, want %v with %q", tt.name, err, tt.want, tt.text)
		}
	}
}

func TestDataOfAnotherClusterIsRefused(t *testing.T) {
	cfg := config("a", secret(t))
	cfg.DataDir = filepath.Join(t.TempDir(), "data")
	stop(t, start(t, cfg))
	cfg.SecretDir = secret(t)
	if _, err := Start(t.Context(), cfg); !errors.Is(err, hearsay.ErrDataIdentity) {
		t.Errorf("%v, want ErrIdentity", err)
	}
}

func TestDevNodesOfAHostFormOneCluster(t *testing.T) {
	cfg := config("a", "")
	cfg.Security = Dev
	a := start(t, cfg)
	cfg.Name, cfg.Seeds = "b", []string{gossipOf(a)}
	await(t, start(t, cfg), has("a", "alive"))
}

func TestInsecureNodesFormOneCluster(t *testing.T) {
	var log *logs
	cfg := config("a", "")
	cfg.Security = Insecure
	log, cfg.Logger = logged()
	a := start(t, cfg)
	log.await(t, "node is insecure")
	cfg.Name, cfg.Seeds = "b", []string{gossipOf(a)}
	await(t, start(t, cfg), has("a", "alive"))
}

func TestAllThatIsWrongIsSaidAtOnce(t *testing.T) {
	cfg := Config{
		Name: "a b", Bind: "x", HTTP: "y", Seeds: []string{"a:b"}, Network: "lan",
		RequireToken: true, LeaveTimeout: -time.Second, MaxStale: -time.Second, ForgetDeadAfter: time.Minute,
	}
	err := cfg.Validate()
	if !errors.Is(err, ErrConfig) {
		t.Fatalf("%v is not an ErrConfig", err)
	}
	for _, want := range []string{"name:", `bind "x"`, `http "y"`, `seed "a:b"`, "no secret", "hearsay init", "require-token", "max-stale", "leave-timeout", "forget-dead-after"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%q is not in %v", want, err)
		}
	}
	for _, cfg := range []Config{
		{Name: "a", Security: Dev, Bind: "0.0.0.0:0"},
		{Name: "a", Security: Dev, Bind: ":7946"},
		{Name: "a", Security: Dev, HTTP: "10.0.0.1:80"},
		{Name: "a", Security: Dev, Advertise: "10.0.0.1"},
		{Name: "a", Security: Dev, SecretDir: "s"},
		{Name: "a", Security: Insecure, Network: "moon"},
		{Name: "a", Security: Insecure, MembersMax: 1 << 30},
	} {
		if err := cfg.Validate(); !errors.Is(err, ErrConfig) {
			t.Errorf("%+v: %v", cfg, err)
		}
	}
	if err := (Config{Security: Dev}).Validate(); err != nil {
		t.Errorf("a dev node with defaults is rejected: %v", err)
	}
}

func TestTokenFiles(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string, mode os.FileMode) string {
		file := filepath.Join(dir, name)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(file, mode); err != nil {
			t.Fatal(err)
		}
		return file
	}
	for name, text := range map[string]string{
		"lf": "0123456789abcdef\n", "crlf": "0123456789abcdef\r\nnote\n", "bare": "0123456789abcdef",
		"digits": "export K8S_TOKEN='0123456789abcdef'\n", "lower": "token = \"0123456789abcdef\"\n", "key": "API_KEY=0123456789abcdef",
	} {
		if token, err := LoadToken(write(name, text, 0o600)); err != nil || token != "0123456789abcdef" {
			t.Errorf("%s: %q, %v", name, token, err)
		}
	}
	for want, file := range map[error]string{
		errTokenMode:   write("open", "0123456789abcdef\n", 0o644),
		errTokenLength: write("short", "0123456789abcde\n", 0o600),
		errTokenText:   write("space", "0123456789 abcdef\n", 0o600),
		fs.ErrNotExist: filepath.Join(dir, "absent"),
	} {
		if _, err := LoadToken(file); !errors.Is(err, want) || !strings.Contains(err.Error(), file) {
			t.Errorf("%s: %v, want %v", file, err, want)
		}
	}
	for name, text := range map[string]string{"empty": "", "long": strings.Repeat("x", tokenMax+1)} {
		if _, err := LoadToken(write(name, text, 0o600)); !errors.Is(err, errTokenLength) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// The manual gives the token file to the agent's group. Commands run by root read it, too.
func TestTokenFileOfTheAgentsGroup(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give a file to a group that it is not in")
	}
	file := filepath.Join(t.TempDir(), "token")
	if err := errors.Join(os.WriteFile(file, []byte("0123456789abcdef\n"), 0o640), os.Chown(file, 0, 54321)); err != nil {
		t.Fatal(err)
	}
	if token, err := LoadTokenOf(file); err != nil || token != "0123456789abcdef" {
		t.Errorf("a command reads %q, %v", token, err)
	}
	if _, err := LoadToken(file); !errors.Is(err, errTokenMode) {
		t.Errorf("an agent outside the group: %v", err)
	}
	if err := os.Chmod(file, 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := LoadTokenOf(file); !errors.Is(err, errTokenMode) || !strings.Contains(err.Error(), "chmod o=") {
		t.Errorf("a world-readable file gives the wrong error: %v", err)
	}
}

func TestInitNeverReplaces(t *testing.T) {
	dir := secret(t)
	before, err := seal.LoadRing(dir)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Init(dir); !errors.Is(err, fs.ErrExist) {
		t.Errorf("a second init: %v", err)
	}
	if after, err := seal.LoadRing(dir); err != nil || !after.Equal(before) {
		t.Errorf("the ring changed: %v", err)
	}
}

func TestAFirstAgentIsLoadedWhenItHasStarted(t *testing.T) {
	for range 10 {
		if err := start(t, config("a", secret(t))).catalog.Loading(); err != nil {
			t.Fatal(err)
		}
	}
}
