package policy

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// Questions lets a writer ask who has its writes even when the budget cannot pay for that. After one lost write, only
// a question confirms that write and all later writes.
//
// There are two such exceptions, and neither can be saved up for more than one question. Broadcasts that have arrived
// give credit, and a refused question gets a turn at a fixed pace. The zero value has neither credit nor a turn.
// Without that pace, the traffic would be quadratic when all members write.
type Questions struct {
	credit int          // bytes of broadcasts that have arrived, and have paid for no question yet
	turn   effect.Timer // stopped while questions are paid for
}

// QuestionBytes is how many bytes of broadcasts pay for a question. A question takes some 400 bytes for each member,
// so it adds an eighth.
const QuestionBytes = 3000

// OnCarried gives credit for a broadcast that has reached most members.
func (q *Questions) OnCarried(bytes int) { q.credit = min(q.credit+bytes, QuestionBytes) }

// TakeCredit reports whether the credit pays for a question, and if so uses it up.
func (q *Questions) TakeCredit() bool {
	if q.credit < QuestionBytes {
		return false
	}
	*q = Questions{}
	return true
}

// TakeTurn reports whether the turn of a refused question has come, and if so schedules the next turn.
func (q *Questions) TakeTurn(now member.Time, pause time.Duration) bool {
	if !q.turn.Due(now) {
		return false
	}
	q.turn.Start(now, pause)
	return true
}

// OnRefused schedules a turn, unless an earlier turn is scheduled.
func (q *Questions) OnRefused(now member.Time, pause time.Duration) { q.turn.Hasten(now.Add(pause)) }

// OnPaid cancels the next turn, because the budget pays for questions again.
func (q *Questions) OnPaid() { q.turn.Stop() }
