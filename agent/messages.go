package agent

import (
	"context"
	"iter"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/agent/recent"
	"github.com/hearsay-gossip/hearsay/internal/agent/federation"
)

// keepRecent begins the log of recent messages.
func (a *Agent) keepRecent(n *hearsay.Node) {
	source := restarted{Quiet: federation.Quiet{Node: n}, marked: make(chan struct{})}
	if a.disk.opened != nil {
		source.former = a.disk.opened.FormerStart()
	}
	ctx, cancel := context.WithCancel(a.ctx)
	log, remember := recent.Keep(ctx, source)
	a.recent, a.endRecent = log, cancel
	a.running.Go(remember)
	<-source.marked
}

// restarted is a source of messages that begins with a marker for those of the agent's previous run. So a reader
// that has missed that whole run is told.
type restarted struct {
	federation.Quiet
	former time.Time     // when it began; zero if that is not known
	marked chan struct{} // closed after the marker, which no follower of the log may get
}

// RecentMessages is [hearsay.Node.RecentMessages].
func (r restarted) RecentMessages(ctx context.Context, topics ...string) iter.Seq[hearsay.Message] {
	messages := r.Quiet.RecentMessages(ctx, topics...)
	return func(yield func(hearsay.Message) bool) {
		more := r.former.IsZero() || yield(hearsay.Message{Lagged: 1, Time: r.former})
		close(r.marked)
		if more {
			messages(yield)
		}
	}
}
