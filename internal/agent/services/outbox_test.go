package services

import (
	"testing"
	"time"
)

func TestWithdrawnServicesReturnOnlyWithTheNextRun(t *testing.T) {
	r := newRig(t, "a", "b")
	a, b := r.agents[0], r.agents[1]
	a.register("web-1")
	r.pass(time.Second)
	b.want("at first", "web", "web-1=passing")

	a.do(func(m *Machine) error { m.Withdraw(); return nil })
	a.register("web-2")
	r.pass(time.Second)
	b.want("after the withdrawal", "web", "")

	a.crash(time.Second)
	r.pass(time.Second)
	b.want("after the restart", "web", "web-1=passing web-2=passing")
}

func TestAWithdrawalNeverRevealsTheServicesOfANodeInMaintenance(t *testing.T) {
	r := newRig(t, "a", "b")
	a, b := r.agents[0], r.agents[1]
	for _, id := range []string{"web-1", "web-2", "web-3", "web-4"} {
		a.register(id)
	}
	a.do(func(m *Machine) error { return m.Maintain("", true, "") })
	r.pass(time.Second)

	a.do(func(m *Machine) error { m.Withdraw(); return nil })
	for _, w := range a.sent {
		b.receive(a, w)
		for _, in := range b.Service("web").Instances {
			if in.Status == Passing {
				t.Fatalf("%s passes after the deletion of %s", in.Service.ID, w.Key)
			}
		}
	}
	b.want("after the withdrawal", "web", "")
}
