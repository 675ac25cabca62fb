// Package ringfiles keeps the ring keys of a node on disk, for agents and for embedded nodes alike.
//
// There are two files named ring.key. The file in the secret directory belongs to the operator: it may be read-only, and older. The
// file in the data directory belongs to the node, which writes it when a key is replaced.
package ringfiles

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/hearsay-gossip/hearsay/internal/base/atomicfile"
	"github.com/hearsay-gossip/hearsay/internal/base/hang"
	"github.com/hearsay-gossip/hearsay/seal"
)

// Files are the key files of one run of a node. After the start, only its keyring may call the methods that write.
type Files struct {
	Secret, Data string // the two directories; empty: there is none. Data is also empty if both are the same.
	From         string // the directory whose ring the node started with
	Memo         []byte // of the last run; nil if there is none
	// Operator and Own are what the two files contain, as far as the node knows.
	Operator, Own *seal.Ring

	SecretWatch, DataWatch *hang.Watch // of the two directories
	// WriteKey, if set, wraps each write to the data directory, which keeps a copy for its repair.
	WriteKey func(name string, write func() error) error
	// Words are how errors name the setting for a data directory, and the node.
	Words struct{ DataSetting, Node string }

	read *seal.Ring // what was in the operator's file when the node last read or wrote it
}

// New returns the files in two directories. Without a secret directory the key is derived, and there are no files.
func New(secret, data string) *Files {
	if secret == "" {
		return &Files{}
	}
	if SameDir(secret, data) {
		data = ""
	}
	return &Files{Secret: secret, Data: data, SecretWatch: new(hang.Watch), DataWatch: new(hang.Watch)}
}

// SameDir reports whether two paths name the same directory, which exists.
func SameDir(a, b string) bool {
	x, err := os.Stat(a)
	y, other := os.Stat(b)
	return err == nil && other == nil && os.SameFile(x, y)
}

// LoadOperator reads the operator's file. If that is missing, the error says where to get it.
func LoadOperator(secret, data string) (*seal.Ring, error) {
	ring, err := seal.LoadRing(secret)
	if !errors.Is(err, fs.ErrNotExist) {
		return ring, err
	}
	own := filepath.Join(data, seal.RingFile)
	if _, err := os.Stat(own); err == nil && data != "" {
		return nil, fmt.Errorf("no %s in %q: copy %q there, which this node used last: %w", seal.RingFile, secret, own, fs.ErrNotExist)
	}
	return nil, fmt.Errorf("no %s in %q: make one with `hearsay init --dir %[2]s`, or copy that of the cluster: %w", seal.RingFile, secret, fs.ErrNotExist)
}

// Load returns the ring to start with. operator is the ring of the operator's file.
func (f *Files) Load(operator *seal.Ring) (*seal.Ring, error) {
	f.From, f.Operator, f.Own = f.Secret, operator, operator
	if f.Data == "" {
		return operator, nil
	}
	own, err := seal.LoadRing(f.Data)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return operator, nil
	case err != nil:
		return nil, fmt.Errorf("data directory: %w", err)
	case own.Cluster() != operator.Cluster():
		return operator, nil // the data directory is refused later, with the reason
	}
	f.From, f.Own = f.Data, own
	return own, nil
}

// errNoKeyFile: there is no file that could hold a new key.
var errNoKeyFile = errors.New("the key of --dev cannot be replaced")

// Save writes a ring to disk. It also writes the file in the secret directory if it can, so that
// operators can copy that to new hosts.
func (f *Files) Save(ring *seal.Ring) error {
	if f.Secret == "" {
		return errNoKeyFile
	}
	err := f.replaceRing(f.SecretWatch, f.Secret, ring)
	if err == nil {
		f.read, f.Operator = ring, ring // so that Changed does not report this write as an edit by the operator
	}
	if f.Data != "" {
		return f.SaveOwn(ring)
	}
	if isReadOnly(err) {
		if there, unread := f.LoadSecret(); unread == nil && there.Equal(ring) {
			return nil
		}
		return fmt.Errorf("cannot write %s, and there is no data directory: set %s, or replace the file yourself, which the %s will notice: %w",
			filepath.Join(f.Secret, seal.RingFile), f.Words.DataSetting, f.Words.Node, err)
	}
	return err
}

