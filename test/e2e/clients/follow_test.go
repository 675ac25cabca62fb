package clients

import (
	"syscall"
	"testing"

	"github.com/hashicorp/consul/api"
)

// observer is a program that looks for the instances of web.
type observer struct {
	name string
	// sees returns the ports of the instances that the program would use now, in order.
	sees func() string
}

const (
	allFive   = "8001 8002 8003 8004 8005"
	notFifth  = "8001 8002 8003 8004"
	notFourth = "8001 8002 8003 8005"
	notFirst  = "8002 8003 8004 8005"
)

// All programs watch while an agent is killed and restarted, another hangs for a while, and a check fails.
func TestEveryProgramFollowsTheCluster(t *testing.T) {
	all := clusterOf(t)
	observers := []observer{
		watchPlan(t, all[0]), prometheusByConsul(t, all[0]), prometheusByHTTP(t, all[1]), prometheusByDNS(t, all[0]),
		consulTemplate(t, all[0]), fabio(t, all[0]), traefik(t, all[1]), haproxy(t, all[0]), digSRV(t, all[2]),
	}
	everyone := func(what, want string) {
		t.Helper()
		for _, o := range observers {
			await(t, o.name+", "+what, want, o.sees)
		}
	}
	everyone("at first", allFive)
	all[4].kill()
	everyone("after a crash", notFifth)
	all[4].start() // with its data: the registration is there again
	everyone("after a restart", allFive)
	all[3].signal(syscall.SIGSTOP)
	everyone("while an agent hangs", notFourth)
	all[3].signal(syscall.SIGCONT)
	everyone("after that", allFive)
	must(t, all[0].client.Agent().UpdateTTL("alive-n1", "disk full", api.HealthCritical))
	everyone("with a critical check", notFirst)
}
