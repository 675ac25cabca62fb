//go:build unix

package agent

import (
	"context"
	"errors"
	"path/filepath"
	"testing"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// The node writes one of these files when it stops, and the agent the other.
func TestAStopDoesNotWaitForAFileThatHangs(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, file := range []string{"heard", "arrivals.json"} {
		t.Run(file, func(t *testing.T) {
			t.Parallel()
			cfg := config("a", secret(t))
			cfg.DataDir = t.TempDir()
			a, err := Start(t.Context(), cfg)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := a.Node().Broadcast(t.Context(), hearsay.Message{Topic: "t"}); err != nil { // so that the node has heard something
				t.Error(err)
			}
			thaw := hangAt(t, filepath.Join(cfg.DataDir, file))
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			defer context.AfterFunc(ctx, thaw)() // so that a stop which waits fails the test
			if err := a.Close(); !errors.Is(err, hearsay.ErrDiskDegraded) || ctx.Err() != nil {
				t.Errorf("Close = %v, and the time limit gives %v", err, ctx.Err())
			}
			thaw()
			_ = a.disk.services.Close()  // these wait for the saves, which have gone on
			_ = a.disk.opened.Close(nil) // likewise
		})
	}
}
