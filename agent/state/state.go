// Package state opens the parts of a data directory one by one. It saves each of them as a whole.
//
// Deprecated: set DataDir in the Config of the root package, which also saves only what has changed.
package state

import (
	"cmp"
	"iter"
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/datadir"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/snapshot"
)

const (
	// SaveDelay is how long changes are gathered before they are written.
	SaveDelay = datadir.SaveDelay
	// PeersMax bounds the peers remembered.
	PeersMax = datadir.PeersMax
)

// Errors of Open and Flush, beside those of package snapshot.
var (
	// ErrEpochs: the node has used its last epoch.
	ErrEpochs = datadir.ErrEpochs
	// ErrUnknown: nobody knows the present state. The last saved state stays.
	ErrUnknown = datadir.ErrUnknown
	// ErrClosed: the keeper was closed before the write was safe.
	ErrClosed = datadir.ErrClosed
	// ErrRecord: a record is undamaged but does not decode, since another program wrote it.
	ErrRecord = datadir.ErrRecord
)

// Config says where the state of a node is kept.
type Config struct {
	FS     snapshot.FS // snapshot.OS() unless for tests
	Dir    string
	Owner  snapshot.Identity
	Logger *slog.Logger
	// Wall is the wall clock, in nanoseconds since 1970, and Random a random number. Open uses both
	// to choose an epoch that the node has never used; see [member.NextEpoch].
	Wall   int64
	Random uint64
	// Now is Wall in seconds. It is used if Wall is 0.
	Now int64
	// NewKey has no effect.
	NewKey bool
}

func (c Config) inner() datadir.Config {
	return datadir.Config{
		FS: c.FS, Dir: c.Dir, Owner: c.Owner, Logger: c.Logger, Wall: cmp.Or(c.Wall, c.Now*int64(time.Second)), Random: c.Random,
	}
}

// State is what survives a restart.
type State struct {
	// Epoch is the last epoch of the node; 0 before its first start.
	Epoch member.Epoch
	// Left: an operator made the node leave, so it does not return by itself to the peers it knew.
	Left bool
	// Facts are the node's own metadata, in the order given.
	Facts []Fact
	// Peers are members it knew, the best contacts first; at most PeersMax are kept.
	Peers []Peer
}

// Fact is one key of the node's own metadata.
type Fact struct {
	Key   string
	Value []byte
}

// Peer is a member as it was last known.
type Peer struct {
	ID    member.NodeID
	Name  member.Name
	Epoch member.Epoch
	State member.State
	Addr  netip.AddrPort
}

// The keepers have Touch, Flush, Saves, Problem and Close of these.
type (
	keeper = datadir.Keeper
	saver  = datadir.Records
)

// Keeper keeps a [State]. Its methods are safe for concurrent use.
type Keeper struct{ *keeper }

// Open locks a directory, and returns its keeper and the state found there. State.Epoch is the new
// epoch for this start, which is on disk when Open returns. State.Left is returned as it was saved,
// and is cleared on disk. Of the state of another node of the cluster only the peers are returned.
func Open(cfg Config) (*Keeper, State, error) {
	k, s, err := datadir.OpenState(cfg.inner())
	if err != nil {
		return nil, State{}, err
	}
	return &Keeper{k}, State{
		Epoch: s.Epoch, Left: s.Left,
		Facts: convert(s.Facts, func(f datadir.Fact) Fact { return Fact(f) }),
		Peers: convert(s.Peers, func(p datadir.Peer) Peer { return Peer{p.ID, p.Name, p.Epoch, p.State, p.Addr} }),
	}, nil
}

// Run starts the goroutine that writes to the disk. It calls collect before each save. If that returns
// a state without an epoch, nothing is written, and Flush returns [ErrUnknown]. Run must be called at
// most once, and before Flush.
func (k *Keeper) Run(collect func() State) {
	k.keeper.Run(func() datadir.State {
		s := collect()
		return datadir.State{
			Epoch: s.Epoch,
			Facts: convert(s.Facts, func(f Fact) datadir.Fact { return datadir.Fact(f) }),
			Peers: convert(s.Peers, func(p Peer) datadir.Peer {
				return datadir.Peer{ID: p.ID, Name: p.Name, Epoch: p.Epoch, State: p.State, Addr: p.Addr}
			}),
		}
	})
}

func convert[A, B any](from []A, f func(A) B) (to []B) {
	for _, a := range from {
		to = append(to, f(a))
	}
	return to
}

// FactsKeeper keeps the shared facts that a node knows. Its methods are safe for concurrent use.
type FactsKeeper struct{ *saver }

// OpenFacts locks the place of the shared facts in a data directory, and returns the records that
// were saved last. After damage these are all that could be read.
func OpenFacts(cfg Config) (*FactsKeeper, [][]byte, error) {
	r, saved, err := datadir.OpenFacts(cfg.inner())
	if err != nil {
		return &FactsKeeper{}, nil, err
	}
	var records [][]byte
	for b := range saved {
		records = append(records, slices.Clone(b))
	}
	return &FactsKeeper{r}, records, nil
}

// Run is [Keeper.Run] for the records of a node's ExportFacts. export returns nil if it does not know
// them.
func (k *FactsKeeper) Run(export func() iter.Seq[[]byte]) { k.saver.Run(whole(export)) }

// ServicesKeeper keeps the services that were registered at an agent, with their checks. Its methods
// are safe for concurrent use.
type ServicesKeeper struct{ *saver }

// OpenServices locks the place of the services in a data directory, and returns the records that were
// saved last: none if another node saved them. After damage these are all that could be read.
func OpenServices(cfg Config) (*ServicesKeeper, [][]byte, error) {
	r, records, err := datadir.OpenServices(cfg.inner())
	return &ServicesKeeper{r}, records, err
}

// Run is [Keeper.Run] for the records of a catalog's Export.
func (k *ServicesKeeper) Run(export func() iter.Seq[[]byte]) { k.saver.Run(whole(export)) }

func whole(export func() iter.Seq[[]byte]) datadir.Export {
	return func(bool) (changes, all iter.Seq[[]byte]) { return nil, export() }
}
