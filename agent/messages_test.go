package agent

import (
	"runtime"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestAReaderIsToldIfItHasMissedAWholeRun(t *testing.T) {
	cfg := config("a", secret(t))
	cfg.DataDir = t.TempDir()
	a := start(t, cfg)
	since := time.Now()
	for _, want := range []string{api.KindMessage, api.KindLagged} {
		stop(t, a)
		for member.NextEpoch(0, time.Now().UnixNano(), 0) <= member.NextEpoch(0, since.UnixNano(), 0) {
			runtime.Gosched() // the next run must begin in a later epoch of the clock
		}
		a = start(t, cfg)
		if _, err := a.Node().Broadcast(t.Context(), hearsay.Message{Topic: "t"}); err != nil {
			t.Fatal(err)
		}
		first := ""
		for e, err := range clientOf(t, a).NewsSince(t.Context(), since, nil, []string{"t"}) {
			if err != nil {
				t.Fatal(err)
			}
			if first = e.Kind; first != api.KindResync {
				break
			}
		}
		if first != want {
			t.Errorf("first comes %q, want %q", first, want)
		}
	}
}
