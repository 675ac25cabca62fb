package agent

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/problem"
	"github.com/hearsay-gossip/hearsay/internal/agent/reload"
	"github.com/hearsay-gossip/hearsay/internal/atomicfile"
	"github.com/hearsay-gossip/hearsay/internal/datadir"
	"github.com/hearsay-gossip/hearsay/internal/hang"
	"github.com/hearsay-gossip/hearsay/rotation"
	"github.com/hearsay-gossip/hearsay/seal"
)

// ringFiles are the two files in which an agent keeps its ring. The file in the secret directory
// belongs to the operator: it may be read-only, and older. The file in the data directory belongs
// to the agent, which writes it when a key is replaced.
type ringFiles struct {
	secret, data string     // the two directories; empty: there is none
	from         string     // the directory whose ring the agent started with
	read         *seal.Ring // what was in the operator's file when the agent last read or wrote it
	memo         []byte     // of the last run; nil if there is none
	// credential: systemd has copied the operator's file for this one host, so it only serves the first
	// start. Any other file, such as a secret of Kubernetes, may be the one that new nodes get.
	credential bool

	// What the two files contain, as far as the agent knows, and what follows from that.
	operator, own *seal.Ring
	outdated      atomic.Pointer[problem.OutdatedKeyFile]

	secretWatch, dataWatch *hang.Watch // of the two directories

	opened *datadir.Dir // the data directory; nil if there is none
}

func (c Config) ringFiles() *ringFiles {
	f := &ringFiles{secret: c.SecretDir, data: c.DataDir, secretWatch: new(hang.Watch), dataWatch: new(hang.Watch)}
	if f.secret == "" {
		return &ringFiles{} // the key of --dev is derived
	}
	secret, err := os.Stat(f.secret)
	if data, other := os.Stat(f.data); err == nil && other == nil && os.SameFile(secret, data) {
		f.data = ""
	}
	if credentials, other := os.Stat(os.Getenv("CREDENTIALS_DIRECTORY")); err == nil && other == nil {
		f.credential = os.SameFile(secret, credentials)
	}
	return f
}

// load returns the ring to start with. operator is the ring of the operator's file.
func (f *ringFiles) load(operator *seal.Ring) (*seal.Ring, error) {
	f.from, f.operator, f.own = f.secret, operator, operator
	if f.data == "" {
		return operator, nil
	}
	own, err := seal.LoadRing(f.data)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return operator, nil
	case err != nil:
		return nil, fmt.Errorf("data directory: %w", err)
	case own.Cluster() != operator.Cluster():
		return operator, nil // the data directory is refused later, with the reason
	}
	f.from, f.own = f.data, own
	return own, nil
}

// errNoKeyFile: there is no file that could hold a new key.
var errNoKeyFile = errors.New("the key of --dev cannot be replaced")

// save writes a ring to disk. It also writes the file in the secret directory if it can, so that
// operators can copy that to new hosts.
func (f *ringFiles) save(ring *seal.Ring) error {
	if f.secret == "" {
		return errNoKeyFile
	}
	err := f.replaceRing(f.secretWatch, f.secret, ring)
	if err == nil {
		f.read, f.operator = ring, ring // so that changed does not report this write as an edit by the operator
	}
	if f.data != "" {
		if err := f.replaceRing(f.dataWatch, f.data, ring); err != nil {
			return err
		}
		f.own = ring
		return nil
	}
	if isReadOnly(err) {
		if there, unread := f.loadSecret(); unread == nil && there.Equal(ring) {
			return nil
		}
		return fmt.Errorf("cannot write %s, and there is no data directory: set --data, or replace the file yourself, which the agent will notice: %w",
			filepath.Join(f.secret, seal.RingFile), err)
	}
	return err
}

// isReadOnly reports whether a write has failed for the permissions, or for a read-only file system.
func isReadOnly(err error) bool {
	return errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS)
}

