package driver

import (
	"context"
	"log/slog"
	"time"

	"github.com/hearsay-gossip/hearsay/core"
	"github.com/hearsay-gossip/hearsay/internal/sleep"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// protocol is what the parts of a loop share: the machine, and what they need to use it.
type protocol struct {
	id      member.NodeID
	Now     func() core.Time // since the node was made
	start   time.Time        // wall clock at time 0
	Machine *core.Machine
	Lens    view.Lens // on Machine
	log     *slog.Logger
	leaving *leaving         // nil until the node leaves
	Step    func(core.Input) // Loop.Step, for the parts
	// background runs work in a goroutine of its own, and then what work returns in the
	// loop. The context ends when the node stops.
	background func(work func(context.Context) (then func()))
}

// wall returns the time by the clock of this host, for events and the log.
func (p *protocol) wall() time.Time { return p.start.Add(time.Duration(p.Now())) }

// after runs f in the loop when d has passed, unless the node has stopped.
func (p *protocol) after(d time.Duration, f func()) {
	p.background(func(ctx context.Context) func() {
		if !sleep.For(ctx, d) {
			return nil
		}
		return f
	})
}
