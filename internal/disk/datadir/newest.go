package datadir

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
)

// newestFile names the newest file of the services. Without that file the older ones would open as if they
// were complete, and no other member has what they lack. It is only for a warning, so errors are ignored.
const newestFile = "services.newest"

// notingFS keeps newestFile up to date.
type notingFS struct {
	snapshot.AppendFS
	data string
}

func (n notingFS) newest() string {
	names, _ := n.List(filepath.Join(n.data, servicesDir))
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, "snapshot-") || strings.Contains(name, ".") })
	return slices.Max(append(names, ""))
}

// SyncDir implements snapshot.FS.
func (n notingFS) SyncDir(dir string) error {
	err := n.AppendFS.SyncDir(dir)
	if err == nil {
		_ = os.WriteFile(filepath.Join(n.data, newestFile), []byte(n.newest()), 0o600)
	}
	return err
}

// missing returns the path of the newest file of the last run, if that is gone.
func (n notingFS) missing() string {
	if name, _ := os.ReadFile(filepath.Join(n.data, newestFile)); n.newest() < string(name) {
		return filepath.Join(n.data, servicesDir, string(name))
	}
	return ""
}
