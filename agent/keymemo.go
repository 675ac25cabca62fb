package agent

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hearsay-gossip/hearsay/internal/errno"
)

// memoFile says which keys were used or removed, and which nodes were expelled or left out. It is
// beside the ring that the agent writes, and is missing until the first key replacement.
const memoFile = "ring.memo"

func (f *ringFiles) memoPath() string { return filepath.Join(cmp.Or(f.data, f.secret), memoFile) }

// loadMemo reads what remember has got last.
func (f *ringFiles) loadMemo() (err error) {
	if f.secret == "" {
		return nil
	}
	if f.memo, err = os.ReadFile(f.memoPath()); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// remember replaces the memo file. An agent without any directory that it may write to learns its
// contents from the other members at each start.
func (f *ringFiles) remember(text []byte) error {
	if f.secret == "" {
		return nil
	}
	dir, watch := f.data, f.dataWatch
	if dir == "" {
		dir, watch = f.secret, f.secretWatch
	}
	err := watch.Do("write "+filepath.Join(dir, memoFile), func() error { return replaceFile(dir, memoFile, text) })
	if err == nil || f.data == "" && (errors.Is(err, fs.ErrPermission) || isReadOnly(err)) {
		return nil
	}
	return fmt.Errorf("save %s: %w", memoFile, err)
}

// replaceFile writes a file that, after a power cut, is either the old or the new one.
func replaceFile(dir, name string, text []byte) error {
	draft, err := os.CreateTemp(dir, "."+name+"-*")
	if err != nil {
		return err
	}
	_, err = draft.Write(text)
	if err = errors.Join(err, draft.Sync(), draft.Close()); err == nil {
		err = os.Rename(draft.Name(), filepath.Join(dir, name))
	}
	if err != nil {
		return errors.Join(err, os.Remove(draft.Name()))
	}
	return errno.SyncDir(dir)
}
