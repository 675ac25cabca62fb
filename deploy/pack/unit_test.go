//go:build linux

package pack

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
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

func TestAFirstStartThatCannotWriteLeavesNoEmptyToken(t *testing.T) {
	unit, err := os.ReadFile(filepath.Join("files", "hearsay.service"))
	must(t, err)
	line := regexp.MustCompile(`(?m)^ExecStartPre=\S+ -c '(.*management\.token.*)'$`).FindSubmatch(unit)
	if line == nil {
		t.Fatal("the unit makes no token")
	}
	for _, target := range []string{"management.token", "behind a link"} {
		dir := t.TempDir()
		if target != "management.token" {
			must(t, os.Symlink(target, filepath.Join(dir, "management.token")))
		}
		script := strings.NewReplacer("$$", "$", "/etc/hearsay", dir, "/run/hearsay", dir).Replace(string(line[1]))
		start := func(limit string) string {
			_ = exec.Command("sh", "-c", limit+script).Run() // the unit ignores a failure, too
			token, _ := os.ReadFile(filepath.Join(dir, target))
			return string(token)
		}
		failed, made, kept := start("trap '' XFSZ; ulimit -f 0; "), start(""), start("")
		if failed != "" || made == "" || kept != made {
			t.Errorf("%s: three starts leave the tokens %q, %q and %q", target, failed, made, kept)
		}
		must(t, os.Remove(filepath.Join(dir, target)))
		if start("chown() { false; }; ") == "" {
			t.Errorf("%s: a chown that fails removes the token", target)
		}
	}
}
