package catalog

import (
	"context"
	"iter"
	"log/slog"
	"sync"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
)

// Source is the node that a catalogue belongs to: a [hearsay.Node].
type Source interface {
	Self() hearsay.Member
	Members() []hearsay.Member
	LookupID(id member.NodeID) (hearsay.Member, bool)
	LastMetaOf(id member.NodeID) map[string][]byte
	Meta() *hearsay.Meta
	Facts(prefix string) hearsay.Facts
	Events(ctx context.Context) iter.Seq[hearsay.Event]
	Ready() error
	Stats() hearsay.Stats
	Lag() hearsay.Lag
}

// Config configures a catalogue. Node is required.
type Config struct {
	Node   Source
	Logger *slog.Logger // default slog.Default
	// Saved are the records that an earlier run has exported; see [Own.Export].
	Saved iter.Seq[[]byte]
	// Changed is called when what Export returns has changed. It must not wait.
	Changed func()
}

// common is what all parts of a catalogue share.
type common struct {
	cfg     Config
	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	running sync.WaitGroup // what Close waits for
	mu      sync.RWMutex   // guards the fields of all parts; see the comment of the package
}
