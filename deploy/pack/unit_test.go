//go:build linux

package pack

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// exposure is the highest exposure score, out of 100, that systemd may give the unit. The
// unit leaves open only what an agent needs: the host's network, and sockets.
const exposure = "20"

func TestUnitIsHardened(t *testing.T) {
	if _, err := exec.LookPath("systemd-analyze"); err != nil {
		skip(t, "needs systemd-analyze")
	}
	text, err := exec.Command("systemd-analyze", "security", "--offline=true", "--threshold="+exposure,
		filepath.Join("files", "hearsay.service")).CombinedOutput()
	if err != nil {
		t.Errorf("%v\n%s", err, text)
	}
}
