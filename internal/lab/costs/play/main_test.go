//go:build costs

package play

import (
	"crypto/ed25519"
	"encoding/json"
	"flag"
	"os"
	"runtime"
	"testing"
	"testing/cryptotest"
	"testing/synctest"

	"github.com/hearsay-gossip/hearsay/internal/lab/costs/cell"
)

var (
	name = flag.String("cell", "", "the cell to play")
	seed = flag.Uint64("seed", 1, "the random seed")
)

// TestPlay is the main function of the player, since only a test can have virtual time. It builds only with the
// patches of the command costs, and keeps data directories in the working directory.
func TestPlay(t *testing.T) {
	c, err := cell.Parse(*name)
	must(err)
	signatureChecks, fileSyncs = &ed25519.Checks, &os.Syncs
	cryptotest.SetGlobalRandom(t, *seed)
	synctest.Test(t, func(*testing.T) {
		runtime.BubbleSeed = *seed << 32
		must(json.NewEncoder(os.Stdout).Encode(Run(c, *seed, ".")))
		os.Exit(0)
	})
}
