// Package atomicfile replaces files so that a failure or a power cut leaves the old or the new one.
package atomicfile

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/errno"
)

const (
	// draftSuffix ends the name of a draft, which begins with a dot. No file of anybody else has such a name.
	draftSuffix = ".hearsay-draft"
	// abandonedAfter is how long a draft must be unchanged to count as abandoned, where there are no locks.
	abandonedAfter = 24 * time.Hour
)

// Write lets fill write a draft beside the file, which only its owner can read. Unless fill fails, the
// draft then becomes the file. First it removes the drafts that killed processes have left in that directory.
func Write(path string, fill func(draft *os.File) error) error {
	dir := filepath.Dir(path)
	removeAbandoned(dir)
	draft, release, err := newDraft(path)
	if err != nil {
		return err
	}
	defer release()
	err = errors.Join(fill(draft), draft.Sync(), draft.Close())
	if err == nil {
		err = os.Rename(draft.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(draft.Name()))
	}
	return errno.SyncDir(dir)
}

// newDraft creates a draft that no other Write removes until release is called.
func newDraft(path string) (draft *os.File, release func(), err error) {
	for {
		if draft, err = os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+"-*"+draftSuffix); err != nil {
			return nil, nil, err
		}
		release, _, taken := hold(draft.Name())
		if !taken {
			return draft, release, nil
		}
		release() // another Write came before the lock, and removes the draft
		_ = draft.Close()
	}
}

// removeAbandoned ignores errors: a draft that stays only takes room.
func removeAbandoned(dir string) {
	files, _ := os.ReadDir(dir)
	for _, f := range files {
		if !strings.HasPrefix(f.Name(), ".") || !strings.HasSuffix(f.Name(), draftSuffix) || !f.Type().IsRegular() {
			continue
		}
		path := filepath.Join(dir, f.Name())
		release, sure, taken := hold(path)
		info, err := f.Info()
		isOld := err == nil && time.Since(info.ModTime()) > abandonedAfter
		if !taken && (sure || isOld) {
			_ = os.Remove(path)
		}
		release()
	}
}

// WriteText is [Write] for contents that are at hand.
func WriteText(path string, text []byte) error {
	return Write(path, func(draft *os.File) error {
		_, err := draft.Write(text)
		return err
	})
}
