package freshness

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/census"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestAMemberThatIsAccusedDuringAHealWasNotAway(t *testing.T) {
	l, was := Ledger{status: Status{Grace: 3 * time.Second}}, census.Count{Outnumbered: member.Never}
	for _, step := range []struct {
		at            time.Duration
		missing, away string
	}{
		{time.Second, "abcd", "abcd"},
		{2 * time.Second, "abcde", "abcde"},
		{60 * time.Second, "bcde", "bcde"},
		{61 * time.Second, "cdez", "bcde"},
		{70 * time.Second, "cdez", "cdez"}, // the partition has only moved
	} {
		var is census.Count
		for _, name := range []byte(step.missing) {
			is.Missing = append(is.Missing, member.NodeID{name})
		}
		l.reviewAway(member.Time(step.at), was, is)
		was = is
		var away []byte
		for _, id := range l.away {
			away = append(away, id[0])
		}
		if string(away) != step.away {
			t.Errorf("at %v, %s are away, want %s", step.at, away, step.away)
		}
	}
}
