package loading

import (
	"errors"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// Sight is what a node knows at one moment.
type Sight struct {
	// NoSeed is set while the node has seeds other than itself, and has met none of them or is alone again.
	NoSeed bool
	// Missing is how many peers of its last run are neither present nor known to have ended. It counts
	// only while no member is loaded.
	Missing int
	// Mark is what the node has published.
	Mark Mark
	// Members are the other live members, those of its zone first, in the order in which the node met them.
	Members []Member
	// Fetch is the state of the last fetch that a [Decision] has asked for.
	Fetch Fetch
}

// Member is another live member.
type Member struct {
	ID   member.NodeID
	Mark Mark
}

// Fetch is the state of a request for all that a member knows.
type Fetch struct {
	// Answered is set when the member has said what it has, and Complete when readers on this node
	// see all of that.
	Answered, Complete bool
	// Partial is set while members or metadata are missing that the member has listed.
	Partial bool
	// Progress grows, across fetches, whenever something that was missing arrives.
	Progress uint64
	// Arriving is set while a batch is on its way. On a slow link one may take longer than [Patience].
	Arriving bool
}

// Key is the key of metadata under which a node publishes its [Mark].
const Key = wire.LoadingKey

// Mark tells other members why they cannot rely on a node yet. It is the value under [Key]. No mark
// is valid UTF-8, so that no release shows it among the metadata of a node in the catalogue.
type Mark string

// The marks.
const (
	// Unmarked is a node without the key: it is loaded, or does not say.
	Unmarked Mark = ""
	// Searching is a node that expects members which it has not met.
	Searching Mark = "\xffsearching"
	// Refused is a node that knows of a cluster whose ring key it lacks.
	Refused Mark = "\xffrefused"
	// Starting is any other node that is not loaded.
	Starting Mark = "\xffstarting"
)

// Decision is what the driver has to do after a step.
type Decision struct {
	// Err is nil if the node is loaded, and otherwise an [Error].
	Err error
	// Mark is to be published, if it differs from [Sight.Mark].
	Mark Mark
	// Fetch is the member to ask for all that it knows; zero means none. A fetch replaces the one
	// before it.
	Fetch member.NodeID
	// Final is set if the node stays loaded, and no more steps are needed. A node that was first is
	// loaded but not final: it may yet meet a cluster that knows more.
	Final bool
}

// Error says why a node is not loaded, and what it may answer meanwhile. Errors can be compared
// with ==.
type Error struct {
	Cause error
	Shows Shows
}

// Error implements error.
func (e Error) Error() string { return e.Cause.Error() }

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
	// Everything is for a node that has made no progress for [Patience].
	Everything
)

// Allows reports whether a node may give an answer of some kind, where err is [Decision.Err].
func Allows(err error, kind Shows) bool {
	e, is := errors.AsType[Error](err)
	return err == nil || is && e.Shows >= kind
}

// The causes of an [Error].
var (
	ErrNoSeed   = errors.New("no seed has answered yet")
	ErrNoName   = errors.New("the names of the seeds do not exist")
	ErrRefused  = errors.New("the cluster uses a ring key that this node lacks")
	ErrPeers    = errors.New("waiting for the peers of the last run")
	ErrStarting = errors.New("waiting for other members that are starting, too")
	ErrLoading  = errors.New("loading members and shared facts from the cluster")
	ErrStalled  = errors.New("members, metadata or shared facts are missing, and no member sends them")
	ErrLost     = errors.New("the members from which this node was loading are gone")
)
