package datadir

import (
	crand "crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/hang"
	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
)

// Dir is an open data directory. The node that gets it calls Run and Close.
type Dir struct {
	State *Keeper
	Facts *Records
	// Watch has the operations on the disk that are under way.
	Watch *hang.Watch
	// KeepsMeta says which keys of the node's metadata are saved; nil: none.
	KeepsMeta func(key string) bool
	// ResumesAlone lets the node continue its cluster alone, even without shared facts or an answer from its seeds.
	// It may be set only if [State.WasLast] holds.
	ResumesAlone bool
	// NeedsSeeds keeps the node waiting for its seeds although an operator has retired all its peers.
	NeedsSeeds bool
	// NeedsWitness keeps the node from being ready while its cluster may have gone on without it; see [State.Witnesses].
	NeedsWitness bool

	// Kept is what an earlier run has left, with the epoch for this one.
	Kept State
	// Heard says which messages that run had received; nil after a crash, but see [Dir.SavePosition].
	Heard []byte
	// MissedMessages is set if that run has ended without saving Heard, so that this run gets no messages of the meantime.
	MissedMessages bool

	cfg      Config
	facts    iter.Seq[[]byte]
	spares   spares
	position position
	closed   sync.Once
}

// Identity returns the key of the node in a data directory. On the first start it creates both.
//
// That start needs a writable disk, because a node that cannot save its identity would restart as a different member.
func Identity(dir string) (*seal.Identity, error) {
	if err := snapshot.OS().MkdirAll(dir); err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	id, err := seal.LoadIdentity(dir)
	if errors.Is(err, fs.ErrNotExist) {
		id, err = seal.CreateIdentity(dir, crand.Reader)
		if errors.Is(err, fs.ErrExist) { // another process was faster; the directory lock admits only one
			id, err = seal.LoadIdentity(dir)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	return id, nil
}

// Open locks a data directory, and reads it. Errors are those of [OpenState] and [OpenFacts].
func Open(dir string, owner snapshot.Identity, log *slog.Logger) (*Dir, error) {
	return openDir(Config{Dir: dir, Owner: owner, Logger: log}, "")
}

// OpenLenient is [Open] for an agent, which must start also if it cannot write; see [Config].Lenient.
func OpenLenient(dir string, owner snapshot.Identity, log *slog.Logger) (*Dir, error) {
	return openDir(Config{Dir: dir, Owner: owner, Logger: log, Lenient: true}, "")
}

// OpenAfresh is [OpenLenient] for a node that must not keep its shared facts. It moves them into a new directory
// below dir, which can be opened as a data directory, and fails if it cannot.
func OpenAfresh(dir string, owner snapshot.Identity, log *slog.Logger) (*Dir, error) {
	aside := filepath.Join(dir, "given-up-"+time.Now().UTC().Format("20060102T150405.000"))
	return openDir(Config{Dir: dir, Owner: owner, Logger: log, Lenient: true}, aside)
}

// openDir moves the facts to aside first, unless that is empty.
func openDir(cfg Config, aside string) (d *Dir, err error) {
	dir := cfg.Dir
	d = &Dir{Watch: new(hang.Watch), spares: spares{keys: make(map[string][]byte), locks: make(map[string]io.Closer)}}
	system, _ := snapshot.OS().(snapshot.AppendFS) // it is one
	cfg.FS, cfg.Wall, cfg.Random = watchedFS{system, d.Watch}, time.Now().UnixNano(), rand.Uint64()
	d.cfg = cfg
	if d.State, d.Kept, err = OpenState(d.cfg); err != nil {
		return nil, fmt.Errorf("data directory %s: %w", dir, err)
	}
	for i := range d.Kept.Peers {
		if p := &d.Kept.Peers[i]; p.State == member.Left && p.Since.IsZero() { // release 0.4 has saved it
			p.Since = time.Now()
		}
	}
	if aside != "" {
		err = moveFacts(d.cfg, aside)
		if d.Kept.CatchUp == nil {
			d.Kept.CatchUp = new(catchup.Presumed(len(d.Kept.Peers) > 0))
		}
		if s := d.Kept.CatchUp; s.State == catchup.Loaded { // it is no longer
			s.State = catchup.Syncing
		}
	}
	if err == nil {
		d.Facts, d.facts, err = OpenFacts(d.cfg)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("shared facts in data directory %s: %w", dir, err), d.State.Close())
	}
	d.Heard = d.takeHeard()
	d.MissedMessages = d.Heard == nil && (d.wasRunning() || len(d.Kept.Peers) > 0)
	if cfg.Lenient {
		_ = d.repairKeys() // it only reads them now, and Repair reports a failure
	}
	return d, nil
}

// Path returns the name of the directory.
func (d *Dir) Path() string { return d.cfg.Dir }

// TakeFacts returns the shared facts with which the node starts: the saved ones, unless others are
// given. The saved ones can be read once, so that the node's configuration does not keep them in memory.
func (d *Dir) TakeFacts(instead iter.Seq[[]byte]) iter.Seq[[]byte] {
	if instead != nil {
		d.facts = nil
		d.Facts.store.Unbase()
		return instead
	}
	return func(yield func([]byte) bool) {
		saved := d.facts
		d.facts = nil
		saved(yield)
	}
}

// OpenServices is the function of that name for this directory. The caller closes the result.
func (d *Dir) OpenServices() (*Records, [][]byte, error) {
	cfg := d.cfg
	system, _ := snapshot.OS().(snapshot.AppendFS) // it is one
	noting := notingFS{system, cfg.Dir}
	if path := noting.missing(); path != "" {
		cfg.Logger.Warn("services were damaged; register those again that are missing", "dir", cfg.Dir, "err", path+" is gone")
	}
	cfg.FS = watchedFS{noting, d.Watch}
	r, saved, err := OpenServices(cfg)
	if err != nil {
		return nil, nil, fmt.Errorf("services in data directory %s: %w", d.cfg.Dir, err)
	}
	return r, saved, nil
}

// Run starts to save the state and the facts; see [Keeper.Run] and [Records.Run].
//
// The directory is fenced until a clean stop, so that the next run can tell whether this one has crashed.
func (d *Dir) Run(collect func() State, export Export) {
	_ = d.State.store.Fence() // without it no data is at risk, and the next save reports a failing disk
	d.State.Run(collect)
	d.Facts.Run(export)
}

// Close saves what has changed, and unlocks the directory. heard is for the next [Dir.Heard]; it is nil
// if the node has not run. A second Close does nothing.
func (d *Dir) Close(heard []byte) (err error) {
	d.closed.Do(func() {
		defer d.spares.close()()
		d.position.close()
		if !d.Facts.started.Load() && heard == nil {
			heard = d.Heard // a start that has failed has delivered nothing
		}
		if err = d.Facts.Close(); err == nil && d.Facts.started.Load() {
			err = d.State.store.Unfence()
		}
		err = errors.Join(err, d.saveHeard(heard), d.State.Close())
	})
	return err
}
