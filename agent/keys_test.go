package agent

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/rotation"
	"github.com/hearsay-gossip/hearsay/seal"
)

func load(t *testing.T, dir string) *seal.Ring {
	t.Helper()
	ring, err := seal.LoadRing(dir)
	if err != nil {
		t.Fatal(err)
	}
	return ring
}

// An operator's file asks for another primary key. The agent adds that key to its ring first, and
// writes the file. The agent must not take that write for another change by the operator.
func TestARingWrittenByTheAgentIsNoChangeByTheOperator(t *testing.T) {
	dir := secret(t)
	old := load(t, dir)
	files := Config{SecretDir: dir, DataDir: t.TempDir()}.ringFiles()
	asked := seal.RingOf(old.Cluster(), seal.Key{7})
	if err := seal.ReplaceRing(dir, asked); err != nil {
		t.Fatal(err)
	}
	if got, err := files.Changed(); err != nil || got == nil || !got.Equal(asked) {
		t.Fatalf("changed: %v, %v", got, err)
	}
	both, err := old.With(seal.Key{7})
	if err != nil {
		t.Fatal(err)
	}
	if err := files.Save(both); err != nil {
		t.Fatal(err)
	}
	if got, err := files.Changed(); err != nil || got != nil {
		t.Errorf("after a save: %v, %v; want no change", got, err)
	}
}

func TestAReloadFailsForARingFileThatAStartWouldRefuse(t *testing.T) {
	cfg := config("a", secret(t))
	a := start(t, cfg)
	if err := a.Reload(Reload{}); err != nil {
		t.Fatal(err)
	}
	if err := seal.ReplaceRing(cfg.SecretDir, load(t, secret(t))); err != nil {
		t.Fatal(err)
	}
	if err := a.Reload(Reload{}); err == nil || !strings.Contains(err.Error(), "another cluster") {
		t.Errorf("the file of another cluster: %v", err)
	}
	if err := os.WriteFile(filepath.Join(cfg.SecretDir, seal.RingFile), []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := a.Reload(Reload{}); !errors.Is(err, seal.ErrKeyFile) {
		t.Errorf("a damaged file: %v", err)
	}
}

func TestLostRingFilesAreWrittenAgain(t *testing.T) {
	cfg := config("a", secret(t))
	cfg.DataDir = filepath.Join(t.TempDir(), "data")
	a := start(t, cfg)
	step, err := a.keys.Install(t.Context(), rotation.KeyID{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, id := range []rotation.KeyID{{}, step.Key} { // a replacement is pending
		for _, dir := range []string{cfg.SecretDir, cfg.DataDir} {
			if err := os.Remove(filepath.Join(dir, seal.RingFile)); err != nil {
				t.Fatal(err)
			}
		}
		if again, err := a.keys.Install(t.Context(), id, nil); err != nil || again.Key != step.Key {
			t.Fatalf("install again: %v, %v", again.Key, err)
		}
		if !load(t, cfg.SecretDir).Equal(a.keys.Ring()) || !load(t, cfg.DataDir).Equal(a.keys.Ring()) {
			t.Error("the keys in the files differ from the agent's ring")
		}
	}
}

// The secret directory is lost, and the data directory has a ring, since a key was replaced.
func TestALostSecretIsTakenFromTheDataDirectory(t *testing.T) {
	cfg := config("a", secret(t))
	cfg.DataDir = filepath.Join(t.TempDir(), "data")
	a := start(t, cfg)
	if _, err := a.keys.Install(t.Context(), rotation.KeyID{}, nil); err != nil {
		t.Fatal(err)
	}
	ring := a.keys.Ring()
	stop(t, a)
	cfg.SecretDir = filepath.Join(t.TempDir(), "new")
	_, err := Start(t.Context(), cfg)
	if own := strconv.Quote(filepath.Join(cfg.DataDir, seal.RingFile)); !errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), own) || strings.Contains(err.Error(), "hearsay init") {
		t.Errorf("start without a secret: %v; want the name of %s", err, own)
	}
	if _, err := InitFor(cfg.SecretDir, cfg.DataDir); err != nil {
		t.Fatal(err)
	}
	if !load(t, cfg.SecretDir).Equal(ring) {
		t.Error("init created a key that differs from the one in the data directory")
	}
}

func TestAnInstallGoesOnWithTheKeyThatAFileGotBeforeARestart(t *testing.T) {
	cfg := config("a", secret(t))
	cfg.DataDir = filepath.Join(t.TempDir(), "data")
	stop(t, start(t, cfg))
	both, err := load(t, cfg.SecretDir).With(seal.Key{7})
	if err != nil {
		t.Fatal(err)
	}
	if err := seal.ReplaceRing(cfg.SecretDir, both); err != nil {
		t.Fatal(err)
	}
	step, err := start(t, cfg).keys.Install(t.Context(), rotation.KeyID{}, nil)
	if err != nil || step.Key != both.KeyIDs()[1] {
		t.Errorf("install: %s, %v; want key %s", step.Key, err, both.KeyIDs()[1])
	}
}

func TestTheProblemOfARingFileLastsUntilItIsMended(t *testing.T) {
	cfg := config("a", secret(t))
	a := start(t, cfg)
	text := func(dir string) []byte {
		content, err := os.ReadFile(filepath.Join(dir, seal.RingFile))
		if err != nil {
			t.Fatal(err)
		}
		return content
	}
	good := text(cfg.SecretDir)
	for _, step := range []struct {
		file    []byte
		problem string
	}{
		{[]byte("junk"), "damaged key file"},
		{good, ""},
		{text(secret(t)), "another cluster"},
		{good, ""},
	} {
		if err := os.WriteFile(filepath.Join(cfg.SecretDir, seal.RingFile), step.file, 0o600); err != nil {
			t.Fatal(err)
		}
		a.keys.Look()
		a.keys.Look() // the file is not new any more
		got, published := a.keys.Status().Problem, string(a.node.MetaOf(a.node.Self().ID)[rotation.MetaKey])
		if step.problem == "" && got != "" {
			t.Errorf("the file is mended, and the problem is %q", got)
		}
		if !strings.Contains(got, step.problem) {
			t.Errorf("the problem is %q, want %q", got, step.problem)
		}
		if strings.Contains(published, `"problem"`) != (step.problem != "") {
			t.Errorf("want the problem %q, and other members read %s", step.problem, published)
		}
	}
}

func TestACredentialOfSystemdMayBeOlderThanTheKeyInUse(t *testing.T) {
	for _, credential := range []bool{false, true} {
		cfg := config("a", secret(t))
		cfg.DataDir = filepath.Join(t.TempDir(), "data")
		stop(t, start(t, cfg))
		rotated := seal.RingOf(load(t, cfg.SecretDir).Cluster(), seal.Key{7})
		if err := seal.ReplaceRing(cfg.DataDir, rotated); err != nil {
			t.Fatal(err)
		}
		t.Setenv("CREDENTIALS_DIRECTORY", map[bool]string{false: t.TempDir(), true: cfg.SecretDir}[credential])
		a := start(t, cfg)
		if file := a.ringFiles.outdatedFile(); (file.Path == "") != credential || !a.keys.Ring().Equal(rotated) {
			t.Errorf("credential %t: %q is outdated, and the keys are %v", credential, file.Path, a.keys.Ring().KeyIDs())
		}
	}
}
