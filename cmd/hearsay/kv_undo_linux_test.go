package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"
)

// pseudoTerminal returns the two ends of a terminal.
func pseudoTerminal(t *testing.T) (user, program *os.File) {
	t.Helper()
	user, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skipf("no terminal: %v", err)
	}
	t.Cleanup(func() { _ = user.Close() })
	number, err := unix.IoctlGetInt(int(user.Fd()), unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(int(user.Fd()), unix.TIOCSPTLCK, 0)
	}
	if err == nil {
		program, err = os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = program.Close() })
	return user, program
}

func TestOnATerminalTheBackupOfAnotherClusterNeedsConsent(t *testing.T) {
	const empty = `{"hearsay_backup": 1, "entries": []}`
	file := filepath.Join(t.TempDir(), "backup.json")
	if err := os.WriteFile(file, []byte(empty), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		other, typed, flag string
		restores           bool
	}{
		{"abc", "\n", "--timeout=1m", false},
		{"abc", "y\n", "--timeout=1m", true},
		{"abc", "\n", "--yes", true},
		{"", "\n", "--timeout=1m", true},
	} {
		state := t.TempDir()
		t.Setenv("XDG_STATE_HOME", state)
		var restored atomic.Bool
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			body, _ := io.ReadAll(r.Body)
			switch {
			case strings.HasSuffix(r.URL.Path, "/backup"):
				fmt.Fprint(w, empty)
			case strings.HasSuffix(r.URL.Path, "/restore"):
				restored.Store(r.URL.Query().Get("dry-run") == "false" && string(body) == empty)
				fmt.Fprintf(w, `{"deleted": 1, "other_cluster": %q}`, c.other)
			default:
				fmt.Fprint(w, "null")
			}
		}))
		user, program := pseudoTerminal(t)
		if _, err := user.WriteString(c.typed); err != nil {
			t.Fatal(err)
		}
		code := run(&terminal{ctx: t.Context(), stdin: program, stdout: io.Discard, stderr: program, args: []string{
			"kv", "restore", file, c.flag, "--http", server.Listener.Addr().String(),
		}})
		server.Close()
		saved, _ := filepath.Glob(filepath.Join(state, "hearsay", "*"))
		if restored.Load() != c.restores || (code == exitDone) != c.restores || (len(saved) == 1) != c.restores {
			t.Errorf("%+v: restored %t, exit code %d, saved %v", c, restored.Load(), code, saved)
		}
		for _, path := range saved {
			if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
				t.Errorf("others can read %s: %v", path, err)
			}
		}
	}
}
