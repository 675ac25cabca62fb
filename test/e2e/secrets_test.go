//go:build e2e && linux

package e2e

import (
	"context"
	encoding "encoding/binary"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
)

// The user and groups of a pod with runAsUser 1000 and fsGroup 2000.
const (
	podUser  = 1000
	podGroup = 2000
)

// TestSecretsAsPlatformsMountThem: a service that is not root reads what Kubernetes,
// systemd and Docker mount for it, and refuses what every user of a host can read.
func TestSecretsAsPlatformsMountThem(t *testing.T) {
	t.Parallel()
	netlab.Require(t) // for the right to change owners and to mount
	program := publicCopy(t)
	for name, tt := range map[string]struct {
		prepare func(t *testing.T, dir, key string)
		refused string
	}{
		"Kubernetes secret with fsGroup": {prepare: func(t *testing.T, dir, key string) {
			// A new folder at each update, reached by two symlinks.
			data := filepath.Join(dir, "..2026_12_20_01_00_00.1")
			must(t, os.Mkdir(data, 0o755), os.Rename(key, filepath.Join(data, "ring.key")),
				os.Symlink(filepath.Base(data), filepath.Join(dir, "..data")), os.Symlink("..data/ring.key", key),
				os.Chown(key, 0, podGroup), os.Chmod(key, 0o440))
		}},
		"systemd credential": {prepare: func(t *testing.T, _, key string) {
			must(t, os.Chown(key, 0, 0), os.Chmod(key, 0o400))
			if err := unix.Setxattr(key, "system.posix_acl_access", readableBy(podUser), 0); errors.Is(err, unix.ENOTSUP) {
				t.Skip("no access lists on this file system")
			} else if err != nil {
				t.Fatal(err)
			}
		}},
		"Docker secret": {prepare: func(t *testing.T, dir, key string) {
			must(t, os.Chmod(key, 0o444))
			remounted(t, dir)
		}},
		"open to all": {prepare: func(t *testing.T, _, key string) { must(t, os.Chmod(key, 0o644)) }, refused: "chmod 600"},
		"of another group": {prepare: func(t *testing.T, _, key string) {
			must(t, os.Chown(key, podUser, 7), os.Chmod(key, 0o640))
		}, refused: "opens it to group 7"},
		"of another user": {prepare: func(t *testing.T, _, key string) {
			must(t, os.Chown(key, 0, 0), os.Chmod(key, 0o400))
		}, refused: "it belongs to user 0 and group 0 with mode 0400"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := volume(t)
			succeed(t, "init", "--dir", filepath.Join(dir, "made"))
			key := filepath.Join(dir, "ring.key")
			must(t, os.Rename(filepath.Join(dir, "made", "ring.key"), key))
			tt.prepare(t, dir, key)
			out := startAsPod(t, program, "--secret", dir)
			if tt.refused == "" && !strings.HasPrefix(out, "node a ") || !strings.Contains(out, tt.refused) {
				t.Errorf("the agent says %q, want %q", out, tt.refused)
			}
		})
	}
}

// TestAVolumeWithFsGroupAtTheSecondStart: the kubelet opens every file of a volume to
// its group each time it mounts it.
func TestAVolumeWithFsGroupAtTheSecondStart(t *testing.T) {
	t.Parallel()
	netlab.Require(t) // for the right to change owners and to mount
	program, dir := publicCopy(t), volume(t)
	secret, data := filepath.Join(dir, "secret"), filepath.Join(dir, "data")
	succeed(t, "init", "--dir", secret)
	must(t, os.Mkdir(data, 0o770))
	var first string
	for range 3 {
		must(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			info, err := entry.Info()
			if err != nil {
				return err
			}
			mode := info.Mode().Perm() | 0o660
			if entry.IsDir() {
				mode |= 0o770 | fs.ModeSetgid
			}
			return errors.Join(os.Lchown(path, -1, podGroup), os.Chmod(path, mode))
		}))
		out := startAsPod(t, program, "--secret", secret, "--data", data)
		id, _, found := strings.Cut(strings.TrimPrefix(out, "node a  id "), " ")
		if !found || !strings.HasPrefix(out, "node a ") || first != "" && id != first {
			t.Fatalf("the agent says %q, want a start of node %s", out, first)
		}
		first = id
	}
}

// readableBy returns an access list of mode 0400 that lets one more user read, as systemd
// gives it to a credential: a version, then tag, permissions and ID of each entry.
func readableBy(user uint32) []byte {
	const none = 1<<32 - 1
	list := encoding.LittleEndian.AppendUint32(nil, 2)
	for _, e := range []struct {
		tag, allowed uint16
		id           uint32
	}{{0x01, 4, none}, {0x02, 4, user}, {0x04, 0, none}, {0x10, 4, none}, {0x20, 0, none}} {
		list = encoding.LittleEndian.AppendUint16(list, e.tag)
		list = encoding.LittleEndian.AppendUint16(list, e.allowed)
		list = encoding.LittleEndian.AppendUint32(list, e.id)
	}
	return list
}

// public returns a new folder that every user may enter, unlike those of t.TempDir.
func public(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "hearsay-e2e-public-")
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	must(t, os.Chmod(dir, 0o755))
	return dir
}

// volume returns a public folder that is a file system of its own.
func volume(t *testing.T) string {
	t.Helper()
	dir := public(t)
	must(t, unix.Mount("hearsay-e2e", dir, "tmpfs", unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, "size=8m,mode=0755"))
	t.Cleanup(func() { must(t, unix.Unmount(dir, unix.MNT_DETACH)) })
	return dir
}

// publicCopy returns a copy of the program under test that every user may run.
func publicCopy(t *testing.T) string {
	t.Helper()
	dir := public(t)
	text, err := os.ReadFile(binary)
	must(t, err)
	path := filepath.Join(dir, "hearsay")
	must(t, os.WriteFile(path, text, 0o755), os.Chmod(path, 0o755)) //nolint:gosec // others are to run it
	return path
}

// startAsPod starts an agent as the user of a pod. It returns the line that the agent
// prints once it is up, or its errors if it exits. The agent is then stopped.
func startAsPod(t *testing.T, program string, more ...string) string {
	t.Helper()
	args := append([]string{"agent", "--name", "a", "--data", "off", "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0"}, more...)
	cmd := exec.CommandContext(context.WithoutCancel(t.Context()), program, args...)
	cmd.Env = launch.Environ()
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: podUser, Gid: podUser, Groups: []uint32{podGroup}}}
	p := launch.ForTest(t, cmd)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if _, err := p.FirstLine(ctx); err != nil && p.Running() {
		t.Fatal(err)
	}
	p.Stop(syscall.SIGTERM)
	return p.Stdout.String() + errorsOf(p.Stderr.String())
}

// errorsOf returns the error messages that a program printed on exit, without the log.
func errorsOf(stderr string) string {
	_, text, _ := strings.Cut(stderr, "hearsay: ")
	return text
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}
