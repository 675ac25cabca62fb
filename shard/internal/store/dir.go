package store

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
)

// asideMark follows the name of a map's directory in the names of the directories that were set aside.
const asideMark = ".aside-"

// Dir returns the directory of a map in a node's data directory. A map's name may have any characters, and some file systems ignore
// case, so a hash tells the names apart.
func Dir(dataDir, name string) string {
	readable := strings.Map(func(r rune) rune {
		if strings.ContainsRune("abcdefghijklmnopqrstuvwxyz0123456789-_", r) {
			return r
		}
		return '_'
	}, strings.ToLower(name))
	sum := sha256.Sum256([]byte(name))
	return filepath.Join(dataDir, "maps", fmt.Sprintf("%.40s-%x", readable, sum[:8]))
}

// SetAside renames the directory of a map, so that no later run reads it. It returns the new name, which is empty if there
// was no such directory.
func SetAside(system snapshot.FS, dir string) (aside string, _ error) {
	if _, err := system.List(dir); errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	aside = dir + asideMark + time.Now().UTC().Format("20060102T150405.000000")
	err := system.Rename(dir, aside)
	if err == nil {
		err = system.SyncDir(filepath.Dir(dir))
	}
	if err != nil {
		return "", fmt.Errorf("set old files aside: %w", err)
	}
	return aside, nil
}

// Remove deletes the directory of a map, and those that were set aside. A crash leaves either all files of the map or none.
func Remove(dir string) error {
	system, parent := snapshot.OS(), filepath.Dir(dir)
	if _, err := SetAside(system, dir); err != nil {
		return err
	}
	names, err := system.List(parent)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, name := range names {
		if strings.HasPrefix(name, filepath.Base(dir)+asideMark) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(parent, name)))
		}
	}
	return err
}
