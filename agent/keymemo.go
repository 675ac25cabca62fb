package agent

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hearsay-gossip/hearsay/internal/atomicfile"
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
	watch := f.dataWatch
	if f.data == "" {
		watch = f.secretWatch
	}
	err := watch.Do("write "+f.memoPath(), func() error { return atomicfile.WriteText(f.memoPath(), text) })
	if err == nil || f.data == "" && isReadOnly(err) {
		return nil
	}
	return fmt.Errorf("save %s: %w", memoFile, err)
}
