package swarm

import (
	"fmt"
	"regexp"
	"slices"
	"time"
)

// The acts of a workload on services. Key is the ID of an instance, whose first letter names its service.
const (
	register   = "register" // For is the TTL, or 0 for a check that the agent runs; Lease: it is reaped
	deregister = "deregister"
	pass       = "pass"
	warn       = "warn"
	fail       = "fail"
	maintain   = "maintain" // begins or ends a maintenance mode; without a Key that of the node
)

var serviceActs = []string{register, deregister, pass, warn, fail, maintain}

// serviceNames are the first letters of IDs. The last service asks for the guard.
const serviceNames = "abg"

var instanceID = regexp.MustCompile(`^[` + serviceNames + `][0-9]{1,2}$`)

// hasServices reports whether the nodes of a schedule are agents.
func (s *Schedule) hasServices() bool {
	return slices.ContainsFunc(s.Workload, func(w Write) bool { return slices.Contains(serviceActs, w.Do) })
}

// services draws the lives of some instances, for a third of the schedules. They are on few nodes, so
// that a service often has no passing instance left.
func (d *drawing) services(always bool) {
	s := d.s
	if !d.percent(33) && !always {
		return
	}
	hosts := d.some(1+d.below(min(s.Nodes, 6)), s.Nodes)
	for range 1 + d.below(12) {
		w := Write{
			At: d.between(0, time.Duration(s.Horizon)/time.Duration(1+d.below(4))), Node: hosts[d.below(len(hosts))], Do: register,
			Key: fmt.Sprintf("%c%d", serviceNames[d.below(len(serviceNames))], d.below(3)),
		}
		if w.Lease = d.percent(30); d.percent(60) {
			w.For = d.scale(5*time.Second, 2*time.Hour)
		}
		s.Workload = append(s.Workload, w)
		d.changes(w)
	}
}

// changes draws what happens to an instance after its registration.
func (d *drawing) changes(first Write) {
	acts := []string{pass, pass, pass, pass, pass, warn, fail, fail, maintain, register, deregister}
	at := first.At
	for range d.below(12) {
		at += d.scale(time.Millisecond, time.Duration(d.s.Horizon)/4)
		w := Write{At: at, Node: first.Node, Do: acts[d.below(len(acts))], Key: first.Key}
		switch {
		case at >= d.s.Horizon:
			return
		case w.Do == register:
			w.For, w.Lease = first.For, first.Lease
		case w.Do == maintain && d.percent(40):
			w.Key = ""
		}
		d.s.Workload = append(d.s.Workload, w)
	}
}
