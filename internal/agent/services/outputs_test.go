package services

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// chatty is an agent with 20 checks whose outputs differ at each run.
type chatty struct {
	*agent
	bytes int            // of the values that it has written
	told  map[string]int // how often each check's output has changed in the catalogue
}

func newChatty(t *testing.T, cfg Config) *chatty {
	c := &chatty{agent: newRig(t, "owner").agents[0], told: make(map[string]int)}
	c.start(cfg)
	for i := range 20 {
		c.register(fmt.Sprint("web-", i), ttl)
	}
	c.run(time.Minute, Passing)
	c.bytes = 0
	clear(c.told)
	return c
}

func (c *chatty) outputs() map[string]string {
	all := make(map[string]string)
	for k := range c.Checks() {
		all[k.ID] = k.Output
	}
	return all
}

// run lets all checks run once a minute.
func (c *chatty) run(d time.Duration, s Status) {
	for range d / time.Minute {
		before := c.outputs()
		for i := range 20 {
			c.do(func(m *Machine) error { return m.Report(fmt.Sprint("service:web-", i), s, c.r.now.String()) })
		}
		for end := c.r.now.Add(time.Minute); c.r.now.Before(end); {
			c.r.now = Earliest(end, c.Deadline())
			c.do(func(*Machine) error { return nil })
		}
		for _, w := range c.sent {
			c.bytes += len(w.Value) + outputOverhead/2
		}
		c.sent = nil
		for id, output := range c.outputs() {
			if output != before[id] {
				c.told[id]++
			}
		}
	}
}

func (c *chatty) wantEach(least, most int) {
	c.r.Helper()
	for i := range 20 {
		if n := c.told[fmt.Sprint("service:web-", i)]; n < least || n > most {
			c.r.Errorf("the output of check %d has changed %d times, want %d to %d", i, n, least, most)
		}
	}
}

func TestASmallClusterPublishesOutputsAtTheirInterval(t *testing.T) {
	for interval, want := range map[time.Duration]int{0: 12, 20 * time.Minute: 3, -1: 60} {
		c := newChatty(t, Config{Unlisted: smallCluster - 1, OutputInterval: interval})
		c.run(time.Hour, Passing)
		c.wantEach(want, want)
	}
}

func TestPassingOutputsOfAllMembersKeepToOneRate(t *testing.T) {
	const hours = 8
	for members, least := range map[int]int{100: 5, 1000: 0, 10_000: 0} {
		c := newChatty(t, Config{Unlisted: members - 1})
		c.run(hours*time.Hour, Passing)
		if rate := c.bytes * (members - smallCluster) / (hours * 3600); rate < outputRate/2 || rate > outputRate*3/2 {
			t.Errorf("%d members publish %d B/s", members, rate)
		}
		c.wantEach(least, least+3) // they take turns
	}
}

func TestTheShareFollowsTheMembers(t *testing.T) {
	c := newChatty(t, Config{})
	for i := range 100 {
		m := c.self
		m.ID[0], m.Name = byte(i+2), fmt.Sprint("host-", i)
		c.r.members, c.r.agents = append(c.r.members, m), append(c.r.agents, c.agent)
		c.do(func(machine *Machine) error { machine.onMember(c.agent, m.ID); return nil })
	}
	c.run(2*time.Hour, Passing)
	c.wantEach(1, 3)
	clear(c.told)
	for i := range c.r.members[1:] {
		dead(&c.r.members[i+1])
		c.do(func(machine *Machine) error { machine.onMember(c.agent, c.r.members[i+1].ID); return nil })
	}
	c.run(time.Hour, Passing)
	c.wantEach(11, 12)
}

func TestStatusAndTheOutputOfFailuresDoNotWaitForTheShare(t *testing.T) {
	c := newChatty(t, Config{Unlisted: 10_000})
	c.run(10*time.Minute, Passing)
	clear(c.told)
	c.run(time.Minute, Critical)
	c.wantEach(1, 1)
	c.run(10*time.Minute, Critical)
	c.wantEach(3, 3)
	c.run(time.Minute, Passing)
	c.wantEach(4, 4)
}

func TestDiscardedOutputStaysOnItsNode(t *testing.T) {
	c := newChatty(t, Config{DiscardOutput: true})
	c.run(time.Hour, Passing)
	if c.bytes > 0 {
		t.Errorf("%d bytes were written", c.bytes)
	}
	c.run(time.Minute, Critical)
	own, _ := c.OwnCheck("service:web-0")
	if in := c.Service("web").Instances[0]; in.Status != Critical || c.outputs()[own.ID] != "" || own.Output == "" {
		t.Errorf("status %s, output %q in the catalogue and %q on the node", in.Status, c.outputs()[own.ID], own.Output)
	}
}

func TestTalliesAgreeWithTheAnswers(t *testing.T) {
	r := newRig(t, "reader", "passes", "warns", "fails", "dies")
	for i, s := range []Status{Passing, Warning, Critical, Passing} {
		r.agents[i+1].register("web", Definition{TTL: time.Hour, Status: s})
	}
	r.agents[4].register("db")
	r.pass(time.Second)
	r.change(r.agents[4], held)
	tallies := make(Tallies)
	for _, name := range r.agents[0].Services() {
		r.agents[0].Tally(name, tallies)
	}
	if got, want := fmt.Sprint(tallies), "map[db:map[critical:1] web:map[critical:2 passing:1 warning:1]]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAnOutputHasAMarkWhereItWasCut(t *testing.T) {
	r := newRig(t, "reader", "owner")
	reader, owner := r.agents[0], r.agents[1]
	owner.register("web", ttl)
	owner.do(func(m *Machine) error { return m.Report("service:web", Warning, strings.Repeat("é", OutputMax)) })
	r.pass(time.Second)
	for most, a := range map[int]*agent{OutputMax: owner, publishedMax: reader} {
		checks := a.Service("web").Instances[0].Checks
		if got := checks[len(checks)-1].Output; len(got) != most || !strings.HasSuffix(got, "é …") {
			t.Errorf("want %d bytes with a mark, got %d: %s", most, len(got), got)
		}
	}
}
