//go:build unix

package main

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// As with --token-file <(ssh HOST cat FILE).
func TestACommandWithSeveralRequestsReadsItsTokenOnce(t *testing.T) {
	const token, empty = "0123456789abcdef-token", `{"hearsay_backup": 1, "entries": []}`
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	file := filepath.Join(t.TempDir(), "backup.json")
	agent := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(fmt.Sprint(r.Header), token) {
			t.Errorf("%s has no token", r.URL)
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, map[bool]string{true: empty, false: "null"}[strings.HasSuffix(r.URL.Path, "/backup")])
	})
	for _, args := range [][]string{{"kv", "backup", "--next-within", "1h", file}, {"kv", "restore", file}, {"members", "--short"}} {
		from, to, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintln(to, token)
		to.Close()
		code, _, stderr := runAt(t, agent, append(args, "--token-file", fmt.Sprint("/dev/fd/", from.Fd()))...)
		from.Close()
		if code != exitDone || stderr != "" {
			t.Errorf("%v: exit code %d, %s", args, code, stderr)
		}
	}
}
