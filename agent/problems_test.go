package agent

import (
	"log/slog"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/agent/problem"
)

func TestCallersThatWaitForALookAtTheProblemsShareTheNextOne(t *testing.T) {
	var looks int
	var arrival uint64 // of callers that come during a look
	p := &problems{log: slog.New(slog.DiscardHandler)}
	p.sight = func() *problem.Sight {
		looks++
		arrival = p.begun.Load()
		return &problem.Sight{}
	}
	p.look()
	duringFirst := arrival
	for range 10 {
		p.lookAfter(duringFirst)
	}
	if looks != 2 {
		t.Errorf("%d looks for a caller and ten that came meanwhile, want 2", looks)
	}
	p.look()
	if looks != 3 {
		t.Error("a later caller has got the result of an earlier look")
	}
}
