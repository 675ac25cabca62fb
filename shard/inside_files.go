package shard

import (
	"io"
	"sync/atomic"

	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
)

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
