package agent

import (
	"path/filepath"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/powercut"
	"github.com/hearsay-gossip/hearsay/seal"
)

func TestANewSecretSurvivesAPowerCut(t *testing.T) {
	disk := powercut.New(t)
	for _, dir := range []string{"secret", "with/parents", "slash/"} {
		if _, err := Init(disk.Dir + "/" + dir); err != nil {
			t.Fatal(err)
		}
		if _, err := seal.LoadRing(filepath.Join(disk.Cut(), dir)); err != nil {
			t.Errorf("%s: %v", dir, err)
		}
	}
}
