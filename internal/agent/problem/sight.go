package problem

import (
	"net/netip"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/base/hang"
	"github.com/hearsay-gossip/hearsay/internal/frontend/sharding"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// Sight is what an agent observes at one moment. The zero value of each field is healthy.
type Sight struct {
	Now time.Time

	Self view.Member
	// NameOf returns the name of a member; empty if it is not known. It may be nil while no field has an ID.
	NameOf func(member.NodeID) string
	// Down are the members that are silent or have crashed, and were not replaced.
	Down []view.Member
	// Rival is the address of another live member with the name of this node.
	Rival netip.AddrPort

	// Loading is why the node has not finished its initial sync, as package loading says it.
	Loading   error
	Freshness view.Freshness
	Broken    []view.BrokenPath
	Reported  []Path // by other members
	Lag       string // see [view.Lag.Problem]
	Links     []api.Link

	// These are numbers from the Stats of the node.
	JoinProblem   string
	SeedProblem   string
	OldRelease    string
	Deaf          time.Duration
	LostTogether  int
	Twin          netip.AddrPort
	WrongClocks   []view.WrongClock
	Overloaded    time.Duration
	OverloadCause string
	LocalHealth   int
	PercentFull   int
	Misplaced     uint64 // since the start
	Foreign       uint64 // packets since the start that were encrypted with another key

	// LastResort is how many instances are offered since no instance of their service passes.
	LastResort int

	Etcd Etcd

	Maps        []sharding.Status // of which this agent holds a share
	MapsNotHeld []string          // for each map of its settings that it does not hold, a sentence that says why
	MapsDown    []string          // for each map without a running member, the result of [MapDown]

	// BackupDue is by when the next backup should have been written.
	BackupDue time.Time

	DiskFailure, AuditFailure string // why the last write failed
	TokenFailure              string // why the default token does not work
	FilesFailure              string // why the services differ from their files
	TLSFailure                string // why the files for TLS were not loaded
	TLSFlaw                   string // what is wrong with the TLS files that are in use
	CompactionFailure         string // why the last snapshot was not written
	DataInMemory              string // why the data directory does not outlast a restart of the host
	DNSFailure                string // why DNS is not served
	StartFailure              string // why the next start would fail
	KeyFailure                string // why the ring keys cannot be changed
	Busy                      Busy

	// ExhaustedMemory is the memory limit in bytes, if the agent has nearly reached it.
	ExhaustedMemory int64
	// RefusedClients counts the HTTP clients that were turned away for lack of connections since the start.
	RefusedClients uint64

	Records    Records
	Federation Federation

	// KeyUnconfirmed is set while the node stays alone until a member answers.
	KeyUnconfirmed bool

	Keys         int           // ring keys that the node accepts
	KeyAge       time.Duration // of the primary one
	LackedKey    string        // the ID of the key that its cluster uses, if the node lacks it and is outside
	KeyHolders   []string      // the expelled nodes that have proven a key in use
	Expelling    bool          // an expulsion is unfinished
	KeyFile      OutdatedKeyFile
	Certificates []Certificate

	misplaced, foreign, refusing bool // the counter has risen lately; set by the list
}

// Records has the faults of services, tokens and prepared queries.
type Records struct {
	PublishFailure string   // why the services of this node are not published
	Unreadable     []string // the records that cannot be decoded
	QueryConflicts []string // the queries whose names belong to other queries
}

// Federation has the faults that concern datacenters.
type Federation struct {
	Misnamed    []string            // the members that have another datacenter name
	LinkFaults  map[string][]string // the faulty links of this gateway, by datacenter
	Primary     string              // the name of the primary datacenter
	CopyFailure string              // why this gateway does not copy policies and tokens from the primary
}

// Etcd is what an agent observes of the store for locks.
type Etcd struct {
	Failure   string   // why requests to etcd fail
	Foreign   string   // the members of etcd that have another store
	Differing []string // for each live member with other settings, its name and the difference
	Hiding    []string // the prefixes below which there are gossiped keys
}

// Disagreement describes the members with other settings. It is empty if there are none.
func (e *Etcd) Disagreement() string {
	if len(e.Differing) == 0 {
		return ""
	}
	return "agents disagree about which keys are in which etcd: " + listed(e.Differing)
}

// Busy has the oldest operation that is under way on each resource; zero if there is none.
type Busy struct {
	Agent hang.Operation // reads of the node and the catalog
	Disk  hang.Operation // the data directory
	Audit hang.Operation
	Log   hang.Operation
	Files hang.Operation // keys, certificates and definitions of services
}

// Certificate is the one that expires first in the file of a setting.
type Certificate struct {
	Setting        string
	Left, Lifetime time.Duration
}
