package detector

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/command/benchcluster"
)

// system is a cluster of one library on a [network] in virtual time. What its
// nodes tell their applications goes to a [journal].
type system interface {
	// Start runs a node that joins through contacts; without any it is alone.
	Start(i int, contacts ...int) error
	// Stop ends a node at once, without a goodbye.
	Stop(i int) error
	// Run lets time pass.
	Run(d time.Duration)
	// Now returns the time since the cluster was made.
	Now() time.Duration
	// Holds reports whether a running node lists another as a live member.
	// Suspects count as live.
	Holds(observer, subject int) bool
	// Hold blocks the sends and dials of nodes for a while, and queues what they
	// receive; timers and processors go on.
	Hold(nodes []int, d time.Duration)
	// Freeze stops nodes altogether for a while, as a debugger or an overcommitted
	// host does.
	Freeze(nodes []int, d time.Duration)
	// Sent returns what all nodes have sent, lost or not. Neither system encrypts.
	Sent() benchcluster.Traffic
	// Close ends all. A cluster that cannot be trusted returns why.
	Close() error
}
