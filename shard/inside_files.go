package shard

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/shard/internal/store"
)

// Files returns the directories in which a node has files of a map, including those that were set aside.
func (inside) Files(node *hearsay.Node, name string) (paths []string, _ error) {
	if err := validateName(name); err != nil {
		return nil, err
	}
	dataDir := door.Inside.ShardSite(node).DataDir
	if dataDir == "" {
		return nil, nil
	}
	parent, base := filepath.Split(store.Dir(dataDir, name))
	entries, err := os.ReadDir(parent)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), base) { // base ends with a hash of the name
			paths = append(paths, filepath.Join(parent, entry.Name()))
		}
	}
	return paths, err
}

// meteredFS counts the bytes that are read from a file system.
type meteredFS struct {
	snapshot.AppendFS
	read *atomic.Int64
}

// Open implements [snapshot.FS].
func (m meteredFS) Open(name string) (io.ReadCloser, error) {
	file, err := m.AppendFS.Open(name)
	if err != nil {
		return nil, err
	}
	return meteredFile{file, m.read}, nil
}

type meteredFile struct {
	io.ReadCloser
	read *atomic.Int64
}

// Read implements [io.Reader].
func (m meteredFile) Read(p []byte) (int, error) {
	n, err := m.ReadCloser.Read(p)
	m.read.Add(int64(n))
	return n, err
}
