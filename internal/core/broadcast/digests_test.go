package broadcast

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

type threeMembers struct{ Members }

func (threeMembers) Count() int { return 3 }

func TestAPullEndsThePresentPauseBetweenDigests(t *testing.T) {
	const now, delay = member.Time(1), 20 * time.Millisecond
	dg := digests{common: &common{cfg: Config{Members: threeMembers{}, Timing: Timing{HeardDelay: delay}}}}
	dg.rest.Start(now, time.Second)
	dg.due = dg.rest.End()
	dg.onPull(now)
	if wait := dg.due.Sub(now); wait != delay {
		t.Errorf("the next digest is due in %v, want %v", wait, delay)
	}
}
