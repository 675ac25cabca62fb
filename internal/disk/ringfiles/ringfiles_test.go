package ringfiles

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/hearsay-gossip/hearsay/internal/base/hang"
	"github.com/hearsay-gossip/hearsay/seal"
)

var (
	first  = seal.DevRing("test")
	second = seal.RingOf(first.Cluster(), seal.Key{2})
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func dirWith(t *testing.T, ring *seal.Ring) string {
	t.Helper()
	dir := t.TempDir()
	must(t, seal.ReplaceRing(dir, ring))
	return dir
}

func damage(t *testing.T, dir string) {
	t.Helper()
	must(t, os.WriteFile(filepath.Join(dir, seal.RingFile), []byte("junk"), 0o600))
}

// refusing returns a [Files.WriteKey] that fails. Permissions would not stop a test that runs as root.
func refusing(err error) func(string, func() error) error {
	return func(string, func() error) error { return err }
}

func TestFilesInTheWorkingDirectoryAreNotTheNodes(t *testing.T) {
	t.Chdir(dirWith(t, second))
	must(t, os.WriteFile(MemoFile, []byte("stray"), 0o600))
	if _, err := LoadOperator(t.TempDir(), ""); !strings.Contains(fmt.Sprint(err), "hearsay init") {
		t.Errorf("without a key file: %v", err)
	}
	if ring, err := New(dirWith(t, first), "").Load(first); err != nil || !ring.Equal(first) {
		t.Errorf("without a data directory, the node starts with another ring: %v", err)
	}

	derived := New("", dirWith(t, second))
	ring, err := derived.Load(first)
	must(t, err, derived.LoadMemo(), derived.Remember([]byte("new")))
	changed, err := derived.Changed()
	memo, _ := os.ReadFile(MemoFile)
	if !ring.Equal(first) || derived.Memo != nil || changed != nil || err != nil || string(memo) != "stray" {
		t.Errorf("a node with a derived key has used files: memo %q, now %q; %v", derived.Memo, memo, err)
	}
	if err := derived.Save(first); !errors.Is(err, errNoKeyFile) {
		t.Errorf("a derived key was saved: %v", err)
	}
}

func TestAMissingKeyFileIsSoughtWhereOneExists(t *testing.T) {
	for data, want := range map[string]string{t.TempDir(): "hearsay init", dirWith(t, first): "which this node used last"} {
		if _, err := LoadOperator(t.TempDir(), data); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestANodeWithOneDirectoryWritesItsKeyOnce(t *testing.T) {
	dir, writes := dirWith(t, first), 0
	f := New(dir, dir+string(filepath.Separator)+".")
	f.WriteKey = func(_ string, write func() error) error {
		writes++
		return write()
	}
	must(t, f.Save(second))
	if f.Data != "" || writes != 1 {
		t.Errorf("%d writes, and the data directory is %q", writes, f.Data)
	}
}

func TestOnlyTheDataDirectoryKeepsCopiesForItsRepair(t *testing.T) {
	f := New(dirWith(t, first), t.TempDir())
	f.WriteKey = refusing(syscall.ENOSPC)
	if err := f.Save(second); !errors.Is(err, syscall.ENOSPC) || f.Own != nil {
		t.Errorf("the data directory is full, and Save returns %v", err)
	}
	if ring, err := f.LoadSecret(); err != nil || !ring.Equal(second) {
		t.Errorf("the operator's file lacks the new key: %v", err)
	}
}

func TestOperatorAndOwnFollowTheFiles(t *testing.T) {
	f := New(dirWith(t, first), t.TempDir())
	check := func(when string, operator, own *seal.Ring) {
		t.Helper()
		if !f.Operator.Equal(operator) || !f.Own.Equal(own) {
			t.Errorf("%s, the files have the keys %v and %v", when, f.Operator.KeyIDs(), f.Own.KeyIDs())
		}
	}
	_, err := f.Load(first)
	must(t, err, f.Save(second))
	check("after a save", second, second)
	must(t, seal.ReplaceRing(f.Secret, first))
	_, err = f.Changed()
	must(t, err)
	check("after an edit", first, second)
}

func TestAReadOnlyKeyFileIsEnoughOnceItHasTheNewKey(t *testing.T) {
	for _, readOnly := range []error{fs.ErrPermission, syscall.EROFS} {
		f := New(dirWith(t, first), "")
		f.WriteKey = refusing(readOnly)
		for _, file := range []string{"old", "damaged"} {
			if err := f.Save(second); !errors.Is(err, readOnly) || !strings.Contains(err.Error(), "replace the file yourself") {
				t.Errorf("the file is %s, and Save returns %v", file, err)
			}
			damage(t, f.Secret)
		}
		must(t, seal.ReplaceRing(f.Secret, second), f.Save(second))
	}
}

func TestOnlyANodeWithoutAWritableDirectoryMayLoseItsMemo(t *testing.T) {
	for _, c := range []struct {
		data    string
		failure error
		want    error
	}{
		{"", fs.ErrPermission, nil},
		{"", syscall.ENOSPC, syscall.ENOSPC},
		{t.TempDir(), fs.ErrPermission, fs.ErrPermission},
	} {
		f := New(dirWith(t, first), c.data)
		f.WriteKey = refusing(c.failure)
		if err := f.Remember(nil); !errors.Is(err, c.want) {
			t.Errorf("with the data directory %q: got %v, want %v", c.data, err, c.want)
		}
	}
}

// The list of problems would otherwise have a new entry for each attempt.
func TestAFailureToSaveTheMemoNamesNoDraft(t *testing.T) {
	for _, failure := range []error{&fs.PathError{Path: "draft", Err: syscall.EIO}, &os.LinkError{Old: "draft", Err: syscall.EIO}} {
		f := New(dirWith(t, first), t.TempDir())
		f.WriteKey = refusing(failure)
		if err := f.Remember(nil); !errors.Is(err, syscall.EIO) || strings.Contains(err.Error(), "draft") {
			t.Errorf("got %v", err)
		}
	}
}

func TestAWriteThatHangsIsReportedForItsDirectory(t *testing.T) {
	for _, data := range []string{"", t.TempDir()} {
		f := New(dirWith(t, first), data)
		synctest.Test(t, func(t *testing.T) {
			f.WriteKey = func(string, func() error) error {
				<-t.Context().Done()
				return nil
			}
			err := f.Remember(nil)
			_, inSecret := f.SecretWatch.Oldest()
			_, inData := f.DataWatch.Oldest()
			if !errors.Is(err, hang.ErrHung) || inSecret != (data == "") || inData == inSecret {
				t.Errorf("with the data directory %q: %v; the secret directory hangs: %t", data, err, inSecret)
			}
		})
	}
}

func TestAKeyFileThatIsMissingOrHangsIsNoChange(t *testing.T) {
	f := New(t.TempDir(), "")
	if ring, err := f.Changed(); ring != nil || err != nil {
		t.Errorf("a missing file: %v", err)
	}
	must(t, seal.ReplaceRing(f.Secret, second))
	synctest.Test(t, func(t *testing.T) {
		_ = f.SecretWatch.Do("read "+filepath.Join(f.Secret, seal.RingFile), func() error {
			<-t.Context().Done()
			return nil
		})
		if ring, err := f.Changed(); ring != nil || err != nil {
			t.Errorf("a read that hangs: %v", err)
		}
	})
}
