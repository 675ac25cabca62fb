//go:build e2e && linux

package locks

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
)

// A fault affects some servers until repair is called.
type fault func(victims ...*server) (repair func())

func (c *cluster) kill(victims ...*server) (repair func()) {
	for _, s := range victims {
		s.process.Kill()
	}
	return func() {
		for _, s := range victims {
			c.start(s)
		}
	}
}

func (c *cluster) pause(victims ...*server) (repair func()) {
	for _, s := range victims {
		must(c.t, s.process.Signal(syscall.SIGSTOP))
	}
	return func() {
		for _, s := range victims {
			must(c.t, s.process.Signal(syscall.SIGCONT))
		}
	}
}

// reboot kills agents, and starts them with another boot ID.
func (c *cluster) reboot(victims ...*server) (repair func()) {
	for _, s := range victims {
		file := filepath.Join(c.t.TempDir(), "boot_id")
		must(c.t, os.WriteFile(file, []byte(rand.Text()+"\n"), 0o644))
		s.mount = fmt.Sprintf("--bind '%s' /proc/sys/kernel/random/boot_id", file)
	}
	return c.kill(victims...)
}

// hangDisk blocks all writes to the disks of some members.
func (c *cluster) hangDisk(victims ...*server) (repair func()) {
	// An open directory keeps its file system reachable even if the member ends, so that no disk stays frozen.
	var dirs []*os.File
	for _, s := range victims {
		dir, err := os.Open(fmt.Sprintf("/proc/%d/root%s", s.process.Pid(), s.dir))
		must(c.t, err)
		dirs = append(dirs, dir)
	}
	freeze := func(flag string) {
		for _, dir := range dirs {
			run(c.t, "fsfreeze", flag, fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), dir.Fd()))
		}
	}
	freeze("--freeze")
	repair = sync.OnceFunc(func() {
		freeze("--unfreeze")
		for _, dir := range dirs {
			dir.Close()
		}
	})
	c.t.Cleanup(repair)
	return repair
}

// partition separates the victims from all other servers.
func (c *cluster) partition(victims ...*server) (repair func()) {
	others := slices.DeleteFunc(slices.Concat(c.agents, c.members), func(s *server) bool { return slices.Contains(victims, s) })
	must(c.t, c.lab.CutBoth(numbers(victims), numbers(others)))
	return c.heal
}

// dropResponses drops the packets from etcd to some agents. Requests on open connections still arrive, so etcd
// applies writes without the agents learning of it.
func (c *cluster) dropResponses(victims ...*server) (repair func()) {
	must(c.t, c.lab.Cut(numbers(c.members), numbers(victims)))
	return c.heal
}

func (c *cluster) heal() { must(c.t, c.lab.Heal()) }

func numbers(servers []*server) (hosts []int) {
	for _, s := range servers {
		hosts = append(hosts, s.number)
	}
	return hosts
}
