package driver

import (
	"iter"
	"log/slog"
	"time"

	"github.com/hearsay-gossip/hearsay/core"
	"github.com/hearsay-gossip/hearsay/internal/node/resolve"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport"
	"github.com/hearsay-gossip/hearsay/view"
)

// Config has the settings of a driver. Fields without a comment are those of the same name in the
// configuration of the root package, which has checked them and filled in their defaults.
type Config struct {
	Name           string
	Advertise      string
	Seeds, Peers   []string
	PeerNames      []string
	Port           uint16            // of seeds that are given without one
	Meta           map[string][]byte // with the zone among its keys
	GuardShare     int
	GuardLimit     time.Duration
	PairWaits      bool
	Admit          func(view.Candidate) error
	Identity       *seal.Identity
	Epoch          member.Epoch
	Ring           *seal.Ring
	Insecure       bool
	Timing         core.Timing
	MembersMax     int
	Facts          iter.Seq[[]byte]
	Heard          []byte
	Verified       []byte // see [Loop.Verified]
	MaxMessageSize int
	Transport      transport.Transport
	Log            *slog.Logger // adds the name of the node to each line
	RandomSeed     uint64
	Resolver       resolve.Resolver

	// OnProbe is called in the loop with the round-trip time of each probe that was answered
	// directly. It must not be nil.
	OnProbe func(rtt time.Duration)
}
