package powercut

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/base/errno"
)

func TestOnlyWhatWasSyncedSurvives(t *testing.T) {
	disk := New(t)
	f, err := os.Create(filepath.Join(disk.Dir, "file"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	write := func() error {
		_, err := f.WriteString("x")
		return err
	}
	syncDir := func() error { return errno.SyncDir(disk.Dir) }
	for i, step := range []struct {
		do   func() error
		want string
	}{{write, "missing"}, {syncDir, ""}, {f.Sync, "x"}, {write, "x"}, {f.Sync, "xx"}} {
		if err := step.do(); err != nil {
			t.Fatal(err)
		}
		got, err := os.ReadFile(filepath.Join(disk.Cut(), "file"))
		if errors.Is(err, os.ErrNotExist) {
			got = []byte("missing")
		}
		if string(got) != step.want {
			t.Errorf("after step %d the file is %q, want %q", i, got, step.want)
		}
	}
}
