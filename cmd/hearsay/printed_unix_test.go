//go:build unix

package main

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/command/cmdline"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// These tests run the commands that hearsay prints in a shell, with other variables and in another directory.

// inShell runs a line in a directory, and returns all its output. The default agent is a socket that does not exist.
func inShell(t *testing.T, dir, line string) (string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), scriptTime)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", line)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "XDG_STATE_HOME="+dir, "HEARSAY_HTTP=unix://"+filepath.Join(dir, "none"))
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func succeeds(t *testing.T, dir, line string) string {
	t.Helper()
	out, err := inShell(t, dir, line)
	if err != nil {
		t.Fatalf("%s: %v\n%s", line, err, out)
	}
	return out
}

// lineAfter returns the rest of the line that has a text.
func lineAfter(t *testing.T, output, text string) string {
	t.Helper()
	_, rest, found := strings.Cut(output, text)
	if !found {
		t.Fatalf("no %q in:\n%s", text, output)
	}
	line, _, _ := strings.Cut(rest, "\n")
	return line
}

// byVariables runs a line for which variables name the agent, and its token by a relative path.
func (m *tokenMove) byVariables(line string) string {
	m.Helper()
	return succeeds(m.T, filepath.Dir(m.file), "set -e; export HEARSAY_HTTP="+m.addr+" HEARSAY_TOKEN_FILE=token; "+line)
}

