package agent

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/rotation"
	"github.com/hearsay-gossip/hearsay/seal"
)

// logText collects the log of an agent.
type logText struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logText) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *logText) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// pollTwice lets an agent notice a change of its files, which must stay the same for one poll.
func pollTwice(a *Agent) {
	last := polled{whole: time.Now()}
	for range 2 {
		a.files.poll(time.Now(), &last)
	}
}

func TestAnAgentStartsWithABrokenFileAndKeepsWhatItDefinedLast(t *testing.T) {
	cfg, write := serviceDir(t)
	cfg.DataDir = t.TempDir()
	write("web.hcl", `service { name = "web" }`)
	stop(t, start(t, cfg))
	write("web.hcl", `service { name = "web", token = "hush" `)
	write("db.hcl", `service { name = "db" }`)
	a := start(t, cfg)
	if cause := a.sight().FilesFailure; idsOf(a) != "db web _unread_file:db=critical" || !strings.HasSuffix(cause, ": web.hcl") {
		t.Errorf("the services are %q, and the problem is %q", idsOf(a), cause)
	}
	write("web.hcl", `service { name = "www" }`)
	pollTwice(a)
	if cause := a.sight().FilesFailure; idsOf(a) != "db www" || cause != "" {
		t.Errorf("after the correction the services are %q, and the problem is %q", idsOf(a), cause)
	}
}

func TestAnAgentStartsWithoutItsServiceDirAndFollowsItLater(t *testing.T) {
	cfg, write := serviceDir(t)
	cfg.DataDir = t.TempDir()
	write("web.hcl", `service { name = "web" }`)
	stop(t, start(t, cfg))
	must(t, os.RemoveAll(cfg.ServiceDir))
	a := start(t, cfg)
	if cause := a.sight().FilesFailure; idsOf(a) != "web" || cause == "" {
		t.Errorf("the services are %q, and the problem is %q", idsOf(a), cause)
	}
	must(t, os.Mkdir(cfg.ServiceDir, 0o700))
	pollTwice(a)
	if cause := a.sight().FilesFailure; idsOf(a) != "" || cause != "" {
		t.Errorf("with an empty directory the services are %q, and the problem is %q", idsOf(a), cause)
	}
}

// withState starts an agent that has a service, metadata, a shared fact, and a ring of its own.
func withState(t *testing.T) (Config, *Agent) {
	t.Helper()
	cfg := config("a", secret(t))
	cfg.DataDir = filepath.Join(t.TempDir(), "data")
	a := start(t, cfg)
	_, errMeta := surface{a}.SetMeta(t.Context(), "rack", []byte("7"))
	_, errFact := a.node.Facts("").Put(t.Context(), "k", "v")
	_, errKey := a.keys.Install(t.Context(), rotation.KeyID{}, nil)
	must(t, errMeta, errFact, errKey, a.catalog.Register(catalog.Registration{Service: catalog.Service{Name: "api"}}, false))
	stop(t, a)
	return cfg, start(t, cfg) // all is in snapshots now, so a stop has nothing to save
}

func TestADataDirectoryThatWasLostIsWholeAgainAfterItsRepair(t *testing.T) {
	cfg, a := withState(t)
	id, ring := a.node.Self().ID, a.keys.Ring()
	must(t, os.RemoveAll(cfg.DataDir))
	if err := a.disk.probe(); err == nil || exists(cfg.DataDir) {
		t.Fatalf("without the directory: %v; created again: %t", err, exists(cfg.DataDir))
	}
	must(t, os.Mkdir(cfg.DataDir, 0o700), a.disk.probe())
	if _, err := Start(t.Context(), cfg); !errors.Is(err, hearsay.ErrDataLocked) || !exists(filepath.Join(cfg.DataDir, diagnosisFile)) {
		t.Errorf("a second agent: %v; or %s is missing", err, diagnosisFile)
	}
	stop(t, a)
	a = start(t, cfg)
	rack, _ := a.node.Meta().Get("rack")
	fact, _ := a.node.Facts("").Get("k")
	if a.node.Self().ID != id || idsOf(a) != "api" || string(rack) != "7" || fact.Value != "v" || !load(t, cfg.DataDir).Equal(ring) {
		t.Errorf("node %v, was %v; services %q, rack %q, fact %q; or another ring", a.node.Self().ID, id, idsOf(a), rack, fact.Value)
	}
}

func TestANewNodeNamesWhatItDropsOfTheFormerOne(t *testing.T) {
	cfg, a := withState(t)
	id := a.node.Self().ID
	must(t, os.Remove(filepath.Join(cfg.DataDir, seal.IdentityFile)), a.disk.probe())
	stop(t, a)
	var log logText
	cfg.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	a = start(t, cfg)
	stop(t, a)
	if text := log.String(); a.node.Self().ID == id || !strings.Contains(text, "services=[api]") || !strings.Contains(text, "metadata=[rack]") {
		t.Errorf("node %v, was %v; the warnings:\n%s", a.node.Self().ID, id, text)
	}
}
