package overload

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
)

const (
	cgroupRoot = "/sys/fs/cgroup"
	// periodMicros is the default of Linux, Docker and Kubernetes.
	periodMicros = 100_000
)

// quota is the directory of a cgroup that limits CPU time.
type quota string

// newQuota makes a cgroup for the node with an index, in version 1 or 2 of the hierarchy at root.
func newQuota(root string, index int, cpus float64) (quota, error) {
	micros := int(cpus * periodMicros)
	file, limit := "cpu.max", fmt.Sprint(micros, periodMicros)
	if _, err := os.Stat(filepath.Join(root, "cpu", "cpu.cfs_quota_us")); err == nil {
		root, file, limit = filepath.Join(root, "cpu"), "cpu.cfs_quota_us", fmt.Sprint(micros)
	}
	q := quota(filepath.Join(root, fmt.Sprintf("hearsay-bench-%d-%d", os.Getpid(), index)))
	err := os.Mkdir(string(q), 0o755)
	if err == nil {
		if err = q.write(file, limit); err != nil {
			err = errors.Join(err, q.remove())
		}
	}
	if err != nil {
		return "", fmt.Errorf("a CPU quota needs root and the cpu controller of cgroups in %s; -cases link needs no cgroups: %w", root, err)
	}
	return q, nil
}

// add moves a process with all its threads into the cgroup.
func (q quota) add(pid int) error { return q.write("cgroup.procs", strconv.Itoa(pid)) }

// write creates no file, so that a directory that is no cgroup is an error.
func (q quota) write(name, text string) error {
	file, err := os.OpenFile(filepath.Join(string(q), name), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = file.WriteString(text)
	return errors.Join(err, file.Close())
}

// remove fails while the cgroup has a process.
func (q quota) remove() error { return os.Remove(string(q)) }
