//go:build linux

package pack

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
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

// backupScript returns the script of the backup's unit, with stand-ins for the programs. The file of a map has BYTES bytes, and that of
// the KV store has the arguments that have written it.
func backupScript(t *testing.T) string {
	t.Helper()
	unit, err := os.ReadFile(filepath.Join("files", "hearsay-backup.service"))
	must(t, err)
	line := regexp.MustCompile(`(?ms)^ExecStart=\S+ -c '(.*?)'$`).FindSubmatch(unit)
	if line == nil {
		t.Fatal("the unit runs no script")
	}
	const programs = `date() { echo "$NOW"; }
		df() { echo Avail; echo "${FREE:-0}"; }
		hearsay() {
			case "$*" in
			*"$BROKEN"*) return 1 ;;
			"map status"*) echo carts; echo users ;;
			"map backup"*) head -c "${BYTES:-1000}" /dev/zero >"$4" ;;
			*) for word; do case $word in *.gz) echo "$*" >"$word" ;; esac; done ;;
			esac
		}
	`
	return programs + strings.NewReplacer("$$", "$", "%%", "%", "\\\n", " ", "/usr/bin/", "").Replace(string(line[1]))
}

func TestTheTimerKeepsTheFilesOfAMapThatTheDiskHasRoomFor(t *testing.T) {
	for _, c := range []struct {
		name  string
		free  int
		sizes []int // of each night's files
		old   int   // how many of the first files are older than KEEP_DAYS in the last night
		want  string
	}{
		{"a large disk", 1 << 40, []int{1000, 1000, 1000, 1000}, 0, "1Z.gz 2Z.gz 3Z.gz 4Z.gz"},
		{"old files", 1 << 40, []int{1000, 1000, 1000, 1000}, 1, "2Z.gz 3Z.gz 4Z.gz"},
		{"only old files", 1 << 40, []int{1000, 1000, 1000, 1000}, 3, "3Z.gz 4Z.gz"},
		{"a small disk", 24000, []int{1000, 1000, 1000, 1000}, 0, "2Z.gz 3Z.gz 4Z.gz"},
		{"a mistaken deletion on a full disk", 0, []int{1000, 1000, 50, 60, 70}, 0, "2Z.gz 3Z.gz 4Z.gz 5Z.gz"},
	} {
		dir := t.TempDir()
		for night, size := range c.sizes {
			if night == len(c.sizes)-1 {
				for i := range c.old {
					must(t, os.Chtimes(filepath.Join(dir, "maps", "carts", fmt.Sprint(i+1, "Z.gz")), time.Time{}, time.Now().AddDate(0, 0, -32)))
				}
			}
			cmd := exec.Command("sh", "-c", backupScript(t))
			cmd.Env = append(os.Environ(), "STATE_DIRECTORY="+dir, "BROKEN=nothing", fmt.Sprint("NOW=", night+1, "Z"), fmt.Sprint("FREE=", c.free), fmt.Sprint("BYTES=", size))
			if said, err := cmd.CombinedOutput(); err != nil || len(said) > 0 {
				t.Fatalf("%s: %v, %s", c.name, err, said)
			}
		}
		files, err := fs.Glob(os.DirFS(filepath.Join(dir, "maps", "carts")), "*")
		must(t, err)
		if got := strings.Join(files, " "); got != c.want {
			t.Errorf("%s: the files are %s, want %s", c.name, got, c.want)
		}
	}
}

func TestOnAFullDiskTheTimerKeepsTwoFilesOfEachMapAndFailsWithoutOne(t *testing.T) {
	script := backupScript(t)
	dir := t.TempDir()
	for _, night := range []struct{ now, broken, maps string }{
		{"1Z", "nothing", "carts/1Z.gz users/1Z.gz"},
		{"2Z", "nothing", "carts/1Z.gz carts/2Z.gz users/1Z.gz users/2Z.gz"},
		{"3Z", "backup carts", "carts/1Z.gz carts/2Z.gz users/2Z.gz users/3Z.gz"},
		{"4Z", "status", "carts/1Z.gz carts/2Z.gz users/2Z.gz users/3Z.gz"},
		{"5Z", "nothing", "carts/2Z.gz carts/5Z.gz users/3Z.gz users/5Z.gz"},
	} {
		cmd := exec.Command("sh", "-c", script)
		cmd.Env = append(os.Environ(), "STATE_DIRECTORY="+dir, "NEXT_WITHIN=26h", "NOW="+night.now, "BROKEN="+night.broken)
		said, errRun := cmd.CombinedOutput()
		saved, err := os.ReadFile(filepath.Join(dir, night.now+".json.gz"))
		must(t, err)
		maps, err := fs.Glob(os.DirFS(filepath.Join(dir, "maps")), "*/*")
		must(t, err)
		isWhole := night.broken == "nothing"
		if (errRun == nil) != isWhole || strings.Contains(string(saved), "--next-within 26h") != isWhole || strings.Join(maps, " ") != night.maps {
			t.Errorf("%+v: %v, %q; the maps are %v, and the KV store was saved with %s", night, errRun, said, maps, saved)
		}
	}
}