// replaceRing writes a ring, and gives up if that hangs: the keyring waits with its lock held. A write
// that ends later leaves what a crash just after it would have left.
func (f *ringFiles) replaceRing(w *hang.Watch, dir string, ring *seal.Ring) error {
	return f.write(w, dir, seal.RingFile, func() error { return seal.ReplaceRing(dir, ring) })
}

// write replaces a file in one of the two directories. The data directory keeps a copy for its repair.
func (f *ringFiles) write(w *hang.Watch, dir, name string, replace func() error) error {
	isData := dir == cmp.Or(f.data, f.secret) // data is empty if both directories are one
	return w.Do("write "+filepath.Join(dir, name), func() error {
		if isData {
			return f.opened.WriteKey(name, replace)
		}
		return replace()
	})
}

func (f *ringFiles) loadSecret() (*seal.Ring, error) {
	return hang.Call(f.secretWatch, "read "+filepath.Join(f.secret, seal.RingFile), func() (*seal.Ring, error) { return seal.LoadRing(f.secret) })
}

// check returns why the next start would refuse the operator's file. As with Consul's keyring, only one
// that cannot be read is more than a [reload.Warning].
func (f *ringFiles) check(cluster seal.ClusterID) error {
	if f.secret == "" {
		return nil
	}
	ring, err := f.loadSecret()
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return reload.Warning{Err: err}
	case err == nil && ring.Cluster() != cluster:
		return reload.Warning{Err: fmt.Errorf("%s is that of another cluster, %s", ringPath(f.secret), ring.Cluster())}
	}
	return err
}

// changed returns the ring of the operator's file if that has changed, and else nil.
func (f *ringFiles) changed() (*seal.Ring, error) {
	if f.secret == "" {
		return nil, nil //nolint:nilnil // there is nothing to follow
	}
	ring, err := f.loadSecret()
	unchanged := err == nil && f.read != nil && ring.Equal(f.read)
	if unchanged || errors.Is(err, fs.ErrNotExist) || errors.Is(err, hang.ErrHung) { // the list of problems has a hang
		return nil, nil //nolint:nilnil // nothing new
	}
	if err != nil {
		f.read = nil // whatever mends the file is a change
		return nil, err
	}
	f.read, f.operator = ring, ring
	return ring, nil
}

// compareRingFiles tells the other members whether the operator's file lacks the key in use, where that
// matters. If that fails, the next call tries again.
func (a *Agent) compareRingFiles() {
	f := a.ringFiles
	var now problem.OutdatedKeyFile
	if _, has := f.operator.Secret(f.own.Primary()); !has && f.data != "" && !f.credential {
		now = problem.OutdatedKeyFile{Path: ringPath(f.secret), Current: ringPath(f.data)}
	}
	if now != f.outdatedFile() && a.publishOwn(problem.KeyFileKey, now.Encode()) == nil {
		f.outdated.Store(&now)
	}
}

func (f *ringFiles) outdatedFile() problem.OutdatedKeyFile {
	return *cmp.Or(f.outdated.Load(), new(problem.OutdatedKeyFile))
}

// ringPath returns the absolute path of the ring in a directory, if that can be found.
func ringPath(dir string) string {
	path := filepath.Join(dir, seal.RingFile)
	absolute, _ := filepath.Abs(path)
	return cmp.Or(absolute, path)
}

// startKeys makes the agent take part in key rotations, unless it has no keys.
func (a *Agent) startKeys() (err error) {
	if a.cfg.Security == Insecure {
		return nil
	}
	files := a.ringFiles
	a.firstKey = a.keySince(files.from)
	save := func(ring *seal.Ring) error {
		defer a.compareRingFiles()
		return files.save(ring)
	}
	read := func() (*seal.Ring, error) {
		defer a.compareRingFiles()
		return files.changed()
	}
	a.keys, err = rotation.Start(a.ctx, a.node, rotation.Config{
		Remember: files.remember, Remembered: files.memo, Restart: func() { a.end(ErrRestart) },
		Ring: a.ring, Save: save, File: read, RestartWait: restartWait, Logger: a.cfg.Logger,
	})
	if err == nil {
		a.running.Go(a.keys.Wait)
	}
	if errors.Is(err, rotation.ErrRemembered) {
		return fmt.Errorf("%s is damaged: delete it, and the agent learns its contents from the other members: %w", files.memoPath(), err)
	}
	return err
}

