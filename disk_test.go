package hearsay

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/crashloop"
	"github.com/hearsay-gossip/hearsay/internal/datadir"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/snapshot"
)

func TestOnlyTheReceiptOfTheMarkerForACrashCountsTowardsALoop(t *testing.T) {
	afterCrash := Message{Missed: 1}
	for name, c := range map[string]struct {
		message  Message
		forwards bool
		takes    time.Duration // until the subscriber asks for the next message
		counts   bool          // if the run ends then
	}{
		"the marker":                     {message: afterCrash, counts: true},
		"the marker in a slow handler":   {message: afterCrash, takes: 2 * crashloop.Soon},
		"the marker in a channel":        {message: afterCrash, forwards: true, takes: 2 * crashloop.Soon, counts: true},
		"a message in a channel":         {message: Message{OriginID: member.NodeID{1}}, forwards: true},
		"the marker for a member":        {message: Message{OriginID: member.NodeID{1}, Missed: 1}},
		"the marker for a lagging queue": {message: Message{Lagged: 1}},
	} {
		synctest.Test(t, func(t *testing.T) {
			path := t.TempDir()
			dir, err := datadir.Open(path, snapshot.Identity{}, slog.New(slog.DiscardHandler))
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = dir.Close(nil) }()
			for range (&disk{dir: dir}).recordMarker(slices.Values([]Message{c.message}), c.forwards) {
				time.Sleep(c.takes)
			}
			if _, err := os.Stat(filepath.Join(path, "marker")); (err == nil) != c.counts {
				t.Errorf("%s counts: %t, want %t", name, err == nil, c.counts)
			}
		})
	}
}
