//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

// The names under which the program starts itself.
const (
	controlRole = "kubelab-control"
	nodeRole    = "kubelab-node"
)

// isolated returns this program as the first process of new namespaces. When that ends, the kernel ends all others in them.
func (l lab) isolated(ctx context.Context, cgroup *os.File, role string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "/proc/self/exe")
	cmd.Args = append([]string{role, fmt.Sprint("-nodes=", l.nodes), "--"}, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS | syscall.CLONE_NEWPID | syscall.CLONE_NEWIPC | syscall.CLONE_NEWUTS | syscall.CLONE_NEWCGROUP,
		Pdeathsig:  syscall.SIGKILL, UseCgroupFD: true, CgroupFD: int(cgroup.Fd()),
	}
	return cmd
}

type mount struct {
	source, target, kind string
	flags                uintptr
}

func bind(source, target string) mount { return mount{source, target, "", syscall.MS_BIND} }

func mountAll(mounts ...mount) error {
	for _, m := range mounts {
		if err := syscall.Mount(m.source, m.target, m.kind, m.flags, ""); err != nil {
			return fmt.Errorf("mount %s: %w", m.target, err)
		}
	}
	return nil
}

// boot makes new namespaces look like a host. A kubelet would set the kernel's policies for memory and panics, which
// no namespace confines. So of /proc/sys only the network's part stays writable.
func boot(ctx context.Context, hostname string, more ...mount) error {
	if os.Getpid() != 1 {
		return errors.New("not in namespaces of its own")
	}
	const plain = syscall.MS_NOSUID | syscall.MS_NODEV | syscall.MS_NOEXEC
	err := mountAll(append([]mount{
		{"", "/", "", syscall.MS_REC | syscall.MS_PRIVATE},
		{"proc", "/proc", "proc", plain},
		bind("/proc/sys", "/proc/sys"),
		bind("/proc/sys/net", "/proc/sys/net"),
		{"", "/proc/sys", "", plain | syscall.MS_BIND | syscall.MS_REMOUNT | syscall.MS_RDONLY},
		{"sysfs", "/sys", "sysfs", plain | syscall.MS_RDONLY},
		{"cgroup2", "/sys/fs/cgroup", "cgroup2", plain},
		{"tmpfs", "/run", "tmpfs", 0},
		bind("/dev/null", "/dev/kmsg"),
	}, more...)...)
	if err != nil {
		return err
	}
	return errors.Join(syscall.Sethostname([]byte(hostname)), write("/proc/sys/net/ipv4/ip_forward", "1"), ip(ctx, "link set lo up"))
}

// newCgroup makes a cgroup below that of this process.
func newCgroup(ctx context.Context, name string) (*os.File, error) {
	root, err := output(ctx, "findmnt", "--types=cgroup2", "--direction=backward", "--first-only", "--noheadings", "--output=TARGET")
	if err != nil {
		return nil, fmt.Errorf("a cluster needs cgroup v2: %w", err)
	}
	groups, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return nil, err
	}
	_, own, _ := strings.Cut(string(groups), "0::") // the last line
	dir := filepath.Join(root, strings.TrimSpace(own), name)
	if err := os.Mkdir(dir, 0o755); err != nil {
		return nil, err
	}
	return os.Open(dir)
}

// removeCgroup removes a cgroup whose processes have ended, with those below it.
func removeCgroup(group *os.File) {
	if err := errors.Join(group.Close(), await(context.Background(), "find", group.Name(), "-type", "d", "-delete")); err != nil {
		fmt.Fprintln(os.Stderr, "kubelab:", err)
	}
}
