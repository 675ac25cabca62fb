package datadir

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/hearsay-gossip/hearsay/internal/base/atomicfile"
	"github.com/hearsay-gossip/hearsay/seal"
)

const (
	// These are the names that package snapshot gives its lock, and the file of Log.Fence.
	lockFile  = "LOCK"
	fenceFile = "snapshot-ffffffffffffffff"
)

// keyFiles are what a start needs besides the logs. No saver writes them.
var keyFiles = []string{seal.IdentityFile, seal.RingFile, "ring.memo", "ring.since"}

// spares is what [Dir.Repair] keeps between its calls.
type spares struct {
	mu     sync.Mutex
	closed bool
	keys   map[string][]byte    // the content of keyFiles when they were last written or seen
	wiped  bool                 // the directory was emptied or replaced, and the keys are not back yet
	locks  map[string]io.Closer // by directory; they stand in for locks whose files were lost
}

// Repair writes again what the directory has lost while it was open, so that the next start finds the same
// node with all its state. services is the result of [Dir.OpenServices]. It must be called after [Dir.Run].
//
// It does not create the directory itself, which may be on a volume that is gone. Nor does it bring back
// a key that alone was deleted, since that is how an operator asks for another one.
func (d *Dir) Repair(services *Records) error {
	d.spares.mu.Lock()
	defer d.spares.mu.Unlock()
	if d.spares.closed {
		return nil
	}
	names, err := d.cfg.FS.List(d.cfg.Dir)
	if err != nil {
		return err
	}
	if !slices.Contains(names, lockFile) && !d.spares.wiped {
		d.cfg.Logger.Warn("data directory has lost its files; writing them again", "dir", d.cfg.Dir)
		d.spares.wiped = true
	}
	if err := d.repairLog(d.cfg.Dir, d.State.Saver); err != nil {
		return err // another process may have taken the directory
	}
	if !slices.Contains(names, fenceFile) {
		_ = d.State.store.Fence() // as in Run
	}
	return errors.Join(
		d.repairKeys(),
		d.repairLog(filepath.Join(d.cfg.Dir, factsDir), d.Facts.Saver),
		d.repairLog(filepath.Join(d.cfg.Dir, servicesDir), services.Saver),
	)
}

// repairLog locks the directory of a saver again, and has it write a snapshot, if these are gone.
func (d *Dir) repairLog(dir string, s *Saver) error {
	names, err := d.cfg.FS.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		err = d.cfg.FS.MkdirAll(dir)
	}
	if err != nil {
		return err
	}
	if !slices.Contains(names, lockFile) {
		lock, err := d.cfg.FS.Lock(filepath.Join(dir, lockFile))
		if err != nil {
			return err
		}
		if lost := d.spares.locks[dir]; lost != nil {
			_ = lost.Close() // its file is gone
		}
		d.spares.locks[dir] = lock
	}
	isSaved := func(name string) bool { return strings.HasPrefix(name, "snapshot-") && name != fenceFile }
	if !slices.ContainsFunc(names, isSaved) {
		s.unbased.Store(true)
		s.Touch()
	}
	return nil
}

// repairKeys writes the keys that a wiped directory lacks, and notes those that it has.
func (d *Dir) repairKeys() error {
	defer d.Watch.Begin("read the keys in " + d.cfg.Dir)()
	for _, name := range keyFiles {
		path := filepath.Join(d.cfg.Dir, name)
		text, err := os.ReadFile(path)
		switch spare := d.spares.keys[name]; {
		case err == nil:
			d.spares.keys[name] = text
		case !errors.Is(err, fs.ErrNotExist):
			return err
		case d.spares.wiped && spare != nil:
			if err := atomicfile.WriteText(path, spare); err != nil {
				return err
			}
		case exists(filepath.Join(d.cfg.Dir, lockFile)): // else the directory is being emptied just now
			delete(d.spares.keys, name)
		}
	}
	d.spares.wiped = false
	return nil
}

// WriteKey calls write, which replaces one of the key files, and notes the new content for [Dir.Repair]. Otherwise
// a repair would bring back an earlier ring, or none. A nil Dir only calls write.
func (d *Dir) WriteKey(name string, write func() error) error {
	if d == nil {
		return write()
	}
	d.spares.mu.Lock() // a repair must not replace the new file with its copy
	defer d.spares.mu.Unlock()
	if err := write(); err != nil {
		return err
	}
	if text, err := os.ReadFile(filepath.Join(d.cfg.Dir, name)); err == nil { // the next repair reports a failure
		d.spares.keys[name] = text
	}
	return nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// close ends the repairs, and returns a function that gives up their locks.
func (s *spares) close() (unlock func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	return func() {
		for _, lock := range s.locks {
			_ = lock.Close() // nothing was written to it
		}
	}
}
