package sim

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/member"
)

// Watcher sees a run as it happens, in order, from the goroutine that runs the
// cluster. It may read machines and must not step them.
type Watcher interface {
	// Started is called when a node runs in a new epoch.
	Started(node int, now time.Duration, epoch member.Epoch)
	// Stopping is called before a node is killed. Its machine can be read for the last time.
	Stopping(node int, now time.Duration)
	// Stepped is called after each step of a node, with its events and all its packets, including
	// those that the network will lose. The output is valid during the call.
	Stepped(node int, now time.Duration, out *core.Output)
}

// Listener is a [Watcher] that also sees payloads.
type Listener interface {
	// Receiving is called before a node gets a payload. A call of Stepped follows.
	Receiving(node int, now time.Duration, from int, payload []byte)
}
