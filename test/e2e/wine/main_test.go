//go:build e2e && large && linux

package wine

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
	"github.com/hearsay-gossip/hearsay/internal/lab/loopback"
)

const (
	wine       = "/usr/lib/wine/wine64"
	wineserver = "/usr/lib/wine/wineserver"
	// patience bounds each wait.
	patience = 2 * time.Minute
)

var (
	root           string // of the checkout
	drive          string // C:
	linux, windows string // the programs under test
	// eventLog has what services report to the event log. Wine prints events in place of storing them.
	eventLog string
)

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "wine")
	if err == nil {
		err = prepare(dir)
	}
	if err == nil {
		m.Run()
		err = exec.Command(wineserver, "--kill").Run()
	}
	if err := errors.Join(err, os.RemoveAll(dir)); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// prepare starts Wine in dir, and installs the programs.
func prepare(dir string) (err error) {
	if err := loopback.Open(); err != nil {
		return fmt.Errorf("use .ci/run wine: %w", err)
	}
	if root, err = filepath.Abs("../../.."); err != nil {
		return err
	}
	drive, eventLog = dir+"/drive_c", dir+"/events"
	linux, windows = dir+"/hearsay", drive+"/Program Files/hearsay/hearsay.exe"
	log, err := os.OpenFile(eventLog, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	err = errors.Join(err, os.Setenv("WINEPREFIX", dir), os.Setenv("WINEDEBUG", "-all,+eventlog"),
		os.Setenv("WINEDLLOVERRIDES", "mscoree,mshtml,winemenubuilder.exe=")) // no downloads, and no menus for the desktop
	if err != nil {
		return err
	}
	defer log.Close()
	overlay := "-overlay=" + dir + "/overlay.json"
	for _, words := range [][]string{
		{wineserver, "--persistent"},
		{wine, "winecfg", "-v", "win10"}, // starts the service manager, whose services inherit the log
		{root + "/tools/wine-overlay", dir},
		{"go", "build", "-o", linux, root + "/cmd/hearsay"},
		{"env", "GOOS=windows", "go", "build", overlay, "-o", windows, root + "/cmd/hearsay"},
		{"env", "GOOS=windows", "go", "build", overlay, "-o", drive + "/my tools/tool.exe", "./testdata/tool"},
	} {
		cmd := exec.Command(words[0], words[1:]...)
		cmd.Stderr = log
		if err := cmd.Run(); err != nil {
			text, _ := os.ReadFile(eventLog) // it only explains the error
			return fmt.Errorf("%q: %w\n%s", words, err, text)
		}
	}
	return os.WriteFile(drive+"/my tools/tool.bat", []byte(`@"C:\my tools\tool.exe" %*`+"\r\n"), 0o600)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	return string(text)
}

func write(t *testing.T, path, text string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o700))
	must(t, os.WriteFile(path, []byte(text), 0o600))
}

// try runs a command, and returns its output.
func try(t *testing.T, words ...string) (string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	out, err := exec.CommandContext(ctx, words[0], words[1:]...).CombinedOutput()
	return string(out), err
}

// run is try for a command that must succeed.
func run(t *testing.T, words ...string) string {
	t.Helper()
	out, err := try(t, words...)
	if err != nil {
		t.Fatalf("%q: %v\n%s", words, err, out)
	}
	return out
}

// await repeats a command until its output matches, and returns the match.
func await(t *testing.T, pattern string, words ...string) string {
	t.Helper()
	want := regexp.MustCompile("(?m)" + pattern)
	var out string
	must(t, launch.Await(t.Context(), patience, 250*time.Millisecond, func() (err error) {
		out, err = try(t, words...)
		if !want.MatchString(out) {
			return errors.Join(fmt.Errorf("%q does not print %s:\n%s", words, pattern, out), err)
		}
		return nil
	}))
	return want.FindString(out)
}

// start runs a command until t ends, and returns the path of its output.
func start(t *testing.T, words ...string) string {
	t.Helper()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	must(t, err)
	defer log.Close()
	cmd := exec.CommandContext(t.Context(), words[0], words[1:]...)
	cmd.Stdout, cmd.Stderr = log, log
	p, err := launch.Start(cmd)
	must(t, err)
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			t.Logf("%q:\n%s", words, read(t, log.Name()))
		}
	})
	return log.Name()
}

// linuxHTTP is the flag for the agent of startLinux. The default ports are left to Windows.
const linuxHTTP = "--http=127.0.0.1:8502"

func startLinux(t *testing.T, flags ...string) {
	t.Helper()
	start(t, append([]string{linux, "agent", "--name=linux", "--data=off", "--bind=127.0.0.1:7948", linuxHTTP, "--dns=off"}, flags...)...)
}

// documented returns the lines of the first block of code below a heading.
func documented(t *testing.T, page, heading string) []string {
	t.Helper()
	block := regexp.MustCompile("(?s)# " + heading + "\n.*?```\\w*\n(.*?)\n```").FindStringSubmatch(read(t, filepath.Join(root, page)))
	if block == nil {
		t.Fatalf("%s has no commands below %q", page, heading)
	}
	return strings.Split(strings.ReplaceAll(block[1], "\\\n", ""), "\n")
}
