package snapshot

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/hearsay-gossip/hearsay/internal/base/errno"
)

// ErrLocked is returned by [FS.Lock], and by [OpenLog], when another process holds
// the directory.
var ErrLocked = errors.New("directory is in use by another process")

// FS is what a [Log] needs of a file system. Names are paths, joined by path/filepath. [OS] is
// the file system of the operating system; snapshottest.Disk can be made to fail. If a file or
// folder is missing, the error wraps fs.ErrNotExist.
type FS interface {
	// MkdirAll creates a folder and its parents, durably, for the owner only. Several
	// processes may create the same folder at the same time.
	MkdirAll(dir string) error
	// List returns the names in a folder, in any order.
	List(dir string) ([]string, error)
	// Create creates a file that must not exist, for the owner only.
	Create(name string) (File, error)
	// Open opens a file for reading.
	Open(name string) (io.ReadCloser, error)
	// Rename renames a file, and replaces newName if that exists. After a crash newName is
	// either the old or the new file.
	Rename(oldName, newName string) error
	// Remove deletes a file.
	Remove(name string) error
	// SyncDir makes creations, renames and removals in a folder durable.
	SyncDir(dir string) error
	// Lock creates the file if need be, and locks it until the closer is closed or the process
	// ends. If it is locked already, it returns ErrLocked at once.
	Lock(name string) (io.Closer, error)
}

// AppendFS is an [FS] on which a [Log] can append changes. [OS] returns one.
type AppendFS interface {
	FS
	// Append opens a file that exists, for writing at its end. Its Sync fails if the name no longer
	// leads to it.
	Append(name string) (File, error)
	// Resume is Append for a file that an earlier process has written, and that is only known to be durable up to an
	// offset. It cuts the file at end, writes the bytes between the two offsets again, and syncs the file.
	Resume(name string, durable, end int64) (File, error)
}

// File is a file being written.
type File interface {
	io.WriteCloser
	// Sync returns when the content is durable. It is not called again after an error.
	Sync() error
}

// OS returns the file system of the operating system. Folders are made with mode 0700 and
// files with 0600. The lock is advisory: flock on Linux, macOS and the BSDs, LockFileEx on
// Windows. Other systems have none, and there the operator must keep two processes from
// using one directory.
func OS() FS { return osFS{} }

type osFS struct{}

func (o osFS) MkdirAll(dir string) error {
	parent := filepath.Dir(dir)
	isRoot := parent == dir // on Windows, the root of a drive may not exist
	if _, err := os.Stat(dir); isRoot || !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := o.MkdirAll(parent); err != nil {
		return err
	}
	// Unlike os.Mkdir, os.MkdirAll succeeds if another node has just created the folder.
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return errno.SyncDir(parent)
}

func (osFS) List(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.Name()
	}
	return names, nil
}

func (osFS) Create(name string) (File, error) {
	return os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
}

func (osFS) Append(name string) (File, error) { return openAppended(name) }

func (osFS) Resume(name string, durable, end int64) (File, error) {
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	err = f.Truncate(end)
	if err == nil { // after a failed sync, only a new write makes the kernel save these pages
		_, err = io.Copy(io.NewOffsetWriter(f, durable), io.NewSectionReader(f, durable, end-durable))
	}
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return nil, err
	}
	return openAppended(name)
}

func (osFS) Open(name string) (io.ReadCloser, error) { return os.Open(name) }

func (osFS) Rename(oldName, newName string) error { return errno.Rename(oldName, newName) }

func (osFS) Remove(name string) error { return os.Remove(name) }

func (osFS) SyncDir(dir string) error { return errno.SyncDir(dir) }

func (osFS) Lock(name string) (io.Closer, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o600)
	if errors.Is(err, syscall.EROFS) { // the state can still be read, and a later Save may succeed
		if readOnly, again := os.Open(name); again == nil {
			f, err = readOnly, nil
		}
	}
	if err != nil {
		return nil, err
	}
	if err := lock(f); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return locked{f}, nil
}

// locked is a file with a lock.
type locked struct{ file *os.File }

// Close gives up the lock. Closing the file would not be enough: a child process shares the lock until it calls exec,
// and Windows may release it late.
func (l locked) Close() error { return errors.Join(unlock(l.file), l.file.Close()) }
