//go:build unix

package snippets

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestTheFirstProgramCountsItsStartsAndLeaves(t *testing.T) {
	testsize.Slow(t)
	page, err := os.ReadFile(filepath.Join(root, "docs", "embedding.md"))
	must(t, err)
	dir := t.TempDir()
	source := strings.Replace(string(blocks.FindSubmatch(page)[1]), "127.0.0.1:7946", "127.0.0.1:0", 1)
	must(t, os.WriteFile(filepath.Join(dir, "main.go"), []byte(source), 0o600))
	build := exec.CommandContext(t.Context(), "go", "build", "-C", root, "-o", filepath.Join(dir, "app"), filepath.Join(dir, "main.go"))
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	cfg := hearsay.LAN()
	cfg.Name, cfg.Bind, cfg.Ring = "peer", "127.0.0.1:0", seal.DevRing("demo")
	peer, err := hearsay.Start(t.Context(), cfg)
	must(t, err)
	defer peer.Close()
	await := func(state member.State, starts int64) {
		t.Helper()
		for limit := time.Now().Add(time.Minute); ; <-time.After(10 * time.Millisecond) {
			if m, known := peer.Lookup("db-1"); known && m.State == state && peer.Facts("app").Counter("starts").Value() == starts {
				return
			} else if time.Now().After(limit) {
				t.Fatalf("the program is %v, want %v", m.State, state)
			}
		}
	}
	for _, starts := range []int64{1, 2} {
		app := exec.CommandContext(t.Context(), filepath.Join(dir, "app"), peer.Self().Addr.String())
		app.Dir = dir
		log, err := app.StderrPipe()
		must(t, err)
		must(t, app.Start())
		lines := bufio.NewScanner(log)
		for lines.Scan() && !strings.Contains(lines.Text(), "starts so far") {
			t.Log(lines.Text())
		}
		if want := fmt.Sprint("starts so far: ", starts); !strings.HasSuffix(lines.Text(), want) {
			t.Fatalf("%q, want %q", lines.Text(), want)
		}
		await(member.Alive, starts)
		must(t, app.Process.Signal(syscall.SIGTERM))
		must(t, app.Wait())
		await(member.Left, starts)
	}
}
