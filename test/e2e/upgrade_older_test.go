//go:build e2e && large && linux

package e2e

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/releases"
)

// TestRollingUpgradeFromOlderReleases is TestRollingUpgrade for the other releases from which a cluster can upgrade.
func TestRollingUpgradeFromOlderReleases(t *testing.T) {
	supported := releases.Since(t, releases.OldestToRoll)
	for _, release := range supported[:len(supported)-1] {
		t.Run(release, func(t *testing.T) { rollAndBack(t, buildRelease(t, release)) })
	}
}
