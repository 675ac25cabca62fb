package services

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// rig is a cluster of machines without a protocol: a test says what each of them learns.
type rig struct {
	*testing.T
	now     time.Time
	members []view.Member
	agents  []*agent
}

// agent is a machine with the metadata that it has written.
type agent struct {
	*Machine
	r     *rig
	self  view.Member
	meta  map[string][]byte
	sent  []Write // not delivered yet
	notes []Note
	runs  []Run
	disk  [][]byte // as last asked for
}

func newRig(t *testing.T, names ...string) *rig {
	r := &rig{T: t, now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}
	for _, name := range names {
		r.join(name)
	}
	return r
}

// join adds a member, and tells all agents of all members.
func (r *rig) join(name string) *agent {
	n := byte(len(r.members) + 1)
	m := view.Member{ID: member.NodeID{n}, Name: name, State: member.Alive, Epoch: 1, Since: r.now, Addr: netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, n}), 1)}
	a := &agent{r: r, self: m}
	r.members, r.agents = append(r.members, m), append(r.agents, a)
	a.start(Config{})
	r.resync()
	return a
}

func (a *agent) start(cfg Config) {
	var err error
	cfg.Self, cfg.Saved, a.meta, a.runs = a.self, slices.Values(a.disk), make(map[string][]byte), nil
	if a.Machine, err = New(a.r.now, cfg); err != nil {
		a.r.Fatal(err)
	}
	a.drain()
}

// crash starts an agent again from its disk, after some time.
func (a *agent) crash(down time.Duration) {
	a.r.now = a.r.now.Add(down)
	a.start(Config{})
}

// do makes one step, and fails the test if f does.
func (a *agent) do(f func(*Machine) error) {
	a.r.Helper()
	if err := a.try(f); err != nil {
		a.r.Fatal(err)
	}
}

func (a *agent) try(f func(*Machine) error) error {
	a.Advance(a.r.now)
	defer a.drain()
	return f(a.Machine)
}

func (a *agent) drain() {
	out := a.Drain()
	a.notes, a.runs = append(a.notes, out.Notes...), append(a.runs, out.Runs...)
	if out.Save {
		a.disk = a.Export()
	}
	for _, w := range out.Writes {
		if len(w.Value) > valueMax {
			a.r.Fatalf("%s has %d bytes", w.Key, len(w.Value))
		}
		if a.meta[w.Key], a.sent = w.Value, append(a.sent, w); len(w.Value) == 0 {
			delete(a.meta, w.Key)
		}
	}
	if len(out.Writes) > 0 {
		a.Wrote(out.Writes)
		a.drain()
	}
}

func (a *agent) register(id string, checks ...Definition) {
	a.r.Helper()
	name, _, _ := strings.Cut(id, "-")
	a.do(func(m *Machine) error {
		return m.Register(Registration{Service: Service{ID: id, Name: name}, Checks: checks}, true)
	})
}

func (a *agent) report(id string, s Status) {
	a.r.Helper()
	a.do(func(m *Machine) error { return m.Report("service:"+id, s, "") })
}

func (a *agent) observe(id string, s Status) {
	a.do(func(m *Machine) error { m.Observe("service:"+id, 0, s, ""); return nil })
}

// receive hands one write of another agent to this one.
func (a *agent) receive(from *agent, w Write) {
	e := view.Event{Kind: view.MetaSet, Member: from.self, Key: w.Key, Value: w.Value}
	if len(w.Value) == 0 {
		e.Kind = view.MetaDeleted
	}
	a.do(func(m *Machine) error { m.OnEvent(a, &e); return nil })
}

// shows describes the answer about a service: "ID=status" for each instance, with "?" for a last resort.
func (a *agent) shows(name string) string {
	var all []string
	for _, in := range a.Service(name).Instances {
		all = append(all, fmt.Sprint(in.Service.ID, "=", in.Status, map[bool]string{true: "?"}[in.Held]))
	}
	return strings.Join(all, " ")
}

func (a *agent) want(when, name, want string) {
	a.r.Helper()
	if got := a.shows(name); got != want {
		a.r.Errorf("%s: %s shows %q, want %q", when, a.self.Name, got, want)
	}
}

// pass lets time pass, and delivers all writes at once.
func (r *rig) pass(d time.Duration) {
	for end := r.now.Add(d); ; {
		next := end
		for _, a := range r.agents {
			a.do(func(*Machine) error { return nil })
			for _, w := range a.sent {
				for _, other := range r.agents {
					other.receive(a, w)
				}
			}
			a.sent = nil
		}
		if r.now.Equal(end) {
			return
		}
		for _, a := range r.agents {
			next = Earliest(next, a.Deadline())
		}
		r.now = next
	}
}

// change changes a member, and tells all agents.
func (r *rig) change(a *agent, change func(*view.Member)) {
	m := &r.members[slices.Index(r.agents, a)]
	*m = a.self
	m.Since = r.now
	change(m)
	r.resync()
}

func alive(*view.Member)  {}
func dead(m *view.Member) { m.State = member.Dead }
func held(m *view.Member) { m.State, m.Held = member.Dead, true }

// resync lets all agents read all members.
func (r *rig) resync() {
	for _, a := range r.agents {
		a.do(func(m *Machine) error {
			for _, id := range m.Members(a) {
				m.ReadMember(a, id)
			}
			return nil
		})
	}
}

// Members implements [Cluster].
func (a *agent) Members() []view.Member { return a.r.members }

// LookupID implements [Cluster].
func (a *agent) LookupID(id member.NodeID) (view.Member, bool) {
	m := a.r.members[id[0]-1]
	m.Self = id == a.self.ID
	return m, true
}

// LastMetaOf implements [Cluster].
func (a *agent) LastMetaOf(id member.NodeID) map[string][]byte {
	return maps.Clone(a.r.agents[id[0]-1].meta)
}

var (
	ttl = Definition{TTL: time.Hour}
	tcp = Definition{TCP: "localhost:1", Interval: 10 * time.Second}
)
