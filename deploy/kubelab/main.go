//go:build linux

// Command kubelab runs a command beside a real Kubernetes, and then removes the cluster:
//
//	go -C deploy run ./kubelab [-nodes N] COMMAND...
//
// The command has kubectl, helm and hearsay. $KUBELAB is a directory with the cluster's logs, and with the source of the last
// release in releases/. The network of a node is /run/netns/nodeN. All nodes have these images of registry.example.org:
//
//	hearsay:1, hearsay:2   that of make packages
//	hearsay:COMMIT         that of the last release
//	web:1, tools:1         BusyBox, curl, and a stand-in for discover; it serves HTTP at port 8080
//	carts:1, carts:2       examples/carts
//
// The cluster lives in namespaces of its own. It has no route out, and cannot change the settings of the host's kernel.
// Limits of CPU and memory are not enforced.
//
// It needs root on Debian, cgroup v2, ip, iptables, curl and micromamba. It unpacks all else into the user's cache.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// lab is what all three roles of the program know: the host, the control plane and a node.
type lab struct {
	dir   string // of this run
	nodes int
}

func (l lab) path(names ...string) string { return filepath.Join(l.dir, filepath.Join(names...)) }

func main() {
	nodes := flag.Int("nodes", 3, "the `number` of nodes, up to 9")
	dist := flag.String("dist", "", "a `directory` that make packages has filled (default: make one)")
	flag.Parse()
	if flag.NArg() == 0 || *nodes < 1 || *nodes > 9 {
		fmt.Fprintln(os.Stderr, "usage: kubelab [-nodes N] [-dist DIR] COMMAND...")
		os.Exit(2)
	}
	l := lab{dir: os.Getenv("KUBELAB"), nodes: *nodes}
	var err error
	switch os.Args[0] {
	case controlRole:
		err = l.runControl(context.Background(), flag.Args())
	case nodeRole:
		n, _ := strconv.Atoi(flag.Arg(0)) // startNode has written it
		err = l.runNode(context.Background(), node(n))
	default:
		err = l.runHost(*dist, flag.Args())
	}
	if exit, is := err.(*exec.ExitError); is { //nolint:errorlint // only the bare error of the command, which has said why
		os.Exit(max(exit.ExitCode(), 1))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "kubelab:", err)
		os.Exit(1)
	}
}

// runHost does all that needs the network, and then runs the control plane.
func (l lab) runHost(dist string, command []string) (err error) {
	if os.Geteuid() != 0 {
		return errors.New("a cluster needs root")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	if l.dir, err = os.MkdirTemp("", "kubelab-"); err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, os.RemoveAll(l.dir)) }()
	if err := errors.Join(os.Chmod(l.dir, 0o755), l.mkdirs("bin", "images", "log", "releases")); err != nil {
		return err
	}
	if err := l.install(ctx); err != nil {
		return err
	}
	if err := l.makeImages(ctx, dist); err != nil {
		return err
	}
	group, err := newCgroup(ctx, filepath.Base(l.dir))
	if err != nil {
		return err
	}
	defer removeCgroup(group)

	cmd := l.isolated(ctx, group, controlRole, command...)
	ids := []syscall.SysProcIDMap{{Size: 1 << 16}}
	cmd.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
	cmd.SysProcAttr.UidMappings = ids
	cmd.SysProcAttr.GidMappings = ids
	cmd.SysProcAttr.GidMappingsEnableSetgroups = true
	path := []string{l.path("bin"), l.path("conda/bin"), l.path("debian/usr/bin"), l.path("debian/usr/sbin"), "/usr/sbin:/usr/bin:/sbin:/bin"}
	cmd.Env = []string{
		"KUBELAB=" + l.dir, "HOME=" + l.dir, "KUBECONFIG=" + l.path("kubeconfig"), "PATH=" + strings.Join(path, ":"), "TERM=" + os.Getenv("TERM"),
		"GOGC=400", // nearly all programs here are in Go, and CPU is scarcer than memory
	}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	return cmd.Run()
}
