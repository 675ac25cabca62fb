package agent

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/hearsay-gossip/hearsay/rotation"
	"github.com/hearsay-gossip/hearsay/seal"
)

func TestARepairBringsBackTheKeysThatWereSavedLast(t *testing.T) {
	cfg := config("a", secret(t))
	cfg.DataDir = filepath.Join(t.TempDir(), "data")
	a := start(t, cfg)
	step, err := a.keys.Install(t.Context(), rotation.KeyID{}, nil)
	must(t, err)
	_, err = a.keys.Use(t.Context(), step.Key, nil)
	must(t, err)
	saved := make(map[string]string)
	for _, name := range []string{seal.RingFile, memoFile, keySinceFile} {
		text, err := os.ReadFile(filepath.Join(cfg.DataDir, name))
		must(t, err)
		saved[name] = string(text)
	}
	must(t, os.RemoveAll(cfg.DataDir), os.Mkdir(cfg.DataDir, 0o700), a.disk.probe())
	for name, want := range saved {
		if text, err := os.ReadFile(filepath.Join(cfg.DataDir, name)); string(text) != want {
			t.Errorf("%s is not what was saved last: %v", name, err)
		}
	}
}
