package membership

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// The tests are in another package, since they use the simulator, which imports this one.

const (
	Interval    = interval
	IntervalMax = intervalMax
	WaitingMin  = waitingMin
	Burst       = burst
)

func (p *Publisher) Next() core.Time             { return p.next }
func (p *Publisher) SetNext(at core.Time)        { p.next = at }
func (p *Publisher) SetRead(at core.Time)        { p.outdated.read = at }
func (p *Publisher) Waiting() int                { return p.events.Len() }
func (p *Publisher) ObserverDeadline() time.Time { return p.observer.Deadline() }
func (p *Publisher) Changed(id member.NodeID)    { p.changed(id) }

func (s *Snapshot) Counts() [member.Left + 1]int { return s.count }

func (s *Snapshot) Rows() (all []view.Member) {
	for _, row := range s.rows {
		all = append(all, row.member())
	}
	return all
}
