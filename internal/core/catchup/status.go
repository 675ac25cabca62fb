package catchup

import (
	"errors"
	"fmt"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

// Status is the one answer to whether a node has its cluster's data. It can be compared with ==.
type Status struct {
	// Err is nil if the node is loaded, and otherwise an [Error].
	Err error
	// Settled is set if the node has synced, and merges with nobody. Only a larger cluster can then make it wait.
	Settled bool
	// GetsFacts is set while the node syncs from a member whose facts it may not show yet, unless that has fallen silent.
	GetsFacts bool
	// Stale is set while a ready node lacks facts of a cluster with which its own is merging.
	Stale bool
	// Joining is set while a ready node may lack data because of a join: one that it has made itself, or the first
	// that it has answered.
	Joining bool
	// Unconfirmed is set while a restarted node cannot tell whether its cluster has gone on without it. Its data is then stale.
	Unconfirmed bool
	// Saved is what the disk should have. Syncing must get there before any fact that has arrived since,
	// and Loaded after all of them.
	Saved Saved
	// AwaitsDisk is set while a founder, which is ready, tells its members nothing of that until Saved is on its disk.
	AwaitsDisk bool
}

// Error says why a node is not loaded, and what it may answer meanwhile. Errors can be compared
// with ==.
type Error struct {
	Cause error
	Shows Shows
	// Stuck is set if the node may wait for ever, unless an operator decides; see [Machine.Bootstrap].
	Stuck bool
	// Limit is the longest that the wait for this cause can take. It is 0 if there is no limit.
	Limit time.Duration
}

// Error implements error. The text names the cause of the wait, its length and its cure.
func (e Error) Error() string {
	if advice := e.advice(); advice != "" {
		return e.Cause.Error() + " (" + advice + ")"
	}
	return e.Cause.Error()
}

// Unwrap returns the cause.
func (e Error) Unwrap() error { return e.Cause }

// Shows says which answers a node that is not loaded may give. It must say that they may be
// incomplete, and never answers that something does not exist.
type Shows uint8

// Each value includes those before it.
const (
	// Nothing is for a node that has just started, or makes progress.
	Nothing Shows = iota
	// Facts is for a node that has found no loaded member for [FactsAfter]. The facts on its disk
	// were complete once, whereas the services of other members are not saved.
	Facts
	// Everything is for a node that has made no progress for [Patience], or was ready a moment ago.
	Everything
)

// Allows reports whether a node may give an answer of some kind, where err is [Status.Err].
func Allows(err error, kind Shows) bool {
	e, is := errors.AsType[Error](err)
	return err == nil || (is && e.Shows >= kind)
}

// OfFacts returns what an error says about the shared facts.
func OfFacts(err error) error {
	if errors.Is(err, ErrInPart) {
		return nil
	}
	return err
}

// The causes of an [Error].
var (
	ErrNoSeed   = errors.New("no seed has answered yet")
	ErrSilent   = errors.New("waiting for a silent seed, which may have the cluster's data")
	ErrUnfound  = errors.New("this node is new and has met no member with data, so it waits for a running cluster that may be looking for it")
	ErrNoName   = errors.New("waiting for a seed, but the names of the seeds do not exist")
	ErrRefused  = errors.New("the cluster uses a ring key that this node lacks")
	ErrPeers    = errors.New("waiting for the peers of the last run")
	ErrStarting = errors.New("waiting for other members that are starting, too")
	ErrLoading  = errors.New("syncing members and shared facts from the cluster")
	ErrStalled  = errors.New("members, metadata or shared facts are missing, and no member sends them")
	// ErrUnconfirmed is for a node that must not use the data on its disk before a member has confirmed it; see [Past].
	ErrUnconfirmed = errors.New("waiting for a peer of the last run, since the cluster may have gone on without this node and revoked tokens")
	// ErrOldCluster is for a node that was upgraded too far. Its members go on without it, so its data is outdated.
	ErrOldCluster = errors.New("the other members run a release before " + wire.ReleaseOldest + ", so this host needs " + wire.ReleaseOldest + " first")
	// ErrFull is for a node that no member lists, since a contact has refused its join.
	ErrFull = errors.New("the cluster has no room for another member: raise members-max (Config.MembersMax) on all members")
	// ErrInPart comes from a catalog, whose node is loaded. It says nothing about the shared facts.
	ErrInPart = errors.New("the services of a host have arrived only in part")
	ErrLost   = errors.New("the members from which this node was syncing are gone")
	// ErrEmptyList is the [ErrNoName] of seed commands that print nothing. They say that there is no other node, whereas
	// a name that does not exist may be misspelt.
	ErrEmptyList = fmt.Errorf("%w", ErrNoName)
)
