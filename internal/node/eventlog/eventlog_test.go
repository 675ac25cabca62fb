package eventlog

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/view"
)

func TestAPartitionIsToldFewTimes(t *testing.T) {
	var out strings.Builder
	log := Log{Logger: slog.New(slog.NewTextHandler(&out, nil))}
	for range 2 {
		out.Reset()
		for count := 2; count <= 45; count++ {
			log.Event(&view.Event{Kind: view.PartitionSuspected, Count: count})
		}
		log.Event(&view.Event{Kind: view.PartitionOver})
		if got := strings.Count(out.String(), "partition suspected: discovery keeps the members that went missing together"); got != 5 {
			t.Errorf("%d lines about a partition of 45 members, want 5", got)
		}
		if lines := strings.Split(strings.TrimSpace(out.String()), "\n"); len(lines) != 6 || !strings.HasSuffix(lines[5], "missing=45") {
			t.Errorf("the log is\n%s", out.String())
		}
	}
}
