//go:build e2e && linux

package locks

import (
	"slices"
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