// SaveOwn writes a ring only to the data directory, which must exist. Other nodes may read the secret directory.
func (f *Files) SaveOwn(ring *seal.Ring) error {
	if err := f.replaceRing(f.DataWatch, f.Data, ring); err != nil {
		return err
	}
	f.Own = ring
	return nil
}

// isReadOnly reports whether a write has failed for the permissions, or for a read-only file system.
func isReadOnly(err error) bool {
	return errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS)
}

// replaceRing writes a ring, and gives up if that hangs: the keyring waits with its lock held. A write
// that ends later leaves what a crash just after it would have left.
func (f *Files) replaceRing(w *hang.Watch, dir string, ring *seal.Ring) error {
	return f.write(w, dir, seal.RingFile, func() error { return seal.ReplaceRing(dir, ring) })
}

// write replaces a file in one of the two directories. The data directory keeps a copy for its repair.
func (f *Files) write(w *hang.Watch, dir, name string, replace func() error) error {
	isData := dir == cmp.Or(f.Data, f.Secret) // data is empty if both directories are one
	return w.Do("write "+filepath.Join(dir, name), func() error {
		if isData && f.WriteKey != nil {
			return f.WriteKey(name, replace)
		}
		return replace()
	})
}

// LoadSecret reads the operator's file, and gives up if that hangs.
func (f *Files) LoadSecret() (*seal.Ring, error) {
	return hang.Call(f.SecretWatch, "read "+filepath.Join(f.Secret, seal.RingFile), func() (*seal.Ring, error) { return seal.LoadRing(f.Secret) })
}

// Changed returns the ring of the operator's file if that has changed, and else nil.
func (f *Files) Changed() (*seal.Ring, error) {
	if f.Secret == "" {
		return nil, nil //nolint:nilnil // there is nothing to follow
	}
	ring, err := f.LoadSecret()
	unchanged := err == nil && f.read != nil && ring.Equal(f.read)
	if unchanged || errors.Is(err, fs.ErrNotExist) || errors.Is(err, hang.ErrHung) { // the list of problems has a hang
		return nil, nil //nolint:nilnil // nothing new
	}
	if err != nil {
		f.read = nil // whatever mends the file is a change
		return nil, err
	}
	f.read, f.Operator = ring, ring
	return ring, nil
}

// MemoFile says which keys were used or removed, and which nodes were expelled or left out. It is
// beside the ring that the node writes, and is missing until the first key replacement.
const MemoFile = "ring.memo"

// MemoPath returns the path of the memo file.
func (f *Files) MemoPath() string { return filepath.Join(cmp.Or(f.Data, f.Secret), MemoFile) }

// LoadMemo reads what Remember has got last.
func (f *Files) LoadMemo() (err error) {
	if f.Secret == "" {
		return nil
	}
	if f.Memo, err = os.ReadFile(f.MemoPath()); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// Remember replaces the memo file. A node without any directory that it may write to learns its
// contents from the other members at each start.
func (f *Files) Remember(text []byte) error {
	if f.Secret == "" {
		return nil
	}
	watch := f.DataWatch
	if f.Data == "" {
		watch = f.SecretWatch
	}
	err := f.write(watch, cmp.Or(f.Data, f.Secret), MemoFile, func() error { return atomicfile.WriteText(f.MemoPath(), text) })
	if err == nil || (f.Data == "" && isReadOnly(err)) {
		return nil
	}
	if failure, is := errors.AsType[*fs.PathError](err); is { // each draft has another name, and would be another problem
		err = failure.Err
	} else if failure, is := errors.AsType[*os.LinkError](err); is {
		err = failure.Err
	}
	return fmt.Errorf("save %s: %w", MemoFile, err)
}
