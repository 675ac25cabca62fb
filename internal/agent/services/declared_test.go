package services

import (
	"strings"
	"testing"
	"time"
)

func TestNoMemberSeesADeclaredServiceWithoutItsFailingCheck(t *testing.T) {
	check := func(id, serviceID string, s Status) Definition {
		return Definition{ID: id, Name: id, ServiceID: serviceID, Source: "checks.hcl", Status: s, TTL: time.Hour}
	}
	disk := check("disk", "", Passing)
	for _, owner := range []string{"web", ""} {
		without := map[string]Declaration{"": {Checks: []Definition{disk}}}
		with := map[string]Declaration{"": without[""], "web": {Service: &Service{ID: "web", Name: "web"}, Source: "web.hcl"}}
		d := with[owner]
		d.Checks = append(d.Checks, check("up", owner, Critical))
		with[owner] = d

		r := newRig(t, "a", "b")
		a, b := r.agents[0], r.agents[1]
		for step, all := range []map[string]Declaration{without, with, without} {
			r.pass(time.Second)
			a.do(func(m *Machine) error {
				if step == 1 {
					m.outbox.put(bucketOf("web")) // as if a neighbor in the bucket had just changed
				}
				return m.Declare(Declared{ByID: all})["web"]
			})
			for _, w := range a.sent {
				b.receive(a, w)
				if strings.Contains(b.shows("web"), "passing") {
					t.Errorf("check of %q, step %d: web passes after %s", owner, step, w.Key)
				}
			}
			a.sent = nil
			b.want("after the step", "web", []string{"", "web=critical", ""}[step])
		}
	}
}

func TestSavedServicesWaitForTheFiles(t *testing.T) {
	r := newRig(t, "a")
	a := r.agents[0]
	a.register("web")
	a.start(Config{Unpublished: true})
	r.pass(time.Second)
	if len(a.meta) > 0 {
		t.Errorf("published too early: %s", a.meta)
	}
	a.do(func(m *Machine) error { m.Publish(); return nil })
	if len(a.meta) == 0 {
		t.Error("nothing is published")
	}
}
