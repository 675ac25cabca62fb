package api

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"

	. "github.com/hearsay-gossip/hearsay"
)

// crashImage returns a copy of the data directory of a running node, which is what kill -9 would leave.
func crashImage(t *testing.T, dir string) string {
	t.Helper()
	synctest.Wait()
	image := t.TempDir()
	if err := os.CopyFS(image, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	if err := filepath.WalkDir(image, func(path string, _ fs.DirEntry, _ error) error { return os.Chmod(path, 0o700) }); err != nil {
		t.Fatal(err)
	}
	return image
}

func TestOnlyTheRunAfterACrashBeginsWithAMarker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		// run returns what three subscriptions get: two from Config.Subscribe, and a later one.
		run := func(dir string) (n *Node, missed []int) {
			missed = make([]int, 3)
			subscribe := func(n *Node, i int, topic string) {
				n.Handle(t.Context(), topic, func(_ context.Context, m Message) { missed[i] += m.Missed })
			}
			n = v.start(1, func(c *Config) {
				c.DataDir, c.Epoch = dir, 0
				c.Subscribe = func(n *Node) {
					subscribe(n, 0, "")
					subscribe(n, 1, "blocks")
				}
			})
			subscribe(n, 2, "blocks")
			synctest.Wait()
			return n, missed
		}
		dir := t.TempDir()
		for _, step := range []struct {
			after string
			want  []int
			crash bool
		}{
			{"the first start", []int{0, 0, 0}, false},
			{"a clean stop", []int{0, 0, 0}, true},
			{"a crash", []int{1, 1, 0}, false},
			{"a clean stop after a crash", []int{0, 0, 0}, false},
		} {
			n, missed := run(dir)
			if !slices.Equal(missed, step.want) {
				t.Errorf("after %s, the subscriptions have missed %v, want %v", step.after, missed, step.want)
			}
			if step.crash {
				dir = crashImage(t, dir)
			}
			closeNode(t, n)
		}
	})
}