func TestPrintedWordsSurviveTheShellAndExec(t *testing.T) {
	words := []string{"a", "", "two words", "it's", `"$HOME" it's \n!`, "*", "~", "#", "`id`", "two\nlines\t1 it's \\c 100%", "\x1b[0m é", `\`}
	line := cmdline.Join(slices.Concat([]string{"printf", "%s|"}, words)...)
	if got := succeeds(t, t.TempDir(), escape(line)); got != strings.Join(words, "|")+"|" {
		t.Errorf("%s prints %q", line, got)
	}
	if got, err := splitWords(cmdline.Exec(words...)); !slices.Equal(got, words) {
		t.Errorf("--exec gets %q: %v", got, err)
	}
}

func TestThePrintedUndoReachesOnlyTheClusterOfTheRestore(t *testing.T) {
	testsize.Slow(t)
	m := newTokenMove(t)
	undo := lineAfter(t, m.byVariables("hearsay kv put k old; hearsay kv backup b; hearsay kv put k new; hearsay kv restore b"), "go back to it: ")
	out, err := inShell(t, t.TempDir(), strings.Replace(undo, "--cluster ", "--cluster 0", 1))
	if err == nil || m.byVariables("hearsay kv get k") != "old" {
		t.Errorf("the undo of another cluster is not refused: %s", out)
	}
	succeeds(t, t.TempDir(), undo)
	if got := m.byVariables("hearsay kv get k"); got != "new" {
		t.Errorf("after %s the value is %q", undo, got)
	}
}

func TestThePrintedStepsFinishAKeyRotation(t *testing.T) {
	testsize.Slow(t)
	dir, elsewhere := t.TempDir(), t.TempDir()
	out := succeeds(t, dir, "hearsay init --dir 'the key' && hearsay keys install --dir 'the key'")
	for range 2 {
		out = succeeds(t, elsewhere, lineAfter(t, out, "status), "))
	}
	a, err := agent.Start(t.Context(), agent.Config{
		Name: "a", Bind: "127.0.0.1:0", HTTP: "127.0.0.1:0", SecretDir: filepath.Join(dir, "the key"), Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	out = succeeds(t, dir, "HEARSAY_HTTP="+a.HTTPAddr().String()+" hearsay keys install")
	for range 2 {
		out = succeeds(t, elsewhere, lineAfter(t, out, "next: "))
	}
	lineAfter(t, out, "removed from")
}

// replacementOf returns what migrate check says of a watch.
func replacementOf(t *testing.T, watch string) string {
	t.Helper()
	consul := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, cmp.Or(map[string]string{"/v1/agent/self": `{"Config": {"NodeName": "a", "Datacenter": "dc1"}}`}[r.URL.Path], "null"))
	}))
	defer consul.Close()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "w.json"), []byte(`{"watches": [{`+watch+`}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	run(&terminal{ctx: t.Context(), stdout: &out, stderr: &out, args: []string{"migrate", "check", consul.Listener.Addr().String(), "--config-dir", dir}})
	return lineAfter(t, out.String(), "runs no watches. ")
}

func TestPrintedWatchesGetWhatConsulsGot(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	m := newTokenMove(t)
	m.byVariables("hearsay kv put app/mode 1; hearsay kv put -- -x 1")
	cl := m.client()
	for id, tags := range map[string][]string{"both": {"-a", "b c"}, "one": {"-a"}} {
		if err := cl.Register(t.Context(), api.ServiceRegistration{ID: id, Name: "web", Tags: tags}); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct{ watch, has, lacks string }{
		{`"type": "keyprefix", "prefix": "/"`, "app/mode", "web"},
		{`"type": "keyprefix", "prefix": "/app/", "datacenter": "dc1"`, "app/mode", "-x"},
		{`"type": "key", "key": "/app/mode"`, "app/mode", "-x"},
		{`"type": "key", "key": "-x"`, "-x", "app/mode"},
		{`"type": "service", "service": "web", "tag": ["-a", "b c"], "passingonly": true`, "both", "one"},
		{`"type": "service", "service": "web", "tag": ""`, "one", "-x"},
		{`"type": "services"`, "web", "one"},
	} {
		line := lineAfter(t, replacementOf(t, c.watch+`, "handler": "cat # it's all\nkill $PPID"`), "as a service: ")
		line = strings.Replace(line, "127.0.0.1:9500", m.addr, 1) // the agent of the test cannot have the port of the settings
		got := succeeds(t, t.TempDir(), "export HEARSAY_TOKEN="+m.management+"; exec "+line)
		if !strings.Contains(got, strconv.Quote(c.has)) || strings.Contains(got, strconv.Quote(c.lacks)) {
			t.Errorf("%s gets %s", line, got)
		}
	}
}

func TestNoPrintedWatchLosesAFilter(t *testing.T) {
	const consul = "Run this as a service: consul watch -http-addr=127.0.0.1:9500 "
	for watch, want := range map[string]string{
		`"type": "checks", "state": "critical"`:                                      consul + "-type=checks -state=critical -shell=false h",
		`"type": "event", "name": "deploy", "token": "secret"`:                       "Set CONSUL_HTTP_TOKEN to the token of this watch. " + consul + "-type=event -name=deploy -shell=false h",
		`"type": "key", "key": "k", "datacenter": "dc2"`:                             consul + "-type=key -datacenter=dc2 -key=k -shell=false h",
		`"type": "service", "service": "w", "passingonly": true, "filter": "a == 1"`: consul + "-type=service '-filter=a == 1' -passingonly=true -service=w -shell=false h",
		`"type": "services", "peer": "p"`:                                            "No command replaces one with peer.",
		`"type": "connect_roots"`:                                                    `No command replaces one of the type "connect_roots".`,
	} {
		if got := replacementOf(t, watch+`, "args": ["h"]`); got != want {
			t.Errorf("%s: %s", watch, got)
		}
	}
}

func TestThePrintedUndoOfAPrefixLeavesOtherKeysAlone(t *testing.T) {
	testsize.Slow(t)
	m := newTokenMove(t)
	out := m.byVariables(`hearsay kv put -- "-a b/k" old; hearsay kv backup b; hearsay kv put -- "-a b/k" new; hearsay kv restore --prefix "-a b/" b`)
	m.byVariables("hearsay kv put later yes")
	succeeds(t, t.TempDir(), lineAfter(t, out, "go back to it: "))
	if got := m.byVariables(`hearsay kv get -- "-a b/k"; hearsay kv get later`); got != "newyes" {
		t.Errorf("after the undo, the values are %q", got)
	}
}

func TestADeletionThatMissesAFolderPrintsTheCommandForIt(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	m := newTokenMove(t)
	m.byVariables("for key in config/a configure -x/a app app/a empty/ empty/a; do hearsay kv put -- $key 1; done")
	if out := m.byVariables("for key in conf none/ app empty/; do hearsay kv delete $key; done"); out != "" {
		t.Errorf("deletions that have missed no folder print %s", out)
	}
	lineAfter(t, m.byVariables("cat token | hearsay kv delete --token-file /dev/stdin config/ >/dev/null"), "deleted nothing")
	for _, key := range []string{"config", "-x/"} {
		succeeds(t, t.TempDir(), lineAfter(t, m.byVariables("hearsay kv delete -- "+key), "below it, run "))
	}
	if got := m.byVariables("hearsay kv list --keys"); got != "app/a\nconfigure\nempty/a\n" {
		t.Errorf("these keys are left: %q", got)
	}
}

func TestARecursiveDeletionMissesNoFolder(t *testing.T) {
	testsize.Slow(t)
	m := newTokenMove(t)
	m.byVariables("hearsay kv put config/a 1")
	if out := m.byVariables("hearsay kv delete --recurse config"); strings.Contains(out, "deleted nothing") {
		t.Errorf("got %s", out)
	}
}

func TestOnlyARestoreWithAPrefixFailsForLackOfKeys(t *testing.T) {
	testsize.Slow(t)
	m := newTokenMove(t)
	if out := m.byVariables("hearsay kv backup empty.json && hearsay kv restore --keys-only --no-undo empty.json"); !strings.Contains(out, "restored") {
		t.Errorf("got %s", out)
	}
}
