package api

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/base/volatile"
)

func TestANodeWarnsOfADataDirectoryThatARestartLoses(t *testing.T) {
	for kind, want := range map[string]volatile.Place{"tmpfs": volatile.Memory, "overlay": volatile.Container} {
		t.Run(kind, func(t *testing.T) {
			dir, options := t.TempDir(), ""
			if kind == "overlay" {
				options = "lowerdir=" + t.TempDir() + ",upperdir=" + t.TempDir() + ",workdir=" + t.TempDir()
			}
			if err := syscall.Mount(kind, dir, kind, 0, options); err != nil {
				t.Skipf("cannot mount: %v", err)
			}
			defer func() { mustSucceed(t, os.NewSyscallError("umount", syscall.Unmount(dir, 0))) }()
			var log bytes.Buffer
			n, err := Start(t.Context(), alone(func(c *Config) {
				onDisk(filepath.Join(dir, "data"))(c)
				c.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
			}))
			mustSucceed(t, err)
			mustSucceed(t, n.Close())
			if !strings.Contains(log.String(), string(want)) {
				t.Errorf("the node has logged %q", &log)
			}
		})
	}
}
