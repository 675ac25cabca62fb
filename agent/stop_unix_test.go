//go:build unix

package agent

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// The node's last save waits for one of these files, and the agent's for the other.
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
			thaw := hangAt(t, filepath.Join(cfg.DataDir, file))
			if file == "heard" {
				saving := make(chan struct{})
				go a.disk.opened.SavePosition(time.Hour, func() []byte {
					close(saving)
					return []byte("position")
				})
				<-saving
			}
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
