// Package eventlog writes events about members to the log of a node.
//
// Messages are constant. Changes of the membership have level info, problems warn, and errors that
// people must mend error.
package eventlog

import (
	"context"
	"log/slog"
	"time"

	"github.com/hearsay-gossip/hearsay/view"
)

// Log writes events. It belongs to one goroutine.
type Log struct {
	*slog.Logger
	told, most int // members that went missing together: the number that was logged last, and the largest
}

// partition warns if members go missing together, and again whenever their number has doubled.
func (l *Log) partition(count int) {
	if l.most = max(l.most, count); count < 2*l.told {
		return
	}
	l.told = count
	l.Warn("partition suspected: discovery keeps the members that went missing together", "missing", count)
}

// Event writes a line about an event. Changes of metadata have level debug, since there may be
// many.
func (l *Log) Event(e *view.Event) {
	if e.Kind == view.MetaSet && !l.Enabled(context.Background(), slog.LevelDebug) {
		return // a join has one for each key of each member
	}
	peer := slog.String("peer", e.Member.Name)
	id := slog.String("id", e.Member.ID.Short())
	switch e.Kind {
	case view.Joined:
		l.Info("member joined", peer, id, "addr", e.Member.Addr)
	case view.Updated:
		l.Info("member updated", peer, id, "addr", e.Member.Addr, "incarnation", e.Member.Incarnation)
	case view.Suspected:
		l.Info("member suspected", peer, id, "by", e.By.Short())
	case view.Unreachable:
		l.Warn("member unreachable: it is dead, or the network is partitioned", peer, id)
	case view.Recovered:
		l.Info("member recovered", peer, id, "incarnation", e.Member.Incarnation)
	case view.Died:
		l.Info("member died", peer, id, "reason", e.Reason, "by", e.By.Short())
	case view.Crashed:
		l.Info("dead member has crashed: its host refuses connections", peer, id)
	case view.Replaced:
		l.Info("member replaced: another one has its name", peer, id, "by", e.By.Short())
	case view.MetaOverdue:
		l.Warn("metadata of a member does not arrive", peer, id)
	case view.MetaCurrent:
		if e.Member.Live() && !e.Member.Flapping { // otherwise the event is about a grace period
			l.Info("metadata of a member is no longer overdue", peer, id)
		}
	case view.Left:
		l.Info("member left", peer, id, "reason", e.Reason)
	case view.Forgotten:
		l.Info("member forgotten", peer, id)
	case view.NameConflict:
		l.Warn("name conflict", peer, id, "holder", e.By.Short())
	case view.NameResolved:
		l.Info("name resolved", peer, id)
	case view.SelfRefuted:
		l.Info("accusation refuted", "by", e.By.Short(), "incarnation", e.Member.Incarnation)
	case view.IdentityOutdated:
		if e.Addr.IsValid() {
			l.Error("identity outdated: another process runs with the key of this node; remove node.key from the data directory of the copy",
				"addr", e.Addr)
		} else {
			l.Warn("identity outdated: other members know a later epoch of this node, so its clock was wrong at some time; the node has begun a new epoch")
		}
	case view.Paused:
		l.Warn("node was paused", "elapsed", e.Elapsed)
	case view.HealthChanged:
		l.Info("local health changed", "score", e.Count)
	case view.Degraded:
		l.Warn("member degraded", peer, id, "reason", e.Reason)
	case view.Mended:
		l.Info("member no longer degraded", peer, id, "reason", e.Reason)
	case view.PartitionSuspected:
		l.partition(e.Count)
	case view.PartitionOver:
		l.Info("partition no longer suspected: discovery leaves out dead members again", "missing", l.most)
		l.told, l.most = 0, 0
	case view.MetaSet, view.MetaDeleted:
		l.Debug("metadata changed", peer, id, "key", e.Key, "kind", e.Kind.String(), "hops", e.Hops)
	}
}

// Clock logs that the wall clock of a member, or of this host, is wrong or right again.
func (l *Log) Clock(self bool, peer string, id string, ahead time.Duration) {
	switch ahead = ahead.Round(100 * time.Millisecond); {
	case self && ahead == 0:
		l.Info("clock of this host is right again")
	case self:
		l.Warn("clock of this host is wrong: shared facts use the clocks of the other members", "ahead", ahead)
	case ahead == 0:
		l.Info("clock of a member is right again", "peer", peer, "id", id)
	default:
		l.Warn("clock of a member is wrong", "peer", peer, "id", id, "ahead", ahead)
	}
}
