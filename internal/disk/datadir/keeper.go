package datadir

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/errno"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/member"
)

// Errors of opening and saving, beside those of package snapshot.
var (
	// ErrEpochs: the node has used its last epoch.
	ErrEpochs = errors.New("node has used its last epoch")
	// ErrUnknown: nobody knows the present state, since the node has stopped by a fault of its own.
	// The last saved state stays.
	ErrUnknown = errors.New("state is unknown")
	// ErrClosed: the keeper was closed before the write was safe.
	ErrClosed = errors.New("state is closed")
)

// Config says where the state of a node is kept.
type Config struct {
	FS     snapshot.FS // snapshot.OS() unless for tests
	Dir    string
	Owner  snapshot.Identity
	Logger *slog.Logger
	// Wall is the wall clock, in nanoseconds since 1970, and Random a random number. Open uses both
	// to choose an epoch that the node has never used, even if the disk has lost its state. See
	// [member.NextEpoch].
	Wall   int64
	Random uint64
	// Lenient lets OpenState succeed on a disk that is full, read-only or broken, if it can read that. The keeper
	// then reports the failure, and saves the epoch later. A crash before that is like a disk that was restored.
	Lenient bool
}

// Keeper keeps the [State] of a node. Its methods are safe for concurrent use.
type Keeper struct {
	*Saver
	left   atomic.Bool
	former member.Epoch // the last one of the previous run; 0: none
	// disowned is the metadata of another node that had the directory.
	disowned []Fact
	lineage  uint64
}

// Lineage returns a random number that the directory keeps for as long as only releases run with it that know the files of maps.
func (k *Keeper) Lineage() uint64 { return k.lineage }

// OpenState locks a directory, and returns its keeper and the state found there. State.Epoch is the new
// epoch for this start, which is on disk when Open returns, but see Config.Lenient. State.Left is returned as it was saved,
// and is cleared on disk.
//
// If the directory belonged to another node of the cluster, Open keeps all but the metadata of that
// node. So a copy of a directory can be given to a new node by removing its node.key.
//
// The errors are those of snapshot.OpenLog and Log.Save, ErrRecord and ErrEpochs.
func OpenState(cfg Config) (*Keeper, State, error) {
	store, records, report, err := snapshot.OpenLog(cfg.FS, cfg.Dir, cfg.Owner)
	if err != nil {
		return nil, State{}, err
	}
	s, err := decode(records)
	lineage := cmp.Or(s.lineage, cfg.Random|1)
	s.lineage = 0
	var disowned []Fact
	if !report.Former.IsZero() {
		cfg.Logger.Info("data directory belonged to another node: its shared facts and peers are kept, its metadata is not",
			"dir", cfg.Dir, "former", report.Former)
		disowned = s.Facts
		s = State{Peers: s.Peers, CatchUp: s.CatchUp}
	}
	former := s.Epoch
	if err == nil {
		s.Epoch, err = nextEpoch(s.Epoch, cfg)
	}
	if err == nil {
		kept := s
		kept.Left, kept.lineage = false, lineage
		err = store.Save(kept.records())
	}
	if err != nil && (!cfg.Lenient || !errno.IsDiskFault(err)) {
		return nil, State{}, errors.Join(err, store.Close())
	}
	if err := losses(cfg.Logger.With("dir", cfg.Dir), report); err != nil {
		cfg.Logger.Warn("state was damaged", "dir", cfg.Dir, "err", err)
	}
	k := &Keeper{Saver: newSaver(store, cfg), former: former, disowned: disowned, lineage: lineage}
	_ = k.note(err) // the first save of Run tries again
	return k, s, nil
}

func nextEpoch(last member.Epoch, cfg Config) (member.Epoch, error) {
	next := member.NextEpoch(last, cfg.Wall, cfg.Random)
	if last >= member.EpochMax || next > member.EpochMax {
		return 0, ErrEpochs
	}
	return next, nil
}

// Run starts the goroutine that writes to the disk. It calls collect before each save, for the
// present state. If collect returns a state without an epoch, since it does not know the present
// one, nothing is written, and Flush returns [ErrUnknown]. Run must be called at most once, and
// before Flush. If several events ask for the same state within [SaveDelay], it is written once.
func (k *Keeper) Run(collect func() State) {
	var last [sha256.Size]byte
	var lastAt time.Time
	k.start(func(whole bool) (changes, state records) {
		s := collect()
		if s.Epoch == 0 {
			return nil, nil
		}
		s.Left, s.lineage = k.left.Load(), k.lineage
		sum := checksum(s.records())
		if sum == last && time.Since(lastAt) < SaveDelay && !whole { // whole is set after a failure
			return func(func(snapshot.Record) bool) {}, nil
		}
		last, lastAt = sum, time.Now()
		return nil, s.records()
	})
}

func checksum(all records) [sha256.Size]byte {
	h := sha256.New()
	head := make([]byte, 1+4)
	for r := range all {
		head[0] = r.Type
		binary.BigEndian.PutUint32(head[1:], uint32(len(r.Payload)))
		h.Write(head)
		h.Write(r.Payload)
	}
	return [sha256.Size]byte(h.Sum(nil))
}

// Disowned returns the metadata that OpenState has dropped, since it was that of another node. It is no method,
// since exported types embed Keeper.
func Disowned(k *Keeper) []Fact { return k.disowned }

// Leave is Flush with the left flag, which all later saves keep.
func (k *Keeper) Leave(ctx context.Context) error {
	k.left.Store(true)
	return k.Flush(ctx)
}
