package gate

import (
	"errors"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

func TestALateAnswerCountsAtTheNextTry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		no := errors.New("no")
		var running sync.WaitGroup
		var decided []member.NodeID
		g := New(Config{
			Rule: func(c view.Candidate) error {
				if c.Name == "slow" {
					time.Sleep(time.Second)
				}
				return no
			},
			Log: slog.New(slog.DiscardHandler), Context: t.Context(), Running: &running,
			Post: func(f func()) { f() }, Decided: func(id member.NodeID) { decided = append(decided, id) },
		})
		slow := view.Candidate{ID: member.NodeID{1}, Name: "slow", Epoch: 1}
		if err := g.Admit(view.Candidate{Name: "quick"}); !errors.Is(err, no) {
			t.Errorf("a quick answer: %v", err)
		}
		if err := g.Admit(slow); !errors.Is(err, ErrUndecided) {
			t.Errorf("a slow answer: %v", err)
		}
		running.Wait()
		if len(decided) != 1 || decided[0] != slow.ID {
			t.Errorf("Decided was called for %v, want only the slow candidate", decided)
		}
		if err := g.Admit(slow); !errors.Is(err, no) {
			t.Errorf("the next try: %v", err)
		}
	})
}
