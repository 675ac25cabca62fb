package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/hearsay-gossip/hearsay/client/api"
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

func TestOnATerminalARestoreAsksNothing(t *testing.T) {
	const empty = `{"hearsay_backup": 1, "entries": []}`
	file := filepath.Join(t.TempDir(), "backup.json")
	if err := os.WriteFile(file, []byte(empty), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, flag := range []string{"--timeout=1m", "--json"} {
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
				fmt.Fprint(w, `{"deleted": 1, "other_cluster": "abc"}`)
			default:
				fmt.Fprint(w, "null")
			}
		}))
		user, program := pseudoTerminal(t)
		if _, err := user.WriteString("no\n"); err != nil {
			t.Fatal(err)
		}
		code := run(&terminal{ctx: t.Context(), stdin: program, stdout: io.Discard, stderr: program, args: []string{
			"kv", "restore", file, flag, "--http", server.Listener.Addr().String(),
		}})
		server.Close()
		saved, _ := filepath.Glob(filepath.Join(state, "hearsay", "*"))
		if !restored.Load() || code != exitDone || len(saved) != 1 {
			t.Errorf("%s: restored %t, exit code %d, saved %v", flag, restored.Load(), code, saved)
		}
		for _, path := range saved {
			if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
				t.Errorf("others can read %s: %v", path, err)
			}
		}
	}
}

func TestRegularRestoresDoNotFillTheDisk(t *testing.T) {
	const empty = `{"hearsay_backup": 1, "entries": []}`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.Copy(io.Discard, r.Body)
		switch {
		case strings.HasSuffix(r.URL.Path, "/backup"):
			fmt.Fprint(w, empty)
		case strings.HasSuffix(r.URL.Path, "/restore"):
			fmt.Fprint(w, `{"deleted": 1}`)
		default:
			fmt.Fprint(w, "null")
		}
	}))
	defer server.Close()
	for _, c := range []struct {
		hasHome bool
		size    int64
		kept    string // of the earlier files, by their age in minutes
	}{
		{true, 1 << 20, "123456"},
		{true, 60 << 20, "1234"},
		{true, 1 << 30, "12"},
		{false, 60 << 20, "1234"},
	} {
		base := filepath.Join(t.TempDir(), "state")
		dir := filepath.Join(base, "hearsay")
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		t.Setenv("XDG_STATE_HOME", base)
		if !c.hasHome {
			t.Setenv("XDG_STATE_HOME", "")
			t.Setenv("HOME", "")
			t.Setenv("TMPDIR", dir)
		}
		earlier := func(age int) string {
			return filepath.Join(dir, fmt.Sprintf("%s20000101T000000Z-%08d%s", undoPrefix, age, undoSuffix))
		}
		for age := 1; age <= 6; age++ {
			path, at := earlier(age), time.Now().Add(-time.Duration(age)*time.Minute)
			if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Truncate(path, c.size), os.Chtimes(path, at, at)); err != nil {
				t.Fatal(err)
			}
		}
		code := run(&terminal{ctx: t.Context(), stdin: strings.NewReader(empty), stdout: io.Discard, stderr: io.Discard, args: []string{
			"kv", "restore", "-", "--http", server.Listener.Addr().String(),
		}})
		var kept string
		for age := 1; age <= 6; age++ {
			if _, err := os.Stat(earlier(age)); err == nil {
				kept += strconv.Itoa(age)
			}
		}
		if all, _ := os.ReadDir(dir); code != exitDone || kept != c.kept || len(all) != len(kept)+1 {
			t.Errorf("%+v: exit code %d, kept %s among %d files", c, code, kept, len(all))
		}
	}
}

func TestRootCreatesNothingInAnotherUsersHome(t *testing.T) {
	home := t.TempDir()
	if os.Geteuid() != 0 || os.Chown(home, 1000, 1000) != nil {
		t.Skip("needs root")
	}
	t.Setenv("HOME", home)
	for _, state := range []string{"", filepath.Join(home, "state")} {
		t.Setenv("XDG_STATE_HOME", state)
		paths := new(kvRestoreCmd).undoPaths()
		if made, _ := os.ReadDir(home); len(made) > 0 || len(paths) != 1 {
			t.Errorf("XDG_STATE_HOME=%s: the home has %v, and the file goes to %v", state, made, paths)
		}
	}
	t.Setenv("XDG_STATE_HOME", "")
	t.Setenv("HOME", t.TempDir())
	if stateDir() == "" {
		t.Error("root does not use its own home")
	}
}

// docs/production.md restores with --token-file <(ssh ...).
func TestTheWayBackDoesNotNameAPipeThatIsGone(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	defer w.Close()
	var c kvRestoreCmd
	c.TokenFile = fmt.Sprint("/dev/fd/", r.Fd())
	var said strings.Builder
	c.finishUndo(&terminal{stderr: &said}, undo{path: filepath.Join(t.TempDir(), "before.json")}, &api.RestoreReport{Deleted: 1}, nil)
	if text := said.String(); !strings.Contains(text, "restore --http 127.0.0.1:8500 --token-file PIPE ") || !strings.Contains(text, "in place of PIPE") {
		t.Errorf("the command says:\n%s", text)
	}
}
