package agent

import (
	"errors"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/door"
)

func TestTheCauseOfAFailedJoinPrecedesTheAdviceToBootstrap(t *testing.T) {
	err := withCause(door.Unloaded{Cause: door.ErrNoSeed, Stuck: true}, "wrong_cluster")
	before, _, advises := strings.Cut(err.Error(), "hearsay bootstrap")
	if !advises || !strings.Contains(before, "wrong_cluster") || !errors.Is(err, hearsay.ErrAlone) {
		t.Errorf("got %q", err)
	}
}