func (a *Agent) keyUnconfirmed() bool { return a.keys != nil && a.keys.Unconfirmed() }

// ErrRestart ends an agent that must be started again. It has got the ring key after an absence in which a
// member was expelled, and gives up its shared facts at the next start.
var ErrRestart = errors.New("the agent has a new ring key, and must start again")

// restartWait is how long the installation of a key waits for an agent that has just stopped. A
// service manager restarts one well within that time.
const restartWait = 15 * time.Second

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
	err := f.write(watch, cmp.Or(f.data, f.secret), memoFile, func() error { return atomicfile.WriteText(f.memoPath(), text) })
	if err == nil || f.data == "" && isReadOnly(err) {
		return nil
	}
	if failure, is := errors.AsType[*fs.PathError](err); is { // each draft has another name, and would be another problem
		err = failure.Err
	} else if failure, is := errors.AsType[*os.LinkError](err); is {
		err = failure.Err
	}
	return fmt.Errorf("save %s: %w", memoFile, err)
}

// keySinceFile holds, in the data directory, the ID of the ring key and when this agent first saw
// it. The time of the file ring.key does not show that, since systemd and Kubernetes write the
// file again at each start, and a copy has a time of its own.
const keySinceFile = "ring.since"

// clockMin is a time before all keys. An earlier time comes from a clock that was not set yet, or
// from an archive without times.
var clockMin = time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC)

// keySince is a ring key with the earliest time at which it is known to have been in use.
type keySince struct {
	id   seal.KeyID
	time time.Time
}

// earlier notes a time at which the key existed.
func (k *keySince) earlier(t time.Time) {
	if t.After(clockMin) && (t.Before(k.time) || k.time.Before(clockMin)) {
		k.time = t
	}
}

// keySince returns the earliest time that is known for the key with which the agent starts, and
// notes it for later starts. The file of the key is in the directory from, which is empty if there
// is none.
func (a *Agent) keySince(from string) keySince {
	k := keySince{id: a.ring.Primary(), time: a.begun}
	if from == "" {
		return k // the key of --dev, which cannot be replaced
	}
	if info, err := os.Stat(filepath.Join(from, seal.RingFile)); err == nil {
		k.earlier(info.ModTime())
	}
	if a.cfg.DataDir == "" {
		return k
	}
	name := filepath.Join(a.cfg.DataDir, keySinceFile)
	text, _ := os.ReadFile(name) // the file is missing at the first start
	if stamp, same := strings.CutPrefix(string(text), k.id.String()+" "); same {
		if t, err := time.Parse(time.RFC3339, strings.TrimSpace(stamp)); err == nil {
			k.earlier(t)
		}
	}
	if now := fmt.Sprintf("%s %s\n", k.id, k.time.UTC().Format(time.RFC3339)); now != string(text) {
		write := func() error { return os.WriteFile(name, []byte(now), 0o600) }
		_ = a.disk.opened.WriteKey(keySinceFile, write) // if the disk is full, saving the state reports it, and the next start tries again
	}
	return k
}

// keyAge returns how many keys the agent accepts, and for how long it has used the present one, as
// far as it knows.
func (a *Agent) keyAge() (accepted int, age time.Duration) {
	keys := a.keys.Keys()
	since := keys[0].Since // zero for the first key of a cluster
	if first := a.firstKey; keys[0].ID == first.id && (since.IsZero() || first.time.Before(since)) {
		since = first.time
	}
	if since.IsZero() {
		since = a.begun
	}
	return len(keys), max(0, time.Since(since))
}
