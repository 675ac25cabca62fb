//go:build linux

package main

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

var (
	condaPackages  = []string{"kubernetes-server=1.34", "kubernetes-node=1.34", "kubernetes-client=1.34", "kubernetes-helm=4", "etcd", "coredns"}
	debianPackages = []string{"containerd", "runc", "containernetworking-plugins", "busybox-static"}
)

// install provides the programs of a cluster. Debian's packages are only unpacked, so that no service starts on the host.
func (l lab) install(ctx context.Context) error {
	err := l.cached("conda", condaPackages, func(dir string) error {
		return run(ctx, "micromamba", append([]string{"create", "--yes", "--quiet", "--prefix", dir, "--override-channels", "--channel", "conda-forge"}, condaPackages...)...)
	})
	if err != nil {
		return err
	}
	return l.cached("debian", debianPackages, func(dir string) error {
		const script = `mkdir "$0"; cd "$0"; apt-get -qq update; apt-get -qq download "$@"
			for file in *.deb; do dpkg-deb --extract "$file" .; rm "$file"; done`
		return run(ctx, "sh", slices.Concat([]string{"-ec", script, dir}, debianPackages)...)
	})
}

// cached links a name in the lab to a directory in the user's cache. It calls create for that, unless an earlier
// run with the same inputs has completed it.
func (l lab) cached(name string, inputs []string, create func(dir string) error) error {
	cache, err := os.UserCacheDir()
	if err != nil {
		return err
	}
	sum := sha256.Sum256(fmt.Append(nil, inputs))
	dir := filepath.Join(cache, "hearsay", "kubelab", fmt.Sprintf("%s-%x", name, sum[:4]))
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return err
	}
	lock, err := os.Create(dir + ".lock")
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return err
	}
	complete := filepath.Join(dir, ".complete")
	if _, err := os.Stat(complete); err != nil {
		fmt.Fprintln(os.Stderr, "kubelab: preparing", dir)
		if err := os.RemoveAll(dir); err != nil {
			return err
		}
		if err := create(dir); err != nil {
			return err
		}
		if err := write(complete, ""); err != nil {
			return err
		}
	}
	return os.Symlink(dir, l.path(name))
}
