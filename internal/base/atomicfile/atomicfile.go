// Package atomicfile replaces files so that a failure or a power cut leaves the old or the new one.
package atomicfile

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/errno"
)

const (
	// draftSuffix ends the name of a draft, which begins with a dot. No file of anybody else has such a name.
	draftSuffix = ".hearsay-draft"
	// abandonedAfter is how long a draft must be unchanged to count as abandoned. It allows for the clock of a file server.
	// NB: a lock would tell sooner, but backups go to shares. Other hosts do not see it on NFS with nolock or on most
	// FUSE mounts, and on SMB it makes writes through any other descriptor fail; see flock(2).
	abandonedAfter = 24 * time.Hour
)

// Write lets fill write a draft beside the file, which only its owner can read. Unless fill fails, the
// draft then becomes the file. First it removes the drafts that killed processes left in that directory over a day ago.
func Write(path string, fill func(draft *os.File) error) error {
	dir := filepath.Dir(path)
	removeAbandoned(dir)
	draft, err := os.CreateTemp(dir, "."+filepath.Base(path)+"-*"+draftSuffix)
	if err != nil {
		return err
	}
	err = errors.Join(fill(draft), draft.Sync(), draft.Close())
	if err == nil {
		err = errno.Rename(draft.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(draft.Name()))
	}
	return errno.SyncDir(dir)
}

// removeAbandoned ignores errors: a draft that stays only takes room.
func removeAbandoned(dir string) {
	files, _ := os.ReadDir(dir)
	for _, f := range files {
		if !strings.HasPrefix(f.Name(), ".") || !strings.HasSuffix(f.Name(), draftSuffix) || !f.Type().IsRegular() {
			continue
		}
		if info, err := f.Info(); err == nil && time.Since(info.ModTime()) > abandonedAfter {
			_ = os.Remove(filepath.Join(dir, f.Name()))
		}
	}
}

// WriteText is [Write] for contents that are at hand.
func WriteText(path string, text []byte) error {
	return Write(path, func(draft *os.File) error {
		_, err := draft.Write(text)
		return err
	})
}
